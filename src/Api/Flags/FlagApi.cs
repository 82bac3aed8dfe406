using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Microsoft.AspNetCore.Http;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>OpenFeature's Remote Evaluation Protocol (OFREP) 0.3.0, with the base URLs of <see cref="FlagRoute"/>.</summary>
internal sealed class FlagApi(IApiClients clients, HttpApi http, FlagCache cache, FlagEvents events, AnswerMemory memory)
{
    // Of one bulk evaluation.
    private const int MaxFlags = 10_000;
    private const int MaxDefinitionBytes = 4 << 20;

    /// <summary>How long a node that lags waits for the change that the caller knows of.</summary>
    private static readonly ReadOptions CatchUp = new() { AllowStaleWhenCutOff = true, Deadline = TimeSpan.FromSeconds(1) };

    /// <summary>A node reads its own state, so that the policies which it checks afterwards are not older. The dashboard reads with all rights.</summary>
    private readonly ReadOptions _read = (clients is IFlagAccess ? ReadOptions.Eventual : ReadOptions.Session) with { WithLargeValues = false };

    /// <param name="raw">Path and query as the client sent them.</param>
    public static bool IsFor(string raw) => RequestTarget.IsBelow(raw, FlagRoute.Root);

    /// <summary>As <see cref="IsFor"/>, at the port of a node.</summary>
    public static bool IsForNode(string raw) => IsFor(raw) || RequestTarget.IsBelow(raw, FlagRoute.BareRoot);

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
    public async Task RouteAsync(HttpContext context, string raw)
    {
        HttpRules.ThrowIfTooLong(raw);
        try
        {
            var (route, parameters) = FlagRoute.Parse(context, raw, clients as IFlagAccess);
            if (route.IsStream ? !HttpRules.IsRead(context.Request) : !HttpMethods.IsPost(context.Request.Method))
            {
                await HttpRules.AnswerOtherMethodAsync(context, route.IsStream ? "GET, HEAD" : "POST").ConfigureAwait(false);
                return;
            }

            await (route.IsStream ? StreamAsync(context, parameters, route) : EvaluateAsync(context, parameters, route))
                .ConfigureAwait(false);
        }
        catch (Exception e) when (IsOfDotnetProvider(context.Request) && ApiError.Of(e) is { Http: StatusCodes.Status400BadRequest } error)
        {
            await FailAsync(context, StatusCodes.Status200OK, null, "GENERAL", error.Message).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// After a 400 that provider returns false or 0, and not the code's default: a typo in a definition would switch a feature off. It
    /// reads an error with the status 200 correctly. It is known by its path, and by sending no User-Agent.
    /// </summary>
    private static bool IsOfDotnetProvider(HttpRequest request) => request.Headers.UserAgent.Count == 0
        && request.Path.StartsWithSegments($"{FlagRoute.BareRoot}/v1/evaluate/flags", out var name) && name.HasValue;

    private static int StatusOfInvalid(HttpContext context) =>
        IsOfDotnetProvider(context.Request) ? StatusCodes.Status200OK : StatusCodes.Status400BadRequest;

    private async Task StreamAsync(HttpContext context, Parameters parameters, FlagRoute route)
    {
        var ticket = parameters.Text("ticket");
        parameters.ThrowIfUnknown();
        var caller = await AdmitAsync(context, route, ticket).ConfigureAwait(false);
        await RequestBody.ThrowIfAnyAsync(context).ConfigureAwait(false);
        await events.RunAsync(context, caller, route).ConfigureAwait(false);
    }

    /// <summary>Throws for a caller who may evaluate no flag of the keyspace, or of one of its prefixes.</summary>
    private async ValueTask<FlagCaller> AdmitAsync(HttpContext context, FlagRoute route, string? ticket)
    {
        var caller = clients is IFlagAccess node
            ? await node.AdmitAsync(context, route.Keyspace, route.IsStream, ticket).ConfigureAwait(false)
            : new(await clients.OpenAsync(context, null, writes: 0).ConfigureAwait(false), static () => new(FlagRights.All));
        var rights = await caller.FindRightsAsync().ConfigureAwait(false);
        return new FlagLayers(route.Prefixes, rights.Evaluates).Closed is { } prefix
            ? throw Denied($"the flags below '{Names.Shown(prefix)}'", route)
            : caller;
    }

    private static QuicksilverException Denied(string what, FlagRoute route) => new(
        QuicksilverErrorCode.AccessDenied,
        $"The caller may not evaluate {what} of keyspace '{route.Keyspace}'. "
        + $"Give it the right with 'qs access grant NAME --evaluate {route.Keyspace}/PREFIX', for each prefix that it uses.");

    private async Task EvaluateAsync(HttpContext context, Parameters parameters, FlagRoute route)
    {
        var (keyspace, key) = (route.Keyspace, route.Name);
        var session = parameters.Session() ?? (SessionToken.TryParse(parameters.Text("flagConfigEtag"), out var ofEvent) ? ofEvent : null);
        _ = parameters.Text("flagConfigLastModified");
        var known = parameters.Header("If-None-Match") ?? "";
        parameters.ThrowIfUnknown();
        try
        {
            var caller = await AdmitAsync(context, route, ticket: null).ConfigureAwait(false);
            var body = await RequestBody.ReadJsonAsync(context, FlagContext.MaxBodyBytes).ConfigureAwait(false);
            FlagUser who;
            try
            {
                who = FlagContext.Parse(body);
            }
            catch (BadRequestException e)
            {
                await FailAsync(context, StatusOfInvalid(context), key, "INVALID_CONTEXT", e.Message).ConfigureAwait(false);
                return;
            }

            await CatchUpAsync(caller.Client, keyspace, session, context.RequestAborted).ConfigureAwait(false);

            // A provider keeps its flags through an error, but would take a part of them for all.
            if ((clients as IFlagAccess)?.FindUnfinishedLoad(keyspace, route.Prefixes) is { } unfinished)
            {
                throw new QuicksilverException(QuicksilverErrorCode.Unavailable, unfinished);
            }

            await (key is { } one
                ? EvaluateOneAsync(context, caller, route, one, who)
                : EvaluateAllAsync(context, caller, route, who, known)).ConfigureAwait(false);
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

    private async Task EvaluateOneAsync(HttpContext context, FlagCaller caller, FlagRoute route, Key name, FlagUser who)
    {
        var visible = (await caller.FindRightsAsync().ConfigureAwait(false)).Evaluates;
        var finder = new FlagFinder(caller.Client.Keyspace(route.Keyspace), route.Prefixes, _read, key => visible.Include(key.Span));
        var flag = Utf8.IsValid(name.Span)
            ? await finder.FindAsync(Encoding.UTF8.GetString(name.Span), context.RequestAborted).ConfigureAwait(false)
            : null;
        var whole = flag is null ? null : await SegmentsOf(caller, route).ReadAsync(flag, context.RequestAborted).ConfigureAwait(false);
        var rights = await caller.FindRightsAsync().ConfigureAwait(false);
        var layers = new FlagLayers(route.Prefixes, rights.Evaluates);
        if (flag is null ? !layers.MayMiss(name.Span) : !layers.MayEvaluate(flag))
        {
            throw Denied("this flag", route);
        }

        if (whole is not null && layers.FindClosedSegment(whole.Flag) is not null)
        {
            throw Denied($"the segments of this flag, which are below '{Segment.Prefix}'", route);
        }

        if (flag is null || whole!.Flag.IsSegment)
        {
            await FailAsync(context, StatusCodes.Status404NotFound, name, "FLAG_NOT_FOUND", "The flag does not exist.")
                .ConfigureAwait(false);
            return;
        }

        var result = await cache.EvaluateAsync(whole, who).ConfigureAwait(false);
        (clients as IFlagAccess)?.CountEvaluation(route.Keyspace, flag.Name, result.IsEnabled);
        context.Response.StatusCode = result.Problem is null ? StatusCodes.Status200OK : StatusOfInvalid(context);
        var mayRead = rights.Reads.Include(flag.Key.Span);
        await HttpApi.WriteJsonAsync(context, HttpApi.Json, json => result.Write(json, mayRead)).ConfigureAwait(false);
    }

    private SegmentReader SegmentsOf(FlagCaller caller, FlagRoute route) =>
        new(caller.Client.Keyspace(route.Keyspace), route.Prefixes, _read, stored => cache.Get(route.Keyspace, stored));

    /// <param name="known">The tags of <c>If-None-Match</c>.</param>
    private async Task EvaluateAllAsync(HttpContext context, FlagCaller caller, FlagRoute route, FlagUser who, string known)
    {
        var ranges = new FlagLayers(route.Prefixes, (await caller.FindRightsAsync().ConfigureAwait(false)).Evaluates).Ranges();
        if (await ReadAllAsync(context, caller.Client.Keyspace(route.Keyspace), ranges).ConfigureAwait(false) is not { } rows)
        {
            var why = $"There are more than {MaxFlags} flags or {MaxDefinitionBytes} bytes of definitions. "
                + "Evaluate them one by one, or use prefixes or several keyspaces.";
            await FailAsync(context, StatusCodes.Status400BadRequest, null, "GENERAL", why).ConfigureAwait(false);
            return;
        }

        var rights = await caller.FindRightsAsync().ConfigureAwait(false);
        var body = new ArrayBufferWriter<byte>();
        await using (var json = new Utf8JsonWriter(body, JsonBytes.Options))
        {
            json.WriteStartObject();
            json.WriteStartArray("flags");
            var (layers, segments) = (new FlagLayers(route.Prefixes, rights.Evaluates), SegmentsOf(caller, route));
            var entries = rows.Where(row => row.Key.Span.IndexOf("segments/"u8) >= 0).ToDictionary(row => row.Key, row => row.Entry);
            foreach (var (name, flag) in layers.Resolve(rows))
            {
                context.RequestAborted.ThrowIfCancellationRequested();
                var parsed = cache.Get(route.Keyspace, flag);
                if (parsed.IsSegment || layers.FindClosedSegment(parsed) is not null)
                {
                    continue;
                }

                var result = await cache.EvaluateAsync(segments.Join(parsed, entries), who).ConfigureAwait(false);
                json.WriteStartObject();
                (result with { Name = name }).Write(json, rights.Reads.Include(flag.Key.Span));
                json.WriteEndObject();
            }

            json.WriteEndArray();
            WriteEventStreams(json, caller, route);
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
    private async Task<List<Row>?> ReadAllAsync(HttpContext context, IKeyspace keyspace, List<ReadOnlyMemory<byte>> ranges)
    {
        var (rows, bytes) = (new List<Row>(), 0L);
        foreach (var prefix in ranges)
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

    private static void WriteEventStreams(Utf8JsonWriter json, FlagCaller caller, FlagRoute route)
    {
        if (!caller.HasEvents)
        {
            return;
        }

        json.WriteStartArray("eventStreams");
        json.WriteStartObject();
        json.WriteString("type", "sse");
        json.WriteNumber("inactivityDelaySec", FlagEvents.HiddenTabSeconds);
        json.WriteStartObject("endpoint");
        json.WriteString("requestUri", caller.Ticket is null ? route.StreamUri : $"{route.StreamUri}&ticket={caller.Ticket}");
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
