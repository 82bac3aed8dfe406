using Quicksilver.Api;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// Lets a person use a route if a node permits its operation. The features of the request then have the <see cref="Person"/>, the
/// <see cref="PersonVerdict"/>, and its <see cref="CallerIdentity"/> and <see cref="CallerRights"/>.
/// </summary>
internal sealed class PersonGate(NodeVerdicts nodes, PersonCookie cookie, SignIn signIn, RefusalLog refusals, TimeProvider time)
{
    /// <summary>How often a stream is judged again.</summary>
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(2);

    /// <summary>Answers a request if its sender may make it, and ends it when they no longer may. False if no person sent it.</summary>
    public async Task<bool> TryRunAsync(RouteCall call, Func<RouteCall, Task> answer)
    {
        var context = call.Context;
        if (cookie.Find(context) is not { } person)
        {
            return false;
        }

        var verdict = await RequireAsync(call, person).ConfigureAwait(false);
        context.Features.Set(person);
        context.Features.Set(verdict);
        context.Features.Set(verdict.Caller);
        context.Features.Set(verdict.Rights);
        call.By = verdict.Caller!.Writer!;
        await RunWhileAsync(call, answer, () => RequireAsync(call, person)).ConfigureAwait(false);
        return true;
    }

    /// <summary>
    /// As <see cref="TryRunAsync"/>, for a user with a key, who has the rights of the token or credentials with which the dashboard runs, if any.
    /// </summary>
    public async Task<bool> TryRunWithKeyAsync(RouteCall call, Func<RouteCall, Task> answer)
    {
        if (signIn.NameOf(call.Context.Request) is not { } user)
        {
            return false;
        }

        call.By = user;
        call.Context.Features.Set(await RequireOwnAsync(call).ConfigureAwait(false));
        await RunWhileAsync(
            call, answer, () => signIn.NameOf(call.Context.Request) is null ? throw signIn.RefuseStranger(call.Context) : RequireOwnAsync(call))
            .ConfigureAwait(false);
        return true;
    }

    /// <param name="require">Throws once the sender may no longer make the request.</param>
    private async Task RunWhileAsync(RouteCall call, Func<RouteCall, Task> answer, Func<Task> require)
    {
        var answering = answer(call);
        try
        {
            // A change that has started gets its answer.
            while (!answering.IsCompleted && !call.Route.IsChange(call))
            {
                await answering.WaitAsync(s_period, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await (answering.IsCompleted ? Task.CompletedTask : require()).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            call.Context.Abort();
        }

        await answering.ConfigureAwait(false);
    }

    private async Task<CallerRights?> RequireOwnAsync(RouteCall call)
    {
        var rights = await nodes.DescribeOwnAsync(call.Cancellation).ConfigureAwait(false);
        return call.Route.Operation is { } operation && rights?.Operations.Contains(operation) == false
            ? throw new QuicksilverException(QuicksilverErrorCode.AccessDenied, AdminRights.RefusalOf(call.By, operation))
            : rights;
    }

    private async Task<PersonVerdict> RequireAsync(RouteCall call, Person person)
    {
        var (operation, isChange) = (call.Route.Operation!.Value, call.Route.IsChange(call));
        var outcome = isChange ? WriteOutcome.NotCommitted : WriteOutcome.NotAWrite;
        var verdict = person.IsConfirmedAt(time.GetUtcNow())
            ? await nodes.JudgeAsync(person, mayBeOld: !isChange, call.Cancellation).ConfigureAwait(false)
            : null;
        if (verdict is not { Caller: { } caller, Rights: { } rights } || person.HasEnded(verdict))
        {
            throw new QuicksilverException(QuicksilverErrorCode.CredentialsNeeded, "Your sign-in has ended. Load the page again.", outcome);
        }

        if (!rights.Operations.Contains(operation))
        {
            var refusal = AdminRights.RefusalOf(caller.Principal, operation);
            refusals.Refused(call.Context.Connection.RemoteIpAddress, call.Context.Request.Method, $"'{caller.Writer}': {refusal}");
            throw new QuicksilverException(QuicksilverErrorCode.AccessDenied, refusal, outcome);
        }

        return verdict;
    }
}
