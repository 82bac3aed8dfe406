using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// The orders by which a person lets a change pass, and the states in which each one is valid. The hub checks them. The client checks
/// them too, because a leader of 0.7 takes an approval for a skip.
/// </summary>
internal static class RolloutDecisions
{
    public static RolloutOrder Approve(RolloutState seen) => new(OrderKind.Next) { Step = seen.Ring > 0 ? seen.Steps[^1] : null };

    public static RolloutOrder Skip(RolloutState seen) => Approve(seen) with { Overrides = OverrideKind.Bake };

    /// <summary>Accepts the doubts that a ring waits with, or else a collapse and the new exceptions that the state shows.</summary>
    public static RolloutOrder Accept(RolloutState seen) => seen.AwaitsDecision
        ? Approve(seen) with { Overrides = OverrideKind.Doubts }
        : Approve(seen) with { Kind = OrderKind.Resume, Overrides = OverrideKind.Collapse };

    public static string CommandToApprove(string name, RolloutState state) => $"qs rollout next {name} --change {state.Change}";

    public static string CommandToSkip(string name, RolloutState state) => $"{CommandToApprove(name, state)} --skip-bake";

    public static string CommandToAccept(string name, RolloutState state) => $"qs rollout accept {name} --change {state.Change}";

    /// <summary>Null if the order is valid in this state, or is not one of these orders.</summary>
    public static string? RefusalOf(string name, RolloutState state, RolloutOrder order)
    {
        if (order.Kind != OrderKind.Next && order is not { Kind: OrderKind.Resume, Overrides: OverrideKind.Collapse })
        {
            return null;
        }

        if (order.Kind == OrderKind.Next && state.Plan?.IsFrozen == true)
        {
            return $"Keyspace '{name}' is frozen. Run 'qs rollout set {name} --freeze false' first.";
        }

        return state.Phase switch
        {
            RolloutPhase.Held => RefusalOfHeld(name, state, order),
            not RolloutPhase.Baking => $"No rollout of '{name}' is running.",
            _ when order.Step != state.Steps[^1] => $"The rollout has moved on, and is in ring {state.Ring} now.",
            _ => order.Overrides switch
            {
                null when !state.AwaitsApproval => RefusalOfApproval(name, state),
                OverrideKind.Doubts when !state.AwaitsDecision =>
                    $"Ring {state.Ring} no longer waits for a decision. See 'qs rollout status {name}'.",
                _ => null,
            },
        };
    }

    private static string? RefusalOfHeld(string name, RolloutState state, RolloutOrder order) => order.Kind switch
    {
        OrderKind.Next => order.InParts ? null : $"Keyspace '{name}' is held. Run 'qs rollout resume {name}' first.",
        _ => state.Rejected is { HasCollapsed: true } ? null
            : $"Keyspace '{name}' is not held for a collapse or a new exception, but because {state.Reason}. "
                + $"'qs rollout resume {name}' tries the change again.",
    };

    private static string RefusalOfApproval(string name, RolloutState state)
    {
        if (state is { AwaitsDecision: true, OpenDoubt: { } doubt })
        {
            return $"Nothing was approved, because ring {state.Ring} has a doubt: {doubt.Text}. "
                + $"If the change is right, run '{CommandToAccept(name, state)}'. If it is not, run 'qs rollout abort {name}'.";
        }

        var evidence = state is { IsInDoubt: true, Operations: [var worst, ..] } ? $": {worst.Describe()}"
            : state.Waiting is { } awaited ? $", and waits for {awaited}"
            : "";
        var later = state.Plan!.ApprovedRing == state.Ring
            ? $"Approve the change when 'qs rollout status {name}' asks for that."
            : "This ring needs no approval.";
        return $"Nothing was approved, because ring {state.Ring} has not passed its bake{evidence}. {later} "
            + $"To skip the bake, run '{CommandToSkip(name, state)}'.";
    }
}
