using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Hosting;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>Consul's KV reads for one keyspace. Invariant: only a key or prefix that does not exist gets 404, because clients then drop what they have.</summary>
/// <param name="isLinearizable">Whether the hub answers queries without <c>stale</c>. Otherwise this node answers all, also those with <c>consistent</c>.</param>
internal sealed class ConsulApi(string keyspace, bool isLinearizable, IApiNode node, HttpApi http, AnswerMemory memory, IHostApplicationLifetime host, TimeProvider time)
{
    private const string TokenHeader = "X-Consul-Token";

    /// <summary>
    /// A query that times out gets its own index back, so that its client does not reload. After this many revisions it gets the current one, because each
    /// query reads the change log from its index on.
    /// </summary>
    private const ulong MaxIndexAge = 10_000;

    /// <summary>JSON goes out in pieces of at least this size.</summary>
    private const int PieceBytes = 64 * 1024;

    /// <summary>Before an early answer with nothing new: clients ask again at once.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>Answers a request; errors are plain text, which clients show.</summary>
    public Task HandleAsync(HttpContext context) => http.AnswerAsync(context, async () =>
    {
        try
        {
            await AnswerAsync(context).ConfigureAwait(false);
        }
        catch (Exception e) when (!context.Response.HasStarted && ApiError.Of(e) is { } error)
        {
            await WriteErrorAsync(context, error).ConfigureAwait(false);
        }
    });

    private async Task AnswerAsync(HttpContext context)
    {
        if (BrowserGuard.ProblemOf(context.Request, node.IsLocal) is { } problem)
        {
            throw new QuicksilverException(QuicksilverErrorCode.AccessDenied, problem);
        }

        var query = ConsulQuery.Parse(context, context.Features.Get<IHttpRequestFeature>()!.RawTarget);
        var client = await OpenAsync(context).ConfigureAwait(false);
        await RequestBody.ThrowIfAnyAsync(context).ConfigureAwait(false);
        var read = (isLinearizable && !query.AllowsStale ? ReadOptions.Linearizable : ReadOptions.Eventual) with { WithLargeValues = false };
        var reader = new ConsulReader(client, keyspace, query, read, time);
        var mayDiffer = true;
        if (query.Index is { } waited)
        {
            node.OnWatch(context);
            using var limit = new CancellationTokenSource(query.Wait, time);
            using var over = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, context.RequestAborted, host.ApplicationStopping);
            mayDiffer = await reader.WaitAsync(waited, over.Token, context.RequestAborted).ConfigureAwait(false);

            // The secret may have been removed during the wait.
            await node.CheckAsync(context).ConfigureAwait(false);
        }

        var shares = new List<IDisposable>();
        try
        {
            var rows = new ConsulRows(bytes => shares.Add(memory.Take(bytes)));
            var position = await reader.ReadAsync(rows, context.RequestAborted).ConfigureAwait(false);
            var index = ConsulIndex.Of(position);
            if (mayDiffer && index == query.Index)
            {
                await Task.Delay(query.Wait < Pause ? query.Wait : Pause, time, context.RequestAborted).ConfigureAwait(false);
            }

            // An index that is older than the rows loses nothing: the next query finds the changes after it.
            var isKept = !mayDiffer && query.Index is { } seen && seen.Value <= index.Value && index.Value - seen.Value <= MaxIndexAge;
            await WriteAsync(context, query, rows, position, isKept ? query.Index!.Value : index).ConfigureAwait(false);
        }
        finally
        {
            shares.ForEach(static share => share.Dispose());
        }
    }

    private async ValueTask<IQuicksilverClient> OpenAsync(HttpContext context)
    {
        var headers = context.Request.Headers;
        if (headers[TokenHeader].ToString().Trim() is { Length: > 0 } token)
        {
            headers.Authorization = StaticSecret.IsMeant(token) ? $"Bearer {token}" : throw new QuicksilverException(
                QuicksilverErrorCode.CredentialsNeeded,
                $"{TokenHeader} is not a static secret of Quicksilver. Make one with qs access secret add; send no token to a node without TLS.");
        }

        try
        {
            return await node.OpenAsync(context, session: null, writes: 0).ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.CredentialsNeeded && headers.Authorization.ToString().Length == 0)
        {
            throw new QuicksilverException(e.Code, $"This cluster needs credentials. Send a static secret (qs access secret add) in the header {TokenHeader}.");
        }
    }

    private static async Task WriteAsync(HttpContext context, ConsulQuery query, ConsulRows rows, LogPosition position, ConsulIndex index)
    {
        // Consul's Go client fails without these.
        var response = context.Response;
        response.Headers["X-Consul-Index"] = index.Value.ToString(CultureInfo.InvariantCulture);
        response.Headers["X-Consul-KnownLeader"] = "true";
        response.Headers["X-Consul-LastContact"] = "0";
        if (rows.All.Count == 0 && !(query.IsKeysOnly && query.Path.Length == 0))
        {
            response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        if (query.IsRaw)
        {
            var value = rows.All.Single().Value!.Value;
            (response.ContentType, response.ContentLength) = ("application/octet-stream", value.Length);
            await response.Body.WriteAsync(value, context.RequestAborted).ConfigureAwait(false);
            return;
        }

        response.ContentType = HttpApi.Json;
        var bytes = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(bytes, JsonBytes.Options);
        json.WriteStartArray();
        string? previous = null;
        foreach (var (key, entry) in rows.All)
        {
            if (entry is not null)
            {
                Write(json, key, entry, ConsulIndex.Of(position with { Revision = entry.Revision }));
            }
            else if (NameOf(key, query) is var name && name != previous)
            {
                json.WriteStringValue(previous = name);
            }

            if (bytes.WrittenCount + json.BytesPending >= PieceBytes)
            {
                json.Flush();
                await response.Body.WriteAsync(bytes.WrittenMemory, context.RequestAborted).ConfigureAwait(false);
                bytes.ResetWrittenCount();
            }
        }

        json.WriteEndArray();
        json.Flush();
        await response.Body.WriteAsync(bytes.WrittenMemory, context.RequestAborted).ConfigureAwait(false);
    }

    private static void Write(Utf8JsonWriter json, Key key, Entry entry, ConsulIndex modified)
    {
        json.WriteStartObject();
        json.WriteNumber("LockIndex", 0);
        json.WriteString("Key", Encoding.UTF8.GetString(key.Span));
        json.WriteNumber("Flags", 0);
        if (entry.Value.IsEmpty)
        {
            json.WriteNull("Value");
        }
        else
        {
            json.WriteBase64String("Value", entry.Value.Span);
        }

        // A row does not have the revision of its creation.
        json.WriteNumber("CreateIndex", modified.Value);
        json.WriteNumber("ModifyIndex", modified.Value);
        json.WriteEndObject();
    }

    /// <summary>The key up to and with the first separator after the prefix.</summary>
    private static string NameOf(Key key, ConsulQuery query) => Encoding.UTF8.GetString(
        query.Separator.Length > 0 && key.Span[query.Path.Length..].IndexOf(query.Separator) is var at and >= 0 ? key.Span[..(query.Path.Length + at + query.Separator.Length)] : key.Span);

    private Task WriteErrorAsync(HttpContext context, ApiError error)
    {
        if (error.Refusal is { } refusal)
        {
            node.OnRefused(context, refusal);
        }

        var response = context.Response;
        (response.StatusCode, var message) = error switch
        {
            { Code: nameof(QuicksilverErrorCode.KeyspaceNotFound) } => (
                StatusCodes.Status503ServiceUnavailable,
                $"The keyspace '{keyspace}' (Quicksilver:Consul:Keyspace) does not exist, or the caller has no right to it. Create it, or give the right with 'qs access grant NAME --read {keyspace}'."),

            // The hub was restored between two pages.
            { Code: nameof(QuicksilverErrorCode.ForeignPosition) } => (StatusCodes.Status503ServiceUnavailable, error.Message),
            { Http: StatusCodes.Status401Unauthorized } => (StatusCodes.Status403Forbidden, error.Message),
            _ => (error.Http, error.Message),
        };
        if (response.StatusCode is StatusCodes.Status429TooManyRequests or StatusCodes.Status503ServiceUnavailable)
        {
            response.Headers.RetryAfter = Math.Ceiling((error.RetryAfter ?? HttpRules.DefaultPause).TotalSeconds).ToString(CultureInfo.InvariantCulture);
        }

        response.ContentType = "text/plain; charset=utf-8";
        return response.WriteAsync($"{message}\n", context.RequestAborted);
    }
}
