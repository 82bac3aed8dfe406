using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Steers a rollout as <c>qs rollout</c>: <c>POST /api/orders/KEYSPACE/ORDER</c>, with an order of <see cref="OrdersFor"/>.</summary>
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
        RolloutPhase.Baking when state.Plan!.IsFrozen == true => ["abort"],
        RolloutPhase.Baking when state.AwaitsApproval => ["abort", "approve"],
        RolloutPhase.Baking when state.AwaitsDecision => ["abort", "accept-doubts"],
        RolloutPhase.Baking when state is { Plan.IsStrict: true, OpenDoubt.Kind: DoubtKind.Collapsed, AcceptedDigest: null } =>
            ["abort", "accept-collapse", "skip"],
        RolloutPhase.Baking => ["abort", "skip"],
        RolloutPhase.Held => state.Rejected is { HasCollapsed: true } ? ["discard", "resume", "accept-collapse"] : ["discard", "resume"],
        _ => [],
    };

    /// <summary>The page sends it with an order, so that a user lets only the change pass that they have seen, and only in that ring.</summary>
    public static string NameOf(RingStep step) => $"{step.Began}/{step.Revision}";

    /// <summary>The page sends it with an order that ends a hold, so that a user discards or sends only the keys that they have seen.</summary>
    public static string NameOf(PendingList list) => $"{list.Count}/{list.Seen}/{list.Digest}";

    private static PendingList ParseList(string? name) =>
        name?.Split('/') is [var keys, var revision, var digest] && int.TryParse(keys, out var count) && long.TryParse(revision, out var seen)
            ? new(count, seen, digest)
            : throw new BadRequestException("'listed' must be what the list of pending keys has returned.");

    /// <summary>Returns when the hub has carried the order out.</summary>
    public async Task RunAsync(HttpContext context, string keyspace, string what, string by)
    {
        RolloutOrder order = what switch
        {
            "abort" => new(OrderKind.Abort),
            "resume" => new(OrderKind.Resume),
            "discard" => new(OrderKind.DiscardListed),
            "approve" => new(OrderKind.Next),
            "skip" => new(OrderKind.Next) { Overrides = OverrideKind.Bake },
            "accept-doubts" => new(OrderKind.Next) { Overrides = OverrideKind.Doubts },
            "accept-collapse" => new(OrderKind.Resume) { Overrides = OverrideKind.Collapse },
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
        var endsHold = what is "discard" or "resume" || (what is "accept-collapse" && listed is not null);
        order = order with { Step = state.Steps.FirstOrDefault(one => NameOf(one) == step), Listed = endsHold ? ParseList(listed) : null };
        var change = new UserChange(by, $"rollout {what}", name, [], order.Listed is { } list ? $"{list.Count} listed keys" : null);

        // The hub would take a late abort as a hold, and the user would believe that the change was taken back.
        var refusal = OrdersFor(state).Contains(what) && endsHold == (state.Phase == RolloutPhase.Held)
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
