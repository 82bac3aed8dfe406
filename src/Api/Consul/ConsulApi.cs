using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Hosting;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// Consul's KV reads for one keyspace. Invariant: only a missing key, or a list without keys that the caller may read, gets 404,
/// because clients then drop what they have.
/// </summary>
/// <param name="isLinearizable">Whether the hub answers queries without <c>stale</c>. Otherwise this node answers all, also those with <c>consistent</c>.</param>
internal sealed class ConsulApi(
    string keyspace, bool isLinearizable, IApiNode node, IConsulNode state, HttpApi http,
    AnswerMemory memory, IHostApplicationLifetime host, TimeProvider time)
{
    private const string TokenHeader = "X-Consul-Token";

    /// <summary>JSON goes out in pieces of at least this size.</summary>
    private const int PieceBytes = 64 * 1024;

    /// <summary>Before an early answer with nothing new: clients ask again at once.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly ConsulIndexCache _indexes = new();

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
        if (BrowserGuard.ProblemOf(context.Request, node) is { } problem)
        {
            throw new QuicksilverException(QuicksilverErrorCode.AccessDenied, problem);
        }

        var raw = context.Features.Get<IHttpRequestFeature>()!.RawTarget;
        var answering = ConsulHealth.IsFor(context.Request, raw)
            ? ConsulHealth.AnswerAsync(context, state.IsReady)
            : AnswerAsync(context, ConsulQuery.Parse(context, raw));
        await answering.ConfigureAwait(false);
    }

    private async Task AnswerAsync(HttpContext context, ConsulQuery query)
    {
        var client = await OpenAsync(context, query).ConfigureAwait(false);
        await RequestBody.ThrowIfAnyAsync(context).ConfigureAwait(false);
        var principal = query.IsList ? (await node.FindCallerAsync(context).ConfigureAwait(false))?.Principal : null;
        ConsulScope FindScope() =>
            ConsulScope.Of(query, principal is null ? null : state.FindRights(principal, keyspace), state.RingOf(keyspace));

        var read = (isLinearizable && !query.AllowsStale ? ReadOptions.Linearizable : ReadOptions.Eventual) with { WithLargeValues = false };
        var reader = new ConsulReader(client, keyspace, query, read, time);
        var indexer = new ConsulIndexer(reader, query, _indexes, time);
        var mayDiffer = false;
        if (query.Index is { } waited)
        {
            node.OnWatch(context);
            using var limit = new CancellationTokenSource(query.Wait, time);
            using var over = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, context.RequestAborted, host.ApplicationStopping);
            await using (time.CreateTimer(_ => EndIfUnready(limit), null, UnreadyWatch.Period, UnreadyWatch.Period).ConfigureAwait(false))
            {
                mayDiffer = await indexer.WaitAsync(waited, FindScope, over.Token, context.RequestAborted).ConfigureAwait(false);
            }

            if (!state.IsReady)
            {
                UnreadyWatch.CloseConnection(context);
            }

            // The secret may have been removed during the wait.
            await node.CheckAsync(context).ConfigureAwait(false);
        }

        var scope = FindScope();
        var shares = new List<IDisposable>();
        try
        {
            var rows = new ConsulRows(bytes => shares.Add(memory.Take(bytes)));
            var position = await reader.ReadAsync(scope, rows, context.RequestAborted).ConfigureAwait(false);
            var index = await indexer.SelectAsync(scope, position, mayDiffer, context.RequestAborted).ConfigureAwait(false);
            if (mayDiffer && index == query.Index)
            {
                await Task.Delay(query.Wait < Pause ? query.Wait : Pause, time, context.RequestAborted).ConfigureAwait(false);
            }

            SetHeaders(context.Response, index);
            await WriteAsync(context, query, scope, rows, position).ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied && !FindScope().IsSameAs(scope))
        {
            // Not 403: the caller may still read a part of the list.
            throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable, "The rights of the caller changed while the keys were read. Try again.");
        }
        finally
        {
            shares.ForEach(static share => share.Dispose());
        }
    }

    private async ValueTask<IQuicksilverClient> OpenAsync(HttpContext context, ConsulQuery query)
    {
        // As in Consul, the token in the URL wins.
        var headers = context.Request.Headers;
        var token = query.Token.Length > 0 ? query.Token : headers[TokenHeader].ToString().Trim();
        if (token.Length > 0)
        {
            headers.Authorization = StaticSecret.IsMeant(token) ? $"Bearer {token}" : throw new QuicksilverException(
                QuicksilverErrorCode.CredentialsNeeded,
                $"The token ({TokenHeader}, or in the URL) is not a static secret of Quicksilver. "
                + "Make one with qs access secret add; send no token to a node without TLS.");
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

    /// <summary>Consul's Go client fails without these.</summary>
    public static void SetHeaders(HttpResponse response, ConsulIndex index)
    {
        response.Headers["X-Consul-Index"] = index.Value.ToString(CultureInfo.InvariantCulture);
        response.Headers["X-Consul-KnownLeader"] = "true";
        response.Headers["X-Consul-LastContact"] = "0";
    }

    private static async Task WriteAsync(HttpContext context, ConsulQuery query, ConsulScope scope, ConsulRows rows, LogPosition position)
    {
        var response = context.Response;
        if (scope.IsFiltered)
        {
            response.Headers["X-Consul-Results-Filtered-By-ACLs"] = "true";
        }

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
                Write(json, key, entry, ConsulIndex.Of(position with { Revision = entry.Revision }, scope));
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

    /// <summary>Ends a blocking query as its own time limit would, so that the client asks a node that is ready.</summary>
    private void EndIfUnready(CancellationTokenSource limit)
    {
        if (!state.IsReady)
        {
            limit.CancelAfter(TimeSpan.Zero);
        }
    }
}
