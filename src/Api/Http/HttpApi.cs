using System.Buffers;
using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// The API over HTTP, made for <c>curl</c> and for languages without a client. <c>openapi.yaml</c> describes it.
/// </summary>
internal sealed partial class HttpApi(IApiClients node, WatchStreams watches, AnswerMemory memory, ILogger<HttpApi> logger)
{
    public const string Json = "application/json";

    /// <summary>Keyspaces that are read at a time where all are wanted.</summary>
    public const int PageOfAll = 1_000;

    /// <summary>Behind the name of a keyspace, which cannot have a colon: reads the keys that the body names.</summary>
    private const string GetMany = ":get";

    /// <summary>A transaction in JSON: escapes and base64 take room beside what they stand for.</summary>
    private const int MaxJsonBytes = 2 * Limits.MaxTransactionBytes;

    /// <summary>Rows go out in pieces of at least this size: their JSON is not in memory as a whole.</summary>
    private const int PieceBytes = 64 * 1024;

    /// <summary>Answers a request, whatever becomes of it.</summary>
    /// <param name="raw">Path and query as the client sent them.</param>
    public Task HandleAsync(HttpContext context, string raw) => AnswerAsync(context, () =>
    {
        HttpRules.ThrowIfTooLong(raw);
        var target = RequestTarget.Parse(raw);
        var parameters = new Parameters(context, target.Query);
        return target switch
        {
            { Keyspace: null } => KeyspacesAsync(context, parameters),
            { Key: null } when IsGetMany(target) => HttpMethods.IsPost(context.Request.Method)
                ? GetManyAsync(context, parameters, target.Keyspace[..^GetMany.Length], keys: null)
                : HttpRules.AnswerOtherMethodAsync(context, "POST"),
            { Key: null } when ReportApi.IsFor(target) => ReportApi.AnswerAsync(context, parameters, node, target.Keyspace),
            { Key: null } => KeyspaceAsync(context, parameters, target.Keyspace),
            { Key.Length: 0 } => throw new BadRequestException("The key is empty: a key has 1 to 1,024 bytes."),
            _ => KeyAsync(context, parameters, target.Keyspace, Key.From(target.Key)),
        };
    });

    /// <summary>Whether this is the address that only reads, although its method is POST.</summary>
    public static bool IsGetMany(RequestTarget target) => target is { Keyspace: { } name, Key: null } && name.EndsWith(GetMany, StringComparison.Ordinal);

    /// <summary>Runs what answers a request, and answers with its error where it fails.</summary>
    public async Task AnswerAsync(HttpContext context, Func<Task> answer)
    {
        // Users' bytes must not become a page.
        context.Response.Headers.XContentTypeOptions = "nosniff";

        // A cache may keep a response that says nothing for as long as it likes, and give it to others.
        context.Response.Headers.CacheControl = "no-store";
        try
        {
            await answer().ConfigureAwait(false);
        }
        catch (Exception) when (context.RequestAborted.IsCancellationRequested)
        {
            // Nobody hears the answer.
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (context.Response.HasStarted)
            {
                context.Abort();
                return;
            }

            if (ApiError.Of(e) is not { } error)
            {
                LogFailed(e);
                error = new(500, Grpc.Core.StatusCode.Internal, "Internal", "The node has an error. Its log says more.");
            }

            if (error.Refusal is { } refusal)
            {
                node.OnRefused(context, refusal);
            }

            // They are those of the value that there is none of now.
            (context.Response.Headers.ETag, context.Response.Headers.ContentRange) = (default, default);

            // The page of the dashboard reads its events without an EventSource, and shows errors.
            await (node is IApiNode ? HttpRules.WriteErrorAsync(context, error) : WriteAsync(context, error)).ConfigureAwait(false);
        }
    }

    /// <summary>Answers a request that may not be made.</summary>
    public Task RefuseAsync(HttpContext context, string problem)
    {
        node.OnRefused(context, problem);
        return HttpRules.WriteErrorAsync(context, new(403, Grpc.Core.StatusCode.PermissionDenied, "Refused", problem));
    }

    /// <summary>For a request that takes no body.</summary>
    private async ValueTask<IQuicksilverClient> OpenAsync(HttpContext context, Parameters parameters)
    {
        var client = await node.OpenAsync(context, parameters.Session(), writes: HttpRules.IsRead(context.Request) ? 0 : 1).ConfigureAwait(false);
        await RequestBody.ThrowIfAnyAsync(context, context.Request.Method switch
        {
            "PUT" => "It would create a keyspace. To set a key, use PUT /v1/KEYSPACE/KEY; for a transaction, POST.",
            "DELETE" => "Send a condition in If-Match, or use a transaction.",
            _ => "Send parameters in the URL. To read the keys that a body names, use POST /v1/KEYSPACE:get.",
        }).ConfigureAwait(false);
        return client;
    }

    private Task KeyAsync(HttpContext context, Parameters parameters, string keyspace, Key key) => context.Request.Method switch
    {
        "GET" or "HEAD" when parameters.Flag("history") => HistoryAsync(context, parameters, keyspace, key),
        "GET" or "HEAD" => GetAsync(context, parameters, keyspace, key),
        "PUT" => PutAsync(context, parameters, keyspace, key),
        "DELETE" => DeleteAsync(context, parameters, keyspace, key),
        _ => HttpRules.AnswerOtherMethodAsync(context, "GET, HEAD, PUT, DELETE"),
    };

    private Task KeyspaceAsync(HttpContext context, Parameters parameters, string keyspace) => context.Request.Method switch
    {
        "GET" or "HEAD" when parameters.Flag("watch") => WatchAsync(context, parameters, keyspace),
        "GET" or "HEAD" when parameters.Flag("size") => MeasureAsync(context, parameters, keyspace),
        "GET" or "HEAD" when parameters.Keys("key") is { Count: > 0 } keys => GetManyAsync(context, parameters, keyspace, keys),
        "GET" or "HEAD" => ScanAsync(context, parameters, keyspace),
        "POST" => CommitAsync(context, parameters, keyspace),
        "PUT" => CreateAsync(context, parameters, keyspace),
        "DELETE" => DeleteKeyspaceAsync(context, parameters, keyspace),
        _ => HttpRules.AnswerOtherMethodAsync(context, "GET, HEAD, POST, PUT, DELETE"),
    };

    private Task KeyspacesAsync(HttpContext context, Parameters parameters) => context.Request.Method switch
    {
        "GET" or "HEAD" when parameters.Flag("history") => AuditAsync(context, parameters),
        "GET" or "HEAD" => ListAsync(context, parameters),
        _ => HttpRules.AnswerOtherMethodAsync(context, "GET, HEAD"),
    };

    private async Task WatchAsync(HttpContext context, Parameters parameters, string keyspace) =>
        await watches.RunAsync(context, parameters, keyspace, await OpenAsync(context, parameters).ConfigureAwait(false)).ConfigureAwait(false);

    private async Task GetAsync(HttpContext context, Parameters parameters, string keyspace, Key key)
    {
        var at = parameters.Revision("at");
        var options = at is null ? parameters.Read() : null;
        parameters.ThrowIfUnknown();
        var client = await OpenAsync(context, parameters).ConfigureAwait(false);
        var asked = client.Keyspace(keyspace);
        var entry = at is { } revision
            ? await asked.History.GetAsync(key, revision, withLargeValue: false, context.RequestAborted).ConfigureAwait(false)
            : await asked.GetAsync(key, options, context.RequestAborted).ConfigureAwait(false);
        var response = context.Response;
        Tell(response, client);

        // Caches may keep it, and ask each time whether it is still right.
        response.Headers.CacheControl = "no-cache";
        if (entry is null)
        {
            await WriteAsync(context, new(404, Grpc.Core.StatusCode.NotFound, "KeyNotFound", at is null ? "The key does not exist." : $"The key did not exist at revision {at}.")).ConfigureAwait(false);
            return;
        }

        var tag = EntityTag.Of(entry);
        if (parameters.WantsOther(tag))
        {
            await WriteAsync(
                context, new(StatusCodes.Status412PreconditionFailed, Grpc.Core.StatusCode.FailedPrecondition, "ConditionFailed", $"The key is at revision {entry.Revision}.")).ConfigureAwait(false);
            return;
        }

        response.Headers.ETag = tag.ToString();
        if (parameters.Has(tag))
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        if (!entry.Metadata.IsEmpty)
        {
            response.Headers[Parameters.MetadataHeader] = Convert.ToBase64String(entry.Metadata.Span);
        }

        if (entry.ExpiresAt is { } expires)
        {
            response.Headers[Parameters.ExpiresHeader] = expires.ToString("O", CultureInfo.InvariantCulture);
        }

        await WriteValueAsync(context, parameters, entry).ConfigureAwait(false);
    }

    private async Task PutAsync(HttpContext context, Parameters parameters, string keyspace, Key key)
    {
        var (options, condition) = Conditional(parameters);
        options = options with { TimeToLive = parameters.Seconds("ttl"), Metadata = ReadMetadata(parameters) };
        parameters.ThrowIfUnknown();
        var client = await node.OpenAsync(context, parameters.Session(), writes: 1).ConfigureAwait(false);
        var result = await PutBodyAsync(context, client, client.Keyspace(keyspace), key, options, condition).ConfigureAwait(false);
        await WriteAsync(context, client, result, options.IfHistory).ConfigureAwait(false);
    }

    /// <summary>The page of the dashboard, which is served without a node, makes its conditions of the revisions in JSON answers.</summary>
    private (WriteOptions Options, TagCondition? Condition) Conditional(Parameters parameters) => parameters.Conditional(parameters.Write(), takesRevisions: node is not IApiNode);

    private static byte[] ReadMetadata(Parameters parameters)
    {
        try
        {
            return Convert.FromBase64String(parameters.Header(Parameters.MetadataHeader) ?? "");
        }
        catch (FormatException)
        {
            throw new BadRequestException($"{Parameters.MetadataHeader} is not base64.");
        }
    }

    private async Task DeleteAsync(HttpContext context, Parameters parameters, string keyspace, Key key)
    {
        var (options, condition) = Conditional(parameters);
        parameters.ThrowIfUnknown();
        var client = await OpenAsync(context, parameters).ConfigureAwait(false);
        var result = condition is null
            ? await client.Keyspace(keyspace).DeleteAsync(key, options, context.RequestAborted).ConfigureAwait(false)
            : await condition.DeleteAsync(client, client.Keyspace(keyspace), key, options, context.RequestAborted).ConfigureAwait(false);
        await WriteAsync(context, client, result, options.IfHistory).ConfigureAwait(false);
    }

    private async Task CommitAsync(HttpContext context, Parameters parameters, string keyspace)
    {
        var options = parameters.Write();
        parameters.ThrowIfUnknown();
        var client = await node.OpenAsync(context, parameters.Session(), writes: 1).ConfigureAwait(false);
        var (conditions, mutations) = JsonTransaction.Read(await RequestBody.ReadJsonAsync(context, MaxJsonBytes).ConfigureAwait(false));
        var result = await client.Keyspace(keyspace).CommitAsync(conditions, mutations, options, context.RequestAborted).ConfigureAwait(false);
        await WriteAsync(context, client, result).ConfigureAwait(false);
    }

    private async Task ScanAsync(HttpContext context, Parameters parameters, string keyspace)
    {
        var options = new ScanOptions
        {
            Prefix = parameters.Bytes("prefix"), Start = parameters.Bytes("start"), End = parameters.Bytes("end"), Reverse = parameters.Flag("reverse"),
            PageSize = parameters.Number("limit", 1_000, Limits.MaxScanRows), WithMetadata = true, Read = parameters.Read(),
        };
        var (keysOnly, cursor) = (parameters.Flag("keysOnly"), parameters.Text("cursor"));
        parameters.ThrowIfUnknown();
        var client = await OpenAsync(context, parameters).ConfigureAwait(false);
        if (keysOnly)
        {
            var page = await client.Keyspace(keyspace).ScanKeysPageAsync(options, ReadScanCursor(cursor), context.RequestAborted).ConfigureAwait(false);
            await WriteRowsAsync(context, client, page.Rows, page.Cursor, JsonAnswers.Write).ConfigureAwait(false);
        }
        else
        {
            var page = await client.Keyspace(keyspace).ScanPageAsync(options, ReadScanCursor(cursor), context.RequestAborted).ConfigureAwait(false);
            memory.Take(context, page.Rows.Select(static row => row.Entry));
            await WriteRowsAsync(context, client, page.Rows, page.Cursor, static (json, row) => JsonAnswers.Write(json, row.Key, row.Entry)).ConfigureAwait(false);
        }
    }

    /// <param name="keys">Null where they are in the body.</param>
    private async Task GetManyAsync(HttpContext context, Parameters parameters, string keyspace, List<Key>? keys)
    {
        var options = parameters.Read();
        parameters.ThrowIfUnknown();
        var client = keys is null
            ? await node.OpenAsync(context, parameters.Session(), writes: 0).ConfigureAwait(false)
            : await OpenAsync(context, parameters).ConfigureAwait(false);
        keys ??= JsonKeys.Read(await RequestBody.ReadJsonAsync(context, MaxJsonBytes).ConfigureAwait(false));
        var found = await client.Keyspace(keyspace).GetManyAsync(keys, options, context.RequestAborted).ConfigureAwait(false);
        memory.Take(context, found);
        await WriteRowsAsync(
            context, client, keys.Zip(found).Where(pair => pair.Second is not null), default,
            static (json, pair) => JsonAnswers.Write(json, pair.First, pair.Second!)).ConfigureAwait(false);
    }

    private static ReadOnlyMemory<byte> ReadScanCursor(string? cursor)
    {
        try
        {
            return cursor is null ? default : System.Buffers.Text.Base64Url.DecodeFromChars(cursor);
        }
        catch (FormatException)
        {
            throw new BadRequestException("The cursor is not one that a page had: it was changed or cut off.");
        }
    }

    private static async Task WriteRowsAsync<TRow>(
        HttpContext context, IQuicksilverClient client, IEnumerable<TRow> rows, ReadOnlyMemory<byte> cursor, Action<Utf8JsonWriter, TRow> write)
    {
        Tell(context.Response, client);
        context.Response.ContentType = Json;
        if (HttpMethods.IsHead(context.Request.Method))
        {
            return;
        }

        var bytes = new ArrayBufferWriter<byte>();
        await using var json = new Utf8JsonWriter(bytes, JsonBytes.Options);
        json.WriteStartObject();
        json.WriteStartArray("entries");
        foreach (var row in rows)
        {
            write(json, row);
            if (bytes.WrittenCount + json.BytesPending >= PieceBytes)
            {
                json.Flush();
                await context.Response.BodyWriter.WriteAsync(bytes.WrittenMemory, context.RequestAborted).ConfigureAwait(false);
                bytes.ResetWrittenCount();
            }
        }

        json.WriteEndArray();
        if (!cursor.IsEmpty)
        {
            json.WriteString("cursor", System.Buffers.Text.Base64Url.EncodeToString(cursor.Span));
        }

        json.WriteEndObject();
        json.Flush();
        await EndAsync(context, bytes).ConfigureAwait(false);
    }

    private static void Tell(HttpResponse response, IQuicksilverClient client)
    {
        if (client.Session is { } session)
        {
            response.Headers[Parameters.SessionHeader] = session.ToString();
        }
    }

    /// <param name="ofTag">The history of the tag in the condition; none without one.</param>
    private static Task WriteAsync(HttpContext context, IQuicksilverClient client, CommitResult result, HistoryId ofTag = default)
    {
        var response = context.Response;
        var history = client.Session?.Position.History ?? default;
        Tell(response, client);
        if (result.Status == CommitStatus.ConditionFailed)
        {
            response.StatusCode = StatusCodes.Status412PreconditionFailed;
            return WriteJsonAsync(context, JsonAnswers.Problem, json =>
            {
                // An earlier request may have sent a write that the caller names, and may still arrive.
                var isKnown = Parameters.ReadOperation(context.Request.Headers[Parameters.OperationHeader]) is not null;
                var isOldTag = !ofTag.IsNone && history.Replaces(ofTag);
                var why = isOldTag ? "the ETag is from before the hub was restored"
                    : result.Revision == Revision.None ? "the key does not exist" : $"the key is at revision {result.Revision.Value}";
                JsonAnswers.WriteProblem(
                    json, StatusCodes.Status412PreconditionFailed, "ConditionFailed", $"A condition did not hold: {why}. Nothing was changed{(isKnown ? " by this request" : "")}.");
                json.WriteString("outcome", (isKnown ? WriteOutcome.Unknown : WriteOutcome.NotCommitted).ToString());
                json.WriteNumber("condition", result.FailedCondition);
                if (!isOldTag)
                {
                    json.WriteNumber("revision", result.Revision.Value);
                }
            });
        }

        // Unchanged has the revision that it was compared with, which need not be the key's.
        if (result.Status == CommitStatus.Committed && context.Request.Method != "DELETE")
        {
            response.Headers.ETag = EntityTag.Of(result.Revision, history).ToString();
        }

        return WriteJsonAsync(context, Json, json =>
        {
            json.WriteString("status", result.Status.ToString());
            json.WriteNumber("revision", result.Revision.Value);
            json.WriteString("operation", result.OperationId.ToString());
        });
    }

    public static Task WriteAsync(HttpContext context, ApiError error)
    {
        context.Response.StatusCode = error.Http;
        if (error.Http == StatusCodes.Status401Unauthorized)
        {
            context.Response.Headers.WWWAuthenticate = "Bearer";
        }

        context.Response.Headers.CacheControl = "no-store";
        if ((error.RetryAfter ?? (error.Http is 429 or 503 ? HttpRules.DefaultPause : null)) is { } pause)
        {
            context.Response.Headers.RetryAfter = Math.Ceiling(pause.TotalSeconds).ToString(CultureInfo.InvariantCulture);
        }

        return WriteJsonAsync(context, JsonAnswers.Problem, json => JsonAnswers.WriteProblem(json, error));
    }

    public static async Task WriteJsonAsync(HttpContext context, string type, Action<Utf8JsonWriter> write)
    {
        context.Response.ContentType = type;
        if (context.Request.Method == "HEAD")
        {
            return;
        }

        var bytes = new ArrayBufferWriter<byte>();
        await using (var json = new Utf8JsonWriter(bytes, JsonBytes.Options))
        {
            json.WriteStartObject();
            write(json);
            json.WriteEndObject();
        }

        await EndAsync(context, bytes).ConfigureAwait(false);
    }

    /// <summary>Sends the last piece of a body, or all of it.</summary>
    private static async Task EndAsync(HttpContext context, ArrayBufferWriter<byte> bytes)
    {
        // Whoever reads it in a terminal has the next prompt on a line of its own.
        bytes.Write("\n"u8);
        if (!context.Response.HasStarted)
        {
            context.Response.ContentLength = bytes.WrittenCount;
        }

        await context.Response.BodyWriter.WriteAsync(bytes.WrittenMemory, context.RequestAborted).ConfigureAwait(false);
    }

    [LoggerMessage(1, LogLevel.Error, "A request to the HTTP API failed. Report this as a bug")]
    private partial void LogFailed(Exception e);
}
