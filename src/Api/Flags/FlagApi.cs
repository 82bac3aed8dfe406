using System.Buffers;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Unicode;
using Microsoft.AspNetCore.Http;
using Quicksilver.Client;
using Quicksilver.Flags;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Api;

/// <summary>OpenFeature's Remote Evaluation Protocol (OFREP) 0.3.0, with <c>/flags/KEYSPACE</c> as its base URL.</summary>
internal sealed class FlagApi(IApiClients clients, HttpApi http, FlagCache cache, FlagEvents events, AnswerMemory memory)
{
    private const string Root = "/flags";

    // Of one bulk evaluation.
    private const int MaxFlags = 10_000;
    private const int MaxDefinitionBytes = 4 << 20;

    /// <summary>How long a node that lags waits for the change that the caller knows of.</summary>
    private static readonly ReadOptions CatchUp = new() { AllowStaleWhenCutOff = true, Deadline = TimeSpan.FromSeconds(1) };

    /// <summary>A node reads its own state, so that the policies which it checks afterwards are not older. The dashboard reads with all rights.</summary>
    private readonly ReadOptions _read = (clients is IFlagAccess ? ReadOptions.Eventual : ReadOptions.Session) with { WithLargeValues = false };

    private static ReadOnlySpan<byte> Evaluate => "ofrep/v1/evaluate/flags"u8;

    /// <param name="raw">Path and query as the client sent them.</param>
    public static bool IsFor(string raw) => RequestTarget.IsBelow(raw, Root);

    /// <summary>Answers a request of a node's port, also from pages of the allowed origins.</summary>
    public Task HandleAtNodeAsync(HttpContext context, string raw)
    {
        var (request, headers) = (context.Request, context.Response.Headers);
        var origin = request.Headers.Origin.ToString();
        headers.Vary = "Origin";
        if ((clients as IFlagAccess)?.AllowedOrigins.Contains(origin, StringComparer.OrdinalIgnoreCase) == true)
        {
            headers.AccessControlAllowOrigin = origin;
            headers.AccessControlExposeHeaders = "ETag, Retry-After";
            if (HttpMethods.IsOptions(request.Method))
            {
                headers.AccessControlAllowMethods = "GET, POST";
                headers.AccessControlAllowHeaders = request.Headers.AccessControlRequestHeaders;
                headers.AccessControlMaxAge = "600";
            }
        }
        else if (BrowserGuard.IsForeign(request))
        {
            return http.RefuseAsync(context, $"Pages of this origin cannot evaluate flags here. Add it to Quicksilver:Flags:AllowedOrigins.{BrowserGuard.AdviceForProxies(request)}");
        }

        return http.AnswerAsync(context, () => RouteAsync(context, raw));
    }

    /// <summary>For <see cref="HttpApi.AnswerAsync"/>, which writes the errors that OFREP has no form for.</summary>
    public Task RouteAsync(HttpContext context, string raw)
    {
        HttpRules.ThrowIfTooLong(raw);
        var target = RequestTarget.Parse(raw, Root);
        var parameters = new Parameters(context, target.Query);
        if (target is { Keyspace: { } watched, Key: null } && clients is IFlagAccess && parameters.Flag("watch"))
        {
            return HttpRules.IsRead(context.Request) ? StreamAsync(context, parameters, watched) : HttpRules.AnswerOtherMethodAsync(context, "GET, HEAD");
        }

        // Providers do not remove a slash at the end of their base URL.
        var path = target.Key.AsSpan().TrimStart((byte)'/');
        if (target.Keyspace is not { } keyspace || !path.StartsWith(Evaluate) || path[Evaluate.Length..] is not ([] or [(byte)'/', _, ..]))
        {
            throw new BadRequestException(
                "There is nothing at this path. Keys are at /v1/KEYSPACE/KEY, and flags are evaluated with POST /flags/KEYSPACE/ofrep/v1/evaluate/flags[/KEY].",
                StatusCodes.Status404NotFound);
        }

        return HttpMethods.IsPost(context.Request.Method)
            ? EvaluateAsync(context, parameters, keyspace, path.Length == Evaluate.Length ? default(Key?) : Key.From(path[(Evaluate.Length + 1)..]))
            : HttpRules.AnswerOtherMethodAsync(context, "POST");
    }

    private async Task StreamAsync(HttpContext context, Parameters parameters, string keyspace)
    {
        var ticket = parameters.Text("ticket");
        parameters.ThrowIfUnknown();
        var caller = await AdmitAsync(context, keyspace, isStream: true, ticket).ConfigureAwait(false);
        await RequestBody.ThrowIfAnyAsync(context).ConfigureAwait(false);
        await events.RunAsync(context, caller, keyspace).ConfigureAwait(false);
    }

    /// <summary>Throws for a caller who may evaluate no flag of the keyspace.</summary>
    private async ValueTask<FlagCaller> AdmitAsync(HttpContext context, string keyspace, bool isStream, string? ticket)
    {
        var caller = clients is IFlagAccess node
            ? await node.AdmitAsync(context, keyspace, isStream, ticket).ConfigureAwait(false)
            : new(await clients.OpenAsync(context, null, writes: 0).ConfigureAwait(false), static () => new(FlagRights.All));
        _ = await caller.FindRightsAsync().ConfigureAwait(false);
        return caller;
    }

    /// <param name="key">Null for all flags.</param>
    private async Task EvaluateAsync(HttpContext context, Parameters parameters, string keyspace, Key? key)
    {
        var session = parameters.Session() ?? (SessionToken.TryParse(parameters.Text("flagConfigEtag"), out var ofEvent) ? ofEvent : null);
        _ = parameters.Text("flagConfigLastModified");
        var known = parameters.Header("If-None-Match") ?? "";
        parameters.ThrowIfUnknown();
        try
        {
            var caller = await AdmitAsync(context, keyspace, isStream: false, ticket: null).ConfigureAwait(false);
            var body = await RequestBody.ReadJsonAsync(context, FlagContext.MaxBodyBytes).ConfigureAwait(false);
            FlagContext who;
            try
            {
                who = FlagContext.Parse(body);
            }
            catch (BadRequestException e)
            {
                await FailAsync(context, StatusCodes.Status400BadRequest, key, "INVALID_CONTEXT", e.Message).ConfigureAwait(false);
                return;
            }

            await CatchUpAsync(caller.Client, keyspace, session, context.RequestAborted).ConfigureAwait(false);
            await (key is { } one ? EvaluateOneAsync(context, caller, keyspace, one, who) : EvaluateAllAsync(context, caller, keyspace, who, known)).ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.KeyspaceNotFound)
        {
            await FailAsync(context, StatusCodes.Status404NotFound, key, key is null ? "GENERAL" : "FLAG_NOT_FOUND", NoKeyspace(keyspace).Message).ConfigureAwait(false);
        }
    }

    /// <summary>The same for a keyspace that does not exist and for one that the caller may not know of.</summary>
    public static QuicksilverException NoKeyspace(string keyspace) =>
        new(QuicksilverErrorCode.KeyspaceNotFound, $"The keyspace '{Names.Shown(keyspace)}' does not exist, or the caller has no right for it.");

    private static async ValueTask CatchUpAsync(IQuicksilverClient client, string keyspace, SessionToken? session, CancellationToken cancellation)
    {
        if (session is null)
        {
            return;
        }

        try
        {
            client.Session = session;
            _ = await client.Catalog.FindAsync(keyspace, CatchUp, cancellation).ConfigureAwait(false);
        }
        catch (QuicksilverException)
        {
            // An older answer is better than none. The read that follows reports what else is wrong.
            client.Session = null;
        }
    }

    private async Task EvaluateOneAsync(HttpContext context, FlagCaller caller, string keyspace, Key key, FlagContext who)
    {
        var entry = await caller.Client.Keyspace(keyspace).GetAsync(key, _read, context.RequestAborted).ConfigureAwait(false);
        var rights = await caller.FindRightsAsync().ConfigureAwait(false);
        if (!rights.Evaluates.Include(key.Span))
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.AccessDenied,
                $"The caller may not evaluate this flag of keyspace '{keyspace}'. Give it the right with 'qs access grant NAME --evaluate {keyspace}/PREFIX'.");
        }

        if (entry is null || !Utf8.IsValid(key.Span))
        {
            await FailAsync(context, StatusCodes.Status404NotFound, key, "FLAG_NOT_FOUND", "The flag does not exist.").ConfigureAwait(false);
            return;
        }

        var result = await EvaluateAsync(keyspace, new(key, entry), who, context.RequestAborted).ConfigureAwait(false);
        context.Response.StatusCode = result.Problem is null ? StatusCodes.Status200OK : StatusCodes.Status400BadRequest;
        await HttpApi.WriteJsonAsync(context, HttpApi.Json, json => result.Write(json, rights.Reads.Include(key.Span))).ConfigureAwait(false);
    }

    /// <param name="known">The tags of <c>If-None-Match</c>.</param>
    private async Task EvaluateAllAsync(HttpContext context, FlagCaller caller, string keyspace, FlagContext who, string known)
    {
        var scope = (await caller.FindRightsAsync().ConfigureAwait(false)).Evaluates;
        if (await ReadAllAsync(context, caller.Client.Keyspace(keyspace), scope).ConfigureAwait(false) is not { } rows)
        {
            var why = $"There are more than {MaxFlags} flags or {MaxDefinitionBytes} bytes of definitions. Evaluate them one by one, or use several keyspaces.";
            await FailAsync(context, StatusCodes.Status400BadRequest, null, "GENERAL", why).ConfigureAwait(false);
            return;
        }

        var rights = await caller.FindRightsAsync().ConfigureAwait(false);
        var body = new ArrayBufferWriter<byte>();
        await using (var json = new Utf8JsonWriter(body, JsonBytes.Options))
        {
            json.WriteStartObject();
            json.WriteStartArray("flags");
            foreach (var row in rows.Where(row => rights.Evaluates.Include(row.Key.Span) && Utf8.IsValid(row.Key.Span)))
            {
                var result = await EvaluateAsync(keyspace, row, who, context.RequestAborted).ConfigureAwait(false);
                json.WriteStartObject();
                result.Write(json, rights.Reads.Include(row.Key.Span));
                json.WriteEndObject();
            }

            json.WriteEndArray();
            WriteEventStreams(json, caller, keyspace);
            json.WriteEndObject();
        }

        // Not the revision: a provider sends the tag again after its groups changed, and a time window opens without a write.
        var tag = Convert.ToHexStringLower(SHA256.HashData(body.WrittenSpan), 0, 16);
        var response = context.Response;
        response.Headers.ETag = $"\"{tag}\"";

        // A proxy that compresses adds to the tag.
        if (known.Contains(tag, StringComparison.Ordinal))
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        body.Write("\n"u8);
        response.RegisterForDispose(memory.Take(body.WrittenCount));
        (response.ContentType, response.ContentLength) = (HttpApi.Json, body.WrittenCount);
        await response.BodyWriter.WriteAsync(body.WrittenMemory, context.RequestAborted).ConfigureAwait(false);
    }

    /// <summary>Null if there are too many.</summary>
    private async Task<List<Row>?> ReadAllAsync(HttpContext context, IKeyspace keyspace, AccessScope scope)
    {
        var (rows, bytes) = (new List<Row>(), 0L);
        foreach (var prefix in scope.Disjoint())
        {
            await foreach (var row in keyspace.ScanAsync(new() { Prefix = prefix, PageSize = Limits.MaxScanRows, Read = _read }, context.RequestAborted).ConfigureAwait(false))
            {
                rows.Add(row);
                bytes += row.Entry.Value.Length;
                if (rows.Count > MaxFlags || bytes > MaxDefinitionBytes)
                {
                    return null;
                }
            }
        }

        context.Response.RegisterForDispose(memory.Take(bytes));
        return rows;
    }

    private ValueTask<FlagResult> EvaluateAsync(string keyspace, Row row, FlagContext who, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        return cache.EvaluateAsync(keyspace, new(row.Key, row.Key.ToString(), row.Entry), who.User, who.Groups);
    }

    private static void WriteEventStreams(Utf8JsonWriter json, FlagCaller caller, string keyspace)
    {
        if (!caller.HasEvents)
        {
            return;
        }

        json.WriteStartArray("eventStreams");
        json.WriteStartObject();
        json.WriteString("type", "sse");
        json.WriteStartObject("endpoint");
        json.WriteString("requestUri", $"{Root}/{keyspace}?watch{(caller.Ticket is null ? "" : $"&ticket={caller.Ticket}")}");
        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteEndArray();
    }

    private static Task FailAsync(HttpContext context, int status, Key? key, string code, string details)
    {
        context.Response.StatusCode = status;
        return HttpApi.WriteJsonAsync(context, HttpApi.Json, json =>
        {
            if (key is { } flag)
            {
                json.WriteString("key", flag.ToString());
            }

            json.WriteString("errorCode", code);
            json.WriteString("errorDetails", details);
        });
    }
}
