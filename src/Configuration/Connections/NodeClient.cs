using System.Net;
using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Configuration;

/// <summary>The requests to one node. They throw <see cref="RefusedException"/> for an answer that is not the expected one.</summary>
internal sealed class NodeClient(HttpClient http, Uri endpoint, SourcePlan plan) : IDisposable
{
    private const int MaxJsonBytes = 64 * 1024;

    /// <summary>What the token of an outside issuer had left at the last request; null without one.</summary>
    public TimeSpan? TokenLife { get; private set; }

    /// <summary>Starts a watch with the whole state, and so finds out which <see cref="FollowedName"/> exists.</summary>
    public async Task<HttpResponseMessage> LoadAsync(CancellationToken stop)
    {
        try
        {
            var response = await WatchAsync(plan.Keyspace, "&initial", isSecond: false, stop).ConfigureAwait(false);
            plan.Name.IsReplaced = false;
            return response;
        }
        catch (RefusedException e) when (e.Status is HttpStatusCode.NotFound or HttpStatusCode.Forbidden && plan.Name.Staged is { } staged)
        {
            var response = await WatchAsync(staged, "&initial", isSecond: false, stop).ConfigureAwait(false);
            if (!plan.Name.IsReplaced)
            {
                plan.Logger.RingIsGone(plan.Keyspace, staged);
            }

            plan.Name.IsReplaced = true;
            return response;
        }
    }

    public Task<HttpResponseMessage> WatchAsync(string cursor, bool isSecond, CancellationToken stop) =>
        WatchAsync(plan.Name.Current, $"&cursor={Uri.EscapeDataString(cursor)}", isSecond, stop);

    /// <summary>Asks whether an operator has paused the node.</summary>
    public async Task<bool> IsPausedAsync(CancellationToken stop)
    {
        using var watch = await WatchAsync(plan.Name.Current, "", isSecond: false, stop).ConfigureAwait(false);
        return watch.Headers.Contains(WatchHeaders.Paused);
    }

    /// <param name="start">The parameter that says where the watch starts; empty for the present.</param>
    private Task<HttpResponseMessage> WatchAsync(string keyspace, string start, bool isSecond, CancellationToken stop) => SendAsync(
        $"?watch{start}"
            + (plan.Prefixes.Contains("") ? "" : string.Concat(plan.Prefixes.Distinct().Select(prefix => $"&prefix={Uri.EscapeDataString(prefix)}"))),
        "application/x-ndjson", stop, stream: isSecond ? WatchHeaders.Second : WatchHeaders.First, keyspace: keyspace);

    /// <summary>The name of the node that answers a watch; null if a proxy has removed the header.</summary>
    public static string? NodeOf(HttpResponseMessage watch) => watch.Headers.TryGetValues(WatchHeaders.Node, out var names) ? names.First() : null;

    /// <summary>The region of the node that answers a watch; null if a proxy has removed the header.</summary>
    public static string? RegionOf(HttpResponseMessage watch) =>
        watch.Headers.TryGetValues(WatchHeaders.Region, out var names) ? names.First() : null;

    /// <summary>Returns the rows with their values, which were too large for a watch.</summary>
    /// <param name="silence">Is restarted for each value.</param>
    public async Task<List<Row>> FetchAsync(Row[] rows, long revision, CancellationTokenSource silence, CancellationToken stop)
    {
        List<Row> fetched = [];
        foreach (var row in rows)
        {
            silence.CancelAfter(KeyspaceFollower.SilenceLimit);
            fetched.Add(new(row.Key, TextFile.TextOf(await GetAsync(row.Key, revision, stop).ConfigureAwait(false)), row.Revision));
        }

        return fetched;
    }

    private async Task<byte[]> GetAsync(string key, long revision, CancellationToken stop)
    {
        using var response = await SendAsync($"/{Uri.EscapeDataString(key)}?at={revision}", "application/octet-stream", stop).ConfigureAwait(false);
        return await response.Content.ReadAsByteArrayAsync(stop).ConfigureAwait(false);
    }

    /// <summary>Returns whether the keyspace is to be loaded again, and which optional fields the node wants.</summary>
    public async Task<(bool MustReload, bool IsRing, bool IsStaged, bool WantsExceptions)> ReportAsync(
        string json, ReaderReasons reasons, CancellationToken stop)
    {
        using var report = new StringContent(json, null, "application/json");
        if (reasons != ReaderReasons.None)
        {
            report.Headers.Add(ReasonNames.Header, ReasonNames.ToHeader(reasons));
        }

        using var response = await SendAsync(":report", "application/json", stop, report).ConfigureAwait(false);
        using var answer = await ReadJsonAsync(response, stop).ConfigureAwait(false);
        var root = answer.RootElement;
        bool Has(string field) => root.TryGetProperty(field, out _);
        return (root.GetProperty("reload").GetBoolean(), Has("listUnused"), Has("countOperations"), Has("listExceptions"));
    }

    private async Task<HttpResponseMessage> SendAsync(
        string rest, string contentType, CancellationToken stop, HttpContent? body = null, string? stream = null, string? keyspace = null)
    {
        // A key can be "..".
        var uri = new Uri($"{endpoint.AbsoluteUri}v1/{Uri.EscapeDataString(keyspace ?? plan.Name.Current)}{rest}", new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, uri) { Content = body };
        if (stream is not null)
        {
            request.Headers.Add(WatchHeaders.Stream, stream);
        }

        if (plan.Token is { } token)
        {
            // Before the request: the token that it then carries lasts at least as long.
            await token.GetAsync(stop).ConfigureAwait(false);
            TokenLife = token.Expires - plan.Time.GetUtcNow();
        }

        var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, stop).ConfigureAwait(false);
        var type = response.Content.Headers.ContentType?.MediaType;
        if (response.StatusCode == HttpStatusCode.OK && type == contentType)
        {
            return response;
        }

        using (response)
        {
            var detail = "The answer is not from the HTTP port of a node.";
            if (type == "application/problem+json")
            {
                using var problem = await ReadJsonAsync(response, stop).ConfigureAwait(false);
                detail = problem.RootElement.TryGetProperty("detail", out var said) ? said.GetString() : detail;
            }

            throw new RefusedException(response.StatusCode, $"Status {(int)response.StatusCode}. {detail}");
        }
    }

    private static async Task<JsonDocument> ReadJsonAsync(HttpResponseMessage response, CancellationToken stop)
    {
        // One more byte than it has, so that its end is read, and the connection can be used again.
        var body = new byte[Math.Min(response.Content.Headers.ContentLength + 1 ?? MaxJsonBytes, MaxJsonBytes)];
        var stream = await response.Content.ReadAsStreamAsync(stop).ConfigureAwait(false);
        var length = await stream.ReadAtLeastAsync(body, body.Length, throwOnEndOfStream: false, stop).ConfigureAwait(false);
        return JsonDocument.Parse(body.AsMemory(0, length));
    }

    public void Dispose() => http.Dispose();
}

internal sealed class RefusedException(HttpStatusCode status, string message) : Exception(message)
{
    public HttpStatusCode Status => status;
}
