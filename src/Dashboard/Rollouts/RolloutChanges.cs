using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Steers a rollout as <c>qs rollout</c>: <c>POST /api/orders/KEYSPACE/abort</c>, <c>/resume</c>, <c>/discard</c> and <c>/next</c>.</summary>
internal sealed class RolloutChanges(ClusterClients clients, AuditLog log, TimeProvider time) : IRoutes
{
    public IEnumerable<Route> Routes =>
        [Route.Change("/api/orders/{keyspace}/{order}", AdminOperation.Connect, c => RunAsync(c.Context, c.First, c.Rest!, c.By))];

    /// <summary>An abort has to copy every ring.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(45);

    /// <summary>The orders that make sense in a state.</summary>
    public static string[] OrdersFor(RolloutState state) => state.Phase switch
    {
        RolloutPhase.Copying => ["abort"],
        RolloutPhase.Baking => state.Plan!.IsFrozen == true ? ["abort"] : ["abort", "next"],
        RolloutPhase.Held => ["discard", "resume"],
        _ => [],
    };

    /// <summary>The page sends it with <c>next</c>, so that a user skips only the bake that they have seen.</summary>
    public static string NameOf(RingStep step) => $"{step.Began}/{step.Revision}";

    /// <summary>The page sends it with <c>discard</c>, so that a user discards only the keys that they have seen.</summary>
    public static string NameOf(PendingList list) => $"{list.Count}/{list.Seen}/{list.Digest}";

    private static PendingList ParseList(string? name) =>
        name?.Split('/') is [var keys, var revision, var digest] && int.TryParse(keys, out var count) && long.TryParse(revision, out var seen)
            ? new(count, seen, digest)
            : throw new BadRequestException("'listed' must be what the list of pending keys has returned.");

    /// <summary>Returns when the hub has carried the order out.</summary>
    public async Task RunAsync(HttpContext context, string keyspace, string what, string by)
    {
        var kind = what switch
        {
            "abort" => OrderKind.Abort,
            "resume" => OrderKind.Resume,
            "discard" => OrderKind.DiscardListed,
            "next" => OrderKind.Next,
            _ => throw new BadRequestException($"There is no change '{what}'.", StatusCodes.Status404NotFound),
        };
        var name = KeyspaceName.Parse(keyspace).Value;
        var (again, step, listed) = await JsonBody
            .ReadAsync(context, fields => (fields.Text("confirm"), fields.Text("step"), fields.Text("listed"))).ConfigureAwait(false);
        if (again != name)
        {
            throw new BadRequestException($"'confirm' is not '{name}'. Type the name of the keyspace again to do this.");
        }

        var rollouts = new RolloutClient(await clients.OpenAsync(context, null, writes: 1).ConfigureAwait(false));
        var state = await rollouts.ReadAsync(name, ReadOptions.Linearizable, context.RequestAborted).ConfigureAwait(false);
        var order = new RolloutOrder(kind)
        {
            Step = state.Steps.FirstOrDefault(one => NameOf(one) == step),
            Overrides = kind == OrderKind.Next ? OverrideKind.Bake : null,
            Listed = kind == OrderKind.DiscardListed ? ParseList(listed) : null,
        };
        var change = new UserChange(by, $"rollout {what}", name, [], order.Listed is { } list ? $"{list.Count} listed keys" : null);

        // The hub would take a late abort as a hold, and the user would believe that the change was taken back.
        var refusal = OrdersFor(state).Contains(what)
            ? await SendAsync(rollouts, order, change, context.RequestAborted).ConfigureAwait(false)
            : $"Nothing was changed, because the state of '{name}' is now: {RolloutWords.Describe(state)}.";
        log.Write(change, refusal is null ? nameof(WriteOutcome.Committed) : nameof(WriteOutcome.NotCommitted));
        if (refusal is not null)
        {
            throw new BadRequestException(refusal, StatusCodes.Status409Conflict);
        }

        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    /// <summary>Returns why the hub has rejected the order, or null.</summary>
    public async Task<string?> SendAsync(RolloutClient rollouts, RolloutOrder order, UserChange change, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(Limit, time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation, limit.Token);
        try
        {
            return (await rollouts.OrderAsync(change.Keyspace!, order, stop.Token).ConfigureAwait(false)).Refusal;
        }
        catch (QuicksilverException e)
        {
            log.Write(change, e.Outcome == WriteOutcome.NotCommitted ? nameof(WriteOutcome.NotCommitted) : nameof(WriteOutcome.Unknown));
            throw;
        }
        catch (OperationCanceledException)
        {
            log.Write(change, nameof(WriteOutcome.Unknown));
            throw new QuicksilverException(
                QuicksilverErrorCode.OutcomeUnknown,
                $"The hub has not answered within {Limit.TotalSeconds} s, and may still carry the order out. Check the state.",
                WriteOutcome.Unknown);
        }
    }
}
