using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Dashboard;

/// <summary>Checks that a <see cref="Person"/> may do the operation of a route.</summary>
internal sealed class PersonGate(AccessView view, ClusterClients clients, PersonCookie cookie, RefusalLog refusals, TimeProvider time)
{
    /// <summary>Answers a request if its sender may make it, and ends it when they no longer may. False if no person sent it.</summary>
    public async Task<bool> TryRunAsync(RouteCall call, Func<RouteCall, Task> answer)
    {
        var context = call.Context;
        if (cookie.Find(context) is null)
        {
            return false;
        }

        await RequireAsync(call).ConfigureAwait(false);
        var answering = answer(call);
        try
        {
            while (!answering.IsCompleted)
            {
                await answering.WaitAsync(AccessView.MaxAge, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

                // A change that has started gets its answer.
                await (answering.IsCompleted || !Guard.IsRead(context.Request) ? Task.CompletedTask : RequireAsync(call))
                    .ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            context.Abort();
        }

        await answering.ConfigureAwait(false);
        return true;
    }

    private async Task RequireAsync(RouteCall call)
    {
        var (context, operation) = (call.Context, call.Route.Operation!.Value);
        var isForNodes = operation == AdminOperation.Connect;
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
            context.Features.Set(CallerIdentity.OfUser([.. person.Matches.Select(one => (one.Principal, one.Credential))], person.Name));
            call.By = person.Writer();
            context.Features.Set(policy.FindRule(name));
        }

        if (!AdminRights.Permits(who, operation))
        {
            var refusal = AdminRights.RefusalOf(name, operation);
            refusals.Refused(context.Connection.RemoteIpAddress, context.Request.Method, $"'{call.By}': {refusal}");
            throw new QuicksilverException(
                QuicksilverErrorCode.AccessDenied, refusal, call.Route.IsChange(call) ? WriteOutcome.NotCommitted : WriteOutcome.NotAWrite);
        }

        if (!isForNodes && call.Route.IsChange(call))
        {
            // Throws if the person's rule was removed, or if they need newer data than the node has.
            var client = await clients.OpenAsync(context, null, writes: 1).ConfigureAwait(false);
            await client.Catalog.FindAsync(AccessRows.Keyspace.Value, ReadOptions.Eventual, call.Cancellation).ConfigureAwait(false);
        }
    }
}
