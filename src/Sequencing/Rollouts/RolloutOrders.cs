using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>Says why the order of an operator cannot be carried out. It trusts nothing in the order.</summary>
internal static class RolloutOrders
{
    public const string Outdated = "The order is from before a restore of the hub. Send it again if it is still wanted.";

    public const string Corrected = "Writers have changed the keys of the rollout again, so it starts over with what they want now.";

    /// <summary>A copy is stored as rows and in the change log.</summary>
    private const int StoredTimes = 2;

    /// <summary>The plan of an order to set one, with the present lists for those that it lacks.</summary>
    public static RolloutPlan PlanOf(RolloutFacts facts)
    {
        var (plan, present) = (facts.Order!.Plan!, facts.State.Plan);
        return plan with
        {
            Required = plan.Required ?? present?.Required, Ignored = plan.Ignored ?? present?.Ignored,
            Reporters = plan.Reporters ?? present?.Reporters, ApprovedRing = plan.ApprovedRing ?? present?.ApprovedRing,
            RingBakes = plan.RingBakes ?? present?.RingBakes, IsFrozen = plan.IsFrozen ?? present?.IsFrozen,
            IsStrict = plan.IsStrict ?? (present is null ? true : present.IsStrict),
        };
    }

    /// <summary>Null if it can.</summary>
    public static string? RefusalOf(string name, RolloutFacts facts)
    {
        var state = facts.State;
        return facts.Order switch
        {
            null => "The hub cannot read the order. Use qs in the version of the hub.",
            { History: { } history } when history != facts.History => Outdated,
            { Kind: var kind } when !state.IsSettled && RefusalOfBusy(name, state, kind) is { } busy => busy,
            { Kind: OrderKind.Set, Plan: null } => "The order has no rings.",
            { Kind: OrderKind.Set } => PlanOf(facts).Problem() ?? RefusalOfSet(name, PlanOf(facts), facts),
            _ when state.Phase == RolloutPhase.Off => $"Keyspace '{name}' is not staged. See 'qs rollout set'.",
            { Kind: OrderKind.Abort } when state.Phase == RolloutPhase.Idle && facts.NextSequence == state.NextSequence =>
                $"No rollout of '{name}' is running. {Undo(name)}",
            { Kind: OrderKind.DiscardListed } => ListedDiscard.RefusalOf(name, facts),
            { Kind: OrderKind.Off } when state.Ring > 0 => Running(name),
            { Kind: OrderKind.Next } => RolloutDecisions.RefusalOf(name, state, facts.Order),
            { Kind: OrderKind.Resume } => RolloutDecisions.RefusalOf(name, state, facts.Order) ?? RefusalOfResume(name, facts),
            { Kind: OrderKind.Push, Keys: var keys } when !AreValid(keys) => $"Name 1 to {RolloutOrder.MaxPushedKeys} different keys.",
            { Kind: var kind } => Enum.IsDefined(kind) ? null : "The hub does not know the order.",
        };
    }

    /// <summary>The digest of the change that the next rollout would have.</summary>
    public static int PendingDigestOf(string name, IStagedCopies copies) =>
        ChangeDigests.Of(copies, RolloutNames.Next(name), copies.Compare(RolloutNames.Next(name), name, RunningChange.MaxKeys));

    private static string? RefusalOfResume(string name, RolloutFacts facts) => (facts.Order!, facts.State) switch
    {
        ({ Listed: not null }, { Phase: not RolloutPhase.Held }) => $"Nothing was resumed, because keyspace '{name}' is no longer held.",
        ({ Listed: not null }, _) =>
            ListedDiscard.Matches(name, facts) ? null : "Nothing was resumed, because a pending key has changed or is not in the list.",
        ({ Overrides: OverrideKind.Collapse }, { Phase: RolloutPhase.Held, Rejected.Digest: { } digest })
            when digest != PendingDigestOf(name, facts.Copies) =>
            $"Nothing was accepted, because writers have changed '{RolloutNames.Next(name)}' since the collapse. Check 'qs rollout diff "
            + $"{name}', and run 'qs rollout resume {name}'. When ring 1 has the change, run 'qs rollout accept {name}' again.",
        _ => null,
    };

    /// <summary>No order waits for the end of a long copy: it would keep a kill switch waiting too.</summary>
    private static string? RefusalOfBusy(string name, RolloutState state, OrderKind kind) => (state.Phase, kind) switch
    {
        (RolloutPhase.Closing or RolloutPhase.Removing, OrderKind.Off) => null,
        (RolloutPhase.Removing, _) => $"Staging of '{name}' is ending. Write to '{name}' itself in a moment.",
        (RolloutPhase.Preparing, OrderKind.Abort) when state.IsGrowing => null,
        (RolloutPhase.Preparing, OrderKind.Off) when state.FormerRings == 0 => null,
        (RolloutPhase.Preparing, _) when state.FormerRings == 0 =>
            $"The rings of '{name}' are being filled. Wait for that, or run 'qs rollout off {name}' and write to '{name}' itself.",
        (_, OrderKind.Push) => null,
        (RolloutPhase.Preparing, _) when state.IsGrowing =>
            $"New rings of '{name}' are being filled. Wait for that, or run 'qs rollout abort {name}' first.",
        (RolloutPhase.Copying, _) or (RolloutPhase.Aborting, OrderKind.Abort or OrderKind.Discard) when kind != OrderKind.Next => null,
        (RolloutPhase.Discarding, OrderKind.Discard) => null,
        (RolloutPhase.Finishing, OrderKind.Abort) => $"The rollout of '{name}' is finishing. {Undo(name)}",
        _ => $"The hub is copying '{name}'. Try again when 'qs rollout status {name}' shows that it has finished.",
    };

    private static string? RefusalOfSet(string name, RolloutPlan plan, RolloutFacts facts)
    {
        if (name.StartsWith("quicksilver.", StringComparison.Ordinal))
        {
            return $"Keyspace '{name}' belongs to Quicksilver, and cannot be staged.";
        }

        if (name.Length > RolloutNames.MaxLength)
        {
            return $"The name of a staged keyspace has at most {RolloutNames.MaxLength} characters.";
        }

        if ((RolloutNames.AsNext(name) ?? RolloutNames.AsStable(name) ?? RolloutNames.AsRing(name)?.Staged) is { } other)
        {
            return $"The name '{name}' would belong to the staged keyspace '{other}'. Stage that one, or choose another name.";
        }

        if (facts.State.Ring > 0 && !plan.Rings.SequenceEqual(facts.State.Plan!.Rings))
        {
            return Running(name);
        }

        var present = facts.State.Plan?.Rings.Count ?? 0;
        var wanted = Enumerable.Range(1, plan.Rings.Count).Skip(present).Select(ring => RolloutNames.Ring(name, ring));
        string[] others = present == 0 ? [RolloutNames.Next(name), RolloutNames.Stable(name)] : [];
        if (others.Concat(wanted).FirstOrDefault(facts.Exists) is { } taken)
        {
            return $"Staging needs the name '{taken}', which a keyspace has. Move its keys elsewhere, and delete it.";
        }

        if (present == 0 && facts.Exists(name) && facts.Copies.IsLoading(name))
        {
            return $"A load of '{name}' is unfinished, so the rings would get a part of it. Let its import, apply or undelete complete, "
                + $"or run 'qs keyspace accept-load {name}'.";
        }

        var copies = wanted.Count() + (present == 0 ? 1 : 0);
        return !facts.Exists(name) ? $"Keyspace '{name}' does not exist." : copies == 0 ? null : RefusalOfSize(name, copies, facts);
    }

    private static string? RefusalOfSize(string name, int copies, RolloutFacts facts)
    {
        var needed = facts.Copies.SizeOf(name) * copies * StoredTimes;
        var (node, spare) = facts.Order!.Space is { } space && space.Bytes < facts.SpareBytes
            ? (Names.Shown(space.Node), space.Bytes)
            : ("the leader of the hub", facts.SpareBytes);
        return needed <= spare ? null
            : $"{copies} more {(copies == 1 ? "copy" : "copies")} of '{name}' would take about {(needed >> 20) + 1} MiB "
                + $"with the change log, and {node} can spare {Math.Max(0, spare) >> 20} MiB. "
                + "Use fewer rings, or larger disks. Nothing was changed.";
    }

    private static string Undo(string name) => $"Undo a change that has passed all rings in '{RolloutNames.Next(name)}', "
        + $"and run 'qs rollout push {name} KEY' if it cannot wait.";

    private static string Running(string name) =>
        $"A rollout of '{name}' is running. Run 'qs rollout wait {name}' or 'qs rollout abort {name}' first.";

    private static bool AreValid(IReadOnlyList<PushedKey?>? keys) => keys is { Count: > 0 and <= RolloutOrder.MaxPushedKeys }
        && keys.All(key => key is { Key.Length: > 0 and <= Limits.MaxKeyBytes } && !ValueKeys.Include(key.Key))
        && keys.DistinctBy(key => Key.From(key!.Key)).Count() == keys.Count;
}
