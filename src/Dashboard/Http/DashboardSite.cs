using System.Reflection;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Quicksilver.Api;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Dashboard;

/// <summary>
/// Answers everything below the dashboard's root: its page, the sign-in, what the page asks for below <c>/api</c>, and the public API of the cluster below
/// <c>/v1</c> and <c>/flags</c>. Whatever is no file of the page needs to be signed in.
/// </summary>
internal sealed class DashboardSite(
    DashboardOptions options, SignIn signIn, Page page, OverviewFeed feed, RegionNodes nodes, Everywhere everywhere, Comparison comparison, HubChanges hub, HttpApi http,
    ReplicationChanges replication, FlagApi flags, FlagRoutes flagRoutes, ClusterClients clients, RefusalLog refusals,
    RolloutRoutes rollouts, RolloutChanges orders, ReaderLists readers, PersonCookie people, PersonSignIn personSignIn,
    PersonGate gate, RightsList rights, IHostApplicationLifetime host)
{
    private const string Data = "/v1";
    private const string Api = "/api";
    private const string Regions = "/api/regions";
    private const string Keys = Everywhere.Root;
    private const string Hub = "/api/hub";
    private const string Replication = "/api/replication";

    private static readonly string s_version =
        typeof(DashboardSite).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion.Split('+')[0] ?? "";

    /// <param name="raw">Path and query as the browser sent them, without the root.</param>
    public Task AnswerAsync(HttpContext context, string raw)
    {
        Guard.Secure(context.Response.Headers);
        return http.AnswerAsync(context, () => RouteAsync(context, raw));
    }

    private async Task RouteAsync(HttpContext context, string raw)
    {
        var request = context.Request;
        if (!Guard.IsForUs(request, options.AllHosts))
        {
            throw new BadRequestException(
                $"This dashboard does not answer to the name '{request.Host.Host}'. Use the address that it has printed, or add the name to its hosts. "
                + "A proxy can send the header 'Host: localhost' instead.",
                StatusCodes.Status421MisdirectedRequest);
        }

        HttpRules.ThrowIfTooLong(raw);
        var path = raw.Split('?')[0];
        var isOfPerson = path.StartsWith(PersonSignIn.Root, StringComparison.Ordinal);
        if (path != "/signin" && !isOfPerson
            && !RequestTarget.IsBelow(raw, Data) && !RequestTarget.IsBelow(raw, Api) && !FlagApi.IsFor(raw))
        {
            if (await HasMethodAsync(context, "GET").ConfigureAwait(false))
            {
                await page.AnswerAsync(context, path[1..]).ConfigureAwait(false);
            }

            return;
        }

        // The issuer sends the browser to the callback.
        if (path != CodeFlow.CallbackPath && BrowserGuard.IsForeign(request))
        {
            throw new BadRequestException($"Pages of other sites cannot use the dashboard.{BrowserGuard.AdviceForProxies(request)}", StatusCodes.Status403Forbidden);
        }

        if (isOfPerson)
        {
            if (await HasMethodAsync(context, PersonSignIn.MethodOf(path)).ConfigureAwait(false))
            {
                await personSignIn.AnswerAsync(context, path).ConfigureAwait(false);
            }

            return;
        }

        if (path == "/signin")
        {
            if (!await HasMethodAsync(context, "POST").ConfigureAwait(false))
            {
                return;
            }

            var ticket = await JsonBody.ReadAsync(context, fields => fields.Text("ticket")).ConfigureAwait(false);
            if (ticket is null || !signIn.TryEnter(context, ticket))
            {
                Log(context, "A sign-in to the dashboard has a wrong key.");
                throw Refuse("This address is not good any more");
            }

            context.Response.StatusCode = StatusCodes.Status204NoContent;
            return;
        }

        if (signIn.NameOf(request) is { } user)
        {
            await AnswerUserAsync(context, raw, path, user).ConfigureAwait(false);
        }
        else if (people.Find(context) is { } person)
        {
            await gate.RunAsync(context, raw, () => AnswerUserAsync(context, raw, path, person.Writer())).ConfigureAwait(false);
        }
        else
        {
            // A page that asks before its user has signed in is not worth a line.
            if (SignIn.HasCookie(request))
            {
                Log(context, "A request to the dashboard has a cookie that has expired, or was made with a wrong key.");
            }

            throw options.SignIn is null
                ? Refuse("You are not signed in")
                : new(QuicksilverErrorCode.CredentialsNeeded, "You are not signed in. Load the page again.");
        }
    }

    private async Task AnswerUserAsync(HttpContext context, string raw, string path, string by)
    {
        var request = context.Request;
        if (FlagApi.IsFor(raw))
        {
            // An evaluation only reads, although its method is POST.
            await flags.RouteAsync(context, raw).ConfigureAwait(false);
            return;
        }

        if (RequestTarget.IsBelow(raw, KeyLists.Root))
        {
            await QueryAsync(context, RequestTarget.Parse(raw, KeyLists.Root), KeyLists.AnswerAsync).ConfigureAwait(false);
            return;
        }

        if (RequestTarget.IsBelow(raw, FlagRoutes.Root))
        {
            await QueryAsync(context, RequestTarget.Parse(raw, FlagRoutes.Root), flagRoutes.AnswerAsync).ConfigureAwait(false);
            return;
        }

        var isRead = Guard.IsRead(request) || (RequestTarget.IsBelow(raw, Data) && HttpApi.IsGetMany(RequestTarget.Parse(raw)));
        if (!isRead
            && Guard.ProblemOfChange(request, options.MayWrite, RequestTarget.IsBelow(raw, Data) && RequestTarget.Parse(raw).Key is not null) is { } problem)
        {
            if (problem.Status == StatusCodes.Status403Forbidden)
            {
                Log(context, $"'{by}': {problem.Why}");
            }

            throw new BadRequestException(problem.Why, problem.Status);
        }

        if (!isRead && RequestTarget.IsBelow(raw, Data) && Guard.ProblemOfKeyspace(RequestTarget.Parse(raw).Keyspace, options) is { } reserved)
        {
            Log(context, $"'{by}': {reserved}");
            throw new QuicksilverException(QuicksilverErrorCode.AccessDenied, reserved, WriteOutcome.NotCommitted);
        }

        await (RequestTarget.IsBelow(raw, Data) ? http.HandleAsync(context, raw) : AnswerPageAsync(context, raw, path, by)).ConfigureAwait(false);
    }

    private async Task QueryAsync(HttpContext context, RequestTarget target, Func<PageQuery, Task<object?>> answer)
    {
        if (await HasMethodAsync(context, "POST").ConfigureAwait(false))
        {
            await PageQuery.RunAsync(context, clients, target, answer).ConfigureAwait(false);
        }
    }

    private void Log(HttpContext context, string why) => refusals.Refused(context.Connection.RemoteIpAddress, context.Request.Method, why);

    private static QuicksilverException Refuse(string why) => new(QuicksilverErrorCode.CredentialsNeeded, $"{why}. Open the dashboard with the address that it has printed.");

    /// <summary>False where the response is written. Throws for another method, and for a body that a read would drop.</summary>
    private static async ValueTask<bool> HasMethodAsync(HttpContext context, string method)
    {
        if (method == "GET" && HttpRules.IsRead(context.Request))
        {
            await RequestBody.ThrowIfAnyAsync(context).ConfigureAwait(false);
            return true;
        }

        if (context.Request.Method == method)
        {
            return true;
        }

        await HttpRules.AnswerOtherMethodAsync(context, method == "GET" ? "GET, HEAD" : method).ConfigureAwait(false);
        return false;
    }

    /// <summary>What the page asks for beside the public API.</summary>
    private async Task AnswerPageAsync(HttpContext context, string raw, string path, string by)
    {
        var isChange = RequestTarget.IsBelow(raw, Hub) || RequestTarget.IsBelow(raw, Replication)
            || RequestTarget.IsBelow(raw, RolloutChanges.Root);
        if (!await HasMethodAsync(context, isChange ? "POST" : "GET").ConfigureAwait(false))
        {
            return;
        }

        var isOverviewStream = path == "/api/overview" && new Parameters(context, RequestTarget.Parse(raw, path).Query).Flag("stream");
        if (HttpMethods.IsHead(context.Request.Method) && (isOverviewStream || path == "/api/compare" || RequestTarget.IsBelow(raw, Keys)))
        {
            // A stream would keep the connection, on which the client sends its next request.
            context.Response.ContentType = HttpRules.Events;
            return;
        }

        var cancellation = context.RequestAborted;
        switch (path)
        {
            case "/api/me":
                var cluster = (await feed.FindAsync(cancellation).ConfigureAwait(false))?.Context.Cluster;
                await WriteAsync(context, JsonText.Of(json =>
                {
                    var who = context.Features.Get<Principal>();
                    var person = who is null ? null : context.Features.Get<Person>();
                    json.WriteString("name", person?.Name ?? by);
                    json.WriteStartArray("principals");
                    Array.ForEach(person?.Matches ?? [], match => json.WriteStringValue(match.Principal));
                    json.WriteEndArray();
                    json.WriteBoolean("mayOperate", who?.May(AccessRight.Operate) ?? true);
                    json.WriteBoolean("mayAdminister", who?.May(AccessRight.Access) ?? true);
                    json.WriteBoolean("mayWrite", options.MayWrite && who?.IsReadOnly != true);
                    json.WriteString("version", s_version);
                    json.WriteString("cluster", cluster is { IsNone: false } known ? known.ToString() : null);
                })).ConfigureAwait(false);
                break;
            case "/api/overview" when isOverviewStream:
                await StreamAsync(context).ConfigureAwait(false);
                break;
            case "/api/overview":
                await WriteAsync(context, await feed.GetAsync(cancellation).ConfigureAwait(false)).ConfigureAwait(false);
                break;
            case RightsList.Root:
                var list = await rights.GetAsync(cancellation).ConfigureAwait(false);
                await WriteAsync(context, PageQuery.ToJson(list)).ConfigureAwait(false);
                break;
            case "/api/compare":
                await comparison.RunAsync(context).ConfigureAwait(false);
                break;
            case var _ when RequestTarget.IsBelow(raw, Regions) && RequestTarget.Parse(raw, Regions) is { Keyspace: { } region, Key: null }:
                await WriteAsync(context, await nodes.GetAsync(region, cancellation).ConfigureAwait(false) ?? throw NotFound($"There is no region '{region}'.")).ConfigureAwait(false);
                break;
            case var _ when RequestTarget.IsBelow(raw, Regions) && RequestTarget.Parse(raw, Regions) is { Keyspace: { } region, Key: { } node }:
                var trend = await nodes.GetTrendAsync(region, Encoding.UTF8.GetString(node), cancellation).ConfigureAwait(false);
                await WriteAsync(context, trend ?? throw NotFound($"There is no such node in region '{region}'.")).ConfigureAwait(false);
                break;
            case var _ when RequestTarget.IsBelow(raw, Keys) && RequestTarget.Parse(raw, Keys) is { Keyspace: { } keyspace, Key: { Length: > 0 } key }:
                await everywhere.RunAsync(context, keyspace, Key.From(key)).ConfigureAwait(false);
                break;
            case var _ when RequestTarget.IsBelow(raw, Hub) && RequestTarget.Parse(raw, Hub) is { Keyspace: { } change, Key: null }:
                await hub.RunAsync(context, change, by).ConfigureAwait(false);
                break;
            case var _ when RequestTarget.IsBelow(raw, Replication) && RequestTarget.Parse(raw, Replication) is { Keyspace: { } change, Key: null }:
                await replication.RunAsync(context, change, by).ConfigureAwait(false);
                break;
            case var _ when Below(raw, RolloutRoutes.Root) is { } target:
                var route = target.Key is null ? null : Encoding.UTF8.GetString(target.Key);
                var answer = await rollouts.AnswerAsync(context, target.Keyspace, route).ConfigureAwait(false);
                await WriteAsync(context, PageQuery.ToJson(answer)).ConfigureAwait(false);
                break;
            case var _ when Below(raw, RolloutChanges.Root) is { Keyspace: { } keyspace, Key: { } order }:
                await orders.RunAsync(context, keyspace, Encoding.UTF8.GetString(order), by).ConfigureAwait(false);
                break;
            case var _ when Below(raw, ReaderLists.Root) is { Keyspace: { } keyspace, Key: null }:
                var census = await readers.GetAsync(KeyspaceName.Parse(keyspace), cancellation).ConfigureAwait(false);
                await WriteAsync(context, PageQuery.ToJson(census)).ConfigureAwait(false);
                break;
            default:
                throw NotFound("There is nothing here.");
        }
    }

    private static RequestTarget? Below(string raw, string root) =>
        RequestTarget.IsBelow(raw, root) ? RequestTarget.Parse(raw, root) : null;

    private static BadRequestException NotFound(string why) => new(why, StatusCodes.Status404NotFound);

    private async Task StreamAsync(HttpContext context)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, host.ApplicationStopping);
        try
        {
            if (!await feed.RunAsync(context, stop.Token).ConfigureAwait(false))
            {
                throw new BadRequestException($"{OverviewFeed.MaxViewers} pages are open already. Close one of them.", StatusCodes.Status503ServiceUnavailable);
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The page comes back by itself.
        }
    }

    private static async Task WriteAsync(HttpContext context, ReadOnlyMemory<byte> json)
    {
        context.Response.ContentType = HttpApi.Json;
        context.Response.ContentLength = json.Length;
        if (HttpMethods.IsGet(context.Request.Method))
        {
            await context.Response.BodyWriter.WriteAsync(json, context.RequestAborted).ConfigureAwait(false);
        }
    }
}
