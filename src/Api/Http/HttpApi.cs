using System.Buffers;
using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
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

    /// <summary>A transaction in JSON: escapes and base64 take room beside what they stand for.</summary>
    private const int MaxJsonBytes = 2 * Limits.MaxTransactionBytes;

    /// <summary>Rows go out in pieces of at least this size: their JSON is not in memory as a whole.</summary>
    private const int PieceBytes = 64 * 1024;

    /// <summary>Answers a request, whatever becomes of it.</summary>
    /// <param name="raw">Path and query as the client sent them.</param>
    public Task HandleAsync(HttpContext context, string raw) => AnswerAsync(context, () =>
    {
        var target = RequestTarget.Parse(raw);
        var parameters = new Parameters(context, target.Query);
        return target switch
        {
            { Keyspace: null } => KeyspacesAsync(context, parameters),
            { Key: null } => KeyspaceAsync(context, parameters, target.Keyspace),
            { Key.Length: 0 } => throw new BadRequestException("The key is empty: a key has 1 to 1,024 bytes."),
            _ => KeyAsync(context, parameters, target.Keyspace, Key.From(target.Key)),
        };
    });

    /// <summary>Runs what answers a request, and answers with its error where it fails.</summary>
    public async Task AnswerAsync(HttpContext context, Func<Task> answer)
    {
        // Users' bytes must not become a page.
        context.Response.Headers.XContentTypeOptions = "nosniff";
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
            await WriteAsync(context, error).ConfigureAwait(false);
        }
    }

    /// <summary>Answers a request that may not be made.</summary>
    public Task RefuseAsync(HttpContext context, string problem)
    {
        node.OnRefused(context, problem);
        return WriteAsync(context, new(403, Grpc.Core.StatusCode.PermissionDenied, "Refused", problem));
    }

    private ValueTask<IQuicksilverClient> OpenAsync(HttpContext context, Parameters parameters) =>
        node.OpenAsync(context, parameters.Session(), writes: HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method) ? 0 : 1);

    private Task KeyAsync(HttpContext context, Parameters parameters, string keyspace, Key key) => context.Request.Method switch
    {
        "GET" when parameters.Flag("history") => HistoryAsync(context, parameters, keyspace, key),
        "GET" or "HEAD" => GetAsync(context, parameters, keyspace, key),
        "PUT" => PutAsync(context, parameters, keyspace, key),
        "DELETE" => DeleteAsync(context, parameters, keyspace, key),
        _ => Refuse(context, "GET, HEAD, PUT, DELETE"),
    };

    private Task KeyspaceAsync(HttpContext context, Parameters parameters, string keyspace) => context.Request.Method switch
    {
        "GET" when parameters.Flag("watch") => WatchAsync(context, parameters, keyspace),
        "GET" when parameters.Keys("key") is { Count: > 0 } keys => GetManyAsync(context, parameters, keyspace, keys),
        "GET" => ScanAsync(context, parameters, keyspace),
        "POST" => CommitAsync(context, parameters, keyspace),
        "PUT" => CreateAsync(context, parameters, keyspace),
        "DELETE" => DeleteKeyspaceAsync(context, parameters, keyspace),
        _ => Refuse(context, "GET, POST, PUT, DELETE"),
    };

    private Task KeyspacesAsync(HttpContext context, Parameters parameters) => context.Request.Method switch
    {
        "GET" when parameters.Flag("history") => AuditAsync(context, parameters),
        "GET" => ListAsync(context, parameters),
        _ => Refuse(context, "GET"),
    };

    private static Task Refuse(HttpContext context, string allowed)
    {
        context.Response.Headers.Allow = allowed;
        throw new BadRequestException($"{context.Request.Method} is not possible here. Use {allowed}.", StatusCodes.Status405MethodNotAllowed);
    }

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
        var options = Conditional(parameters) with { TimeToLive = parameters.Seconds("ttl"), Metadata = ReadMetadata(parameters) };
        parameters.ThrowIfUnknown();
        var client = await OpenAsync(context, parameters).ConfigureAwait(false);
        var result = await PutBodyAsync(context, client.Keyspace(keyspace), key, options).ConfigureAwait(false);
        await WriteAsync(context, client, result, options.IfHistory).ConfigureAwait(false);
    }

    /// <summary>The page of the dashboard, which is served without a node, makes its conditions of the revisions in JSON answers.</summary>
    private WriteOptions Conditional(Parameters parameters) => parameters.Conditional(parameters.Write(), takesRevisions: node is not IApiNode);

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
        var options = Conditional(parameters);
        parameters.ThrowIfUnknown();
        var client = await OpenAsync(context, parameters).ConfigureAwait(false);
        var result = await client.Keyspace(keyspace).DeleteAsync(key, options, context.RequestAborted).ConfigureAwait(false);
        await WriteAsync(context, client, result, options.IfHistory).ConfigureAwait(false);
    }

    private async Task CommitAsync(HttpContext context, Parameters parameters, string keyspace)
    {
        var options = parameters.Write();
        parameters.ThrowIfUnknown();
        var client = await OpenAsync(context, parameters).ConfigureAwait(false);
        var (conditions, mutations) = JsonTransaction.Read(await ReadBodyAsync(context, MaxJsonBytes).ConfigureAwait(false));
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

    private async Task GetManyAsync(HttpContext context, Parameters parameters, string keyspace, List<Key> keys)
    {
        var options = parameters.Read();
        parameters.ThrowIfUnknown();
        var client = await OpenAsync(context, parameters).ConfigureAwait(false);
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

    /// <summary>The body of a request. One that is too large ends in 413, before memory is taken for it.</summary>
    public static async Task<byte[]> ReadBodyAsync(HttpContext context, int max)
    {
        LimitBody(context, max);
        var reader = context.Request.BodyReader;
        while (true)
        {
            var read = await reader.ReadAsync(context.RequestAborted).ConfigureAwait(false);
            if (read.Buffer.Length > max)
            {
                // The server reads the rest then, and keeps the connection, on which the next request may be already.
                reader.AdvanceTo(read.Buffer.End);
                throw TooLarge($"more than {max} bytes", max);
            }

            if (read.IsCompleted)
            {
                var body = read.Buffer.ToArray();
                reader.AdvanceTo(read.Buffer.End);
                return body;
            }

            reader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }
    }

    private static void LimitBody(HttpContext context, int max)
    {
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            // It counts the frames of chunks too.
            limit.MaxRequestBodySize = 2L * max;
        }

        if (context.Request.ContentLength > max)
        {
            throw TooLarge($"{context.Request.ContentLength} bytes", max);
        }
    }

    private static BadRequestException TooLarge(string size, int max) => new($"The body has {size}; the limit is {max}.", StatusCodes.Status413PayloadTooLarge);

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

        if (error.RetryAfter is { } pause)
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

    [LoggerMessage(1, LogLevel.Error, "A request to the HTTP API failed")]
    private partial void LogFailed(Exception e);
}
