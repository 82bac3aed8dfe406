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
            context.Features.Set(policy.FindRule(name));
        }

        if (!isForNodes && (await MissingRightAsync(context, who, raw).ConfigureAwait(false)
            ?? await MissingAtNodeAsync(context).ConfigureAwait(false)) is { } right)
        {
            refusals.Refused(context.Connection.RemoteIpAddress, context.Request.Method, $"'{person.Writer()}' lacks the right {right}.");
            throw new QuicksilverException(
                QuicksilverErrorCode.AccessDenied, $"This needs the right {right}, which '{name}' does not have.",
                Guard.IsRead(context.Request) ? WriteOutcome.NotAWrite : WriteOutcome.NotCommitted);
        }
    }

    /// <summary>
    /// A change must not go by old policies, so the node is asked as the person. That throws if their rule was removed, or if they need
    /// newer data than the node has.
    /// </summary>
    private async Task<string?> MissingAtNodeAsync(HttpContext context)
    {
        if (Guard.IsRead(context.Request))
        {
            return null;
        }

        var client = await clients.OpenAsync(context, null, writes: 1).ConfigureAwait(false);
        var rows = client.Catalog.FindAsync(AccessRows.Keyspace.Value, ReadOptions.Eventual, context.RequestAborted);
        return await rows.ConfigureAwait(false) is null ? "--access" : null;
    }

    private async Task<string?> MissingRightAsync(HttpContext context, Principal who, string raw)
    {
        if (!Array.Exists(s_ofOperators, root => RequestTarget.IsBelow(raw, root)))
        {
            return who.May(AccessRight.Access) ? null : "--access";
        }

        if (!who.May(AccessRight.Operate))
        {
            return "--operate";
        }

        // It tells whether a key exists, and since when.
        return RequestTarget.IsBelow(raw, Everywhere.Root) && RequestTarget.Parse(raw, Everywhere.Root) is { Keyspace: { } keyspace } target
            && !await MayReadAsync(context, who, keyspace, target.Key).ConfigureAwait(false)
            ? "--read"
            : null;
    }

    /// <summary>Only a node knows whether a name is a copy of a staged keyspace, and so has the rights of that one.</summary>
    private async Task<bool> MayReadAsync(HttpContext context, Principal who, string keyspace, byte[]? key)
    {
        if (RolloutNames.AsCopy(keyspace) is null || key is null)
        {
            return who.May(AccessRight.Read, keyspace, key);
        }

        try
        {
            var client = await clients.OpenAsync(context, null, writes: 0).ConfigureAwait(false);
            var options = ReadOptions.Eventual with { WithLargeValues = false };
            await client.Keyspace(keyspace).GetAsync(Key.From(key), options, context.RequestAborted).ConfigureAwait(false);
            return true;
        }
        catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.KeyspaceNotFound)
        {
            return false;
        }
    }
}
