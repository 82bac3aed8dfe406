using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Dashboard;

/// <summary>
/// Checks the rights of a <see cref="Person"/> for the routes that the dashboard answers with its own certificate. Nodes check the
/// others. Invariant: a route that is not named here needs the right <see cref="AccessRight.Access"/>.
/// </summary>
internal sealed class PersonGate(AccessView view, ClusterClients clients, PersonCookie cookie, RefusalLog refusals, TimeProvider time)
{
    /// <summary>They use <see cref="ClusterClients.OpenAsync"/> alone.</summary>
    private static readonly string[] s_checkedByNodes =
        ["/v1", KeyLists.Root, FlagRoutes.Root, RolloutRoutes.Root, RolloutChanges.Root, "/api/me"];

    private static readonly string[] s_ofOperators = ["/api/overview", "/api/regions", "/api/compare", ReaderLists.Root, Everywhere.Root];

    /// <summary>Answers a request if its sender may make it, and ends it when they no longer may.</summary>
    public async Task RunAsync(HttpContext context, string raw, Func<Task> answer)
    {
        await RequireAsync(context, raw).ConfigureAwait(false);
        var answering = answer();
        try
        {
            while (!answering.IsCompleted)
            {
                await answering.WaitAsync(AccessView.MaxAge, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

                // A change that has started gets its answer.
                await (answering.IsCompleted || !Guard.IsRead(context.Request) ? Task.CompletedTask : RequireAsync(context, raw))
                    .ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            context.Abort();
        }

        await answering.ConfigureAwait(false);
    }

    private async Task RequireAsync(HttpContext context, string raw)
    {
        var isForNodes = FlagApi.IsFor(raw) || Array.Exists(s_checkedByNodes, root => RequestTarget.IsBelow(raw, root));
        var policy = await view.GetAsync(mayBeOld: isForNodes || Guard.IsRead(context.Request), context.RequestAborted)
            .ConfigureAwait(false);
        if (cookie.Find(context) is not { Matches: [var (name, credential), ..] } person || !policy.HasCredential(name, credential))
        {
            throw new QuicksilverException(QuicksilverErrorCode.CredentialsNeeded, "Your sign-in has ended. Load the page again.");
        }

        var who = policy.Of(name, new(time.GetUtcNow().ToUnixTimeMilliseconds()));
        if (context.Features.Get<Principal>() is null)
        {
            context.Features.Set(who);
        }

        if (!isForNodes && (MissingRight(who, raw) ?? await MissingAtNodeAsync(context, raw).ConfigureAwait(false)) is { } right)
        {
            refusals.Refused(context.Connection.RemoteIpAddress, context.Request.Method, $"'{person.Writer()}' lacks the right {right}.");
            throw new QuicksilverException(
                QuicksilverErrorCode.AccessDenied, $"This needs the right {right}, which '{name}' does not have.",
                Guard.IsRead(context.Request) ? WriteOutcome.NotAWrite : WriteOutcome.NotCommitted);
        }
    }

    /// <summary>
    /// The rows of a paused node lack later removals, which it enforces all the same. So one read is made as the person. It throws if
    /// their rule was removed.
    /// </summary>
    private async Task<string?> MissingAtNodeAsync(HttpContext context, string raw)
    {
        var isRead = Guard.IsRead(context.Request);
        var client = await clients.OpenAsync(context, null, writes: 0).ConfigureAwait(false);
        using var limit = new CancellationTokenSource(isRead ? AccessView.Patience : Timeout.InfiniteTimeSpan, time);
        try
        {
            var rows = await client.Catalog.FindAsync(AccessRows.Keyspace.Value, ReadOptions.Eventual, limit.Token).ConfigureAwait(false);
            return rows is null && !IsOfOperators(raw) ? "--access" : null;
        }
        catch (Exception e) when (isRead && e is OperationCanceledException or QuicksilverException { IsTransient: true })
        {
            return null;
        }
    }

    private static bool IsOfOperators(string raw) => Array.Exists(s_ofOperators, root => RequestTarget.IsBelow(raw, root));

    private static string? MissingRight(Principal who, string raw)
    {
        if (!IsOfOperators(raw))
        {
            return who.May(AccessRight.Access) ? null : "--access";
        }

        if (!who.May(AccessRight.Operate))
        {
            return "--operate";
        }

        // It tells whether a key exists, and since when.
        return RequestTarget.IsBelow(raw, Everywhere.Root) && RequestTarget.Parse(raw, Everywhere.Root) is { Keyspace: { } keyspace } target
            && !who.May(AccessRight.Read, keyspace, target.Key)
            ? "--read"
            : null;
    }
}
