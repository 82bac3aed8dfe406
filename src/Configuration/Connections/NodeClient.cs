using System.Net;
using System.Text.Json;

namespace Quicksilver.Configuration;

/// <summary>The requests to one node. They throw <see cref="RefusedException"/> for an answer that is not the expected one.</summary>
internal sealed class NodeClient(HttpClient http, Uri endpoint, SourcePlan plan) : IDisposable
{
    private const int MaxProblemBytes = 64 * 1024;

    /// <param name="cursor">Null to begin with the whole state.</param>
    public Task<HttpResponseMessage> WatchAsync(string? cursor, CancellationToken stop) => SendAsync(
        $"?watch&{(cursor is null ? "initial" : $"cursor={Uri.EscapeDataString(cursor)}")}"
            + (plan.Prefixes.Contains("") ? "" : string.Concat(plan.Prefixes.Distinct().Select(prefix => $"&prefix={Uri.EscapeDataString(prefix)}"))),
        "application/x-ndjson", stop);

    public async Task<byte[]> GetAsync(string key, long revision, CancellationToken stop)
    {
        using var response = await SendAsync($"/{Uri.EscapeDataString(key)}?at={revision}", "application/octet-stream", stop).ConfigureAwait(false);
        return await response.Content.ReadAsByteArrayAsync(stop).ConfigureAwait(false);
    }

    private async Task<HttpResponseMessage> SendAsync(string rest, string contentType, CancellationToken stop)
    {
        // A key can be "..".
        var uri = new Uri($"{endpoint.AbsoluteUri}v1/{Uri.EscapeDataString(plan.Keyspace)}{rest}", new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });
        var response = await http.GetAsync(uri, HttpCompletionOption.ResponseHeadersRead, stop).ConfigureAwait(false);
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
                var body = new byte[MaxProblemBytes];
                var stream = await response.Content.ReadAsStreamAsync(stop).ConfigureAwait(false);
                var length = await stream.ReadAtLeastAsync(body, body.Length, throwOnEndOfStream: false, stop).ConfigureAwait(false);
                using var problem = JsonDocument.Parse(body.AsMemory(0, length));
                detail = problem.RootElement.TryGetProperty("detail", out var said) ? said.GetString() : detail;
            }

            throw new RefusedException(response.StatusCode, $"Status {(int)response.StatusCode}. {detail}");
        }
    }

    public void Dispose() => http.Dispose();
}

internal sealed class RefusedException(HttpStatusCode status, string message) : Exception(message)
{
    public HttpStatusCode Status => status;
}
