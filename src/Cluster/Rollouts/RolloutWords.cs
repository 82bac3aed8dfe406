using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>The state of a rollout for people.</summary>
internal static class RolloutWords
{
    /// <summary>One line, without a full stop.</summary>
    public static string Describe(RolloutState state) => state switch
    {
        { Push: not null } => "pushing keys to all rings",
        { Phase: RolloutPhase.Idle, Plan.IsFrozen: true } => "frozen, so no rollout starts",
        { Phase: RolloutPhase.Idle } when RolloutResult.OfLatest(state).Doubts.Count > 0 =>
            "no rollout is running; the latest change passed with doubts",
        { Phase: RolloutPhase.Idle } => "no rollout is running",
        { Phase: RolloutPhase.Preparing } => "filling the rings",
        { Phase: RolloutPhase.Copying or RolloutPhase.Finishing, Waiting: { } what } => $"the next copy of the change waits for {what}",
        { Phase: RolloutPhase.Copying } => $"copying the change to ring {state.Ring}",
        { Phase: RolloutPhase.Baking, Waiting: { } what } => $"ring {state.Ring} of {state.Plan!.Rings.Count} has the change, and waits for {what}",
        { IsInDoubt: true, Operations: [{ IsException: true } kind, ..] } =>
            $"ring {state.Ring} of {state.Plan!.Rings.Count} has the change, and bakes, but application {kind.Application} throws {kind.Operation}",
        { IsInDoubt: true } => $"ring {state.Ring} of {state.Plan!.Rings.Count} has the change, and bakes, but more requests fail than before",
        { Phase: RolloutPhase.Baking, Doubts: [{ IsHarm: true }, ..] } =>
            $"ring {state.Ring} of {state.Plan!.Rings.Count} has the change, and bakes, with doubts",
        { Phase: RolloutPhase.Baking } => $"ring {state.Ring} of {state.Plan!.Rings.Count} has the change, and bakes",
        { Phase: RolloutPhase.Finishing } => "all rings have passed; copying the change to the stable copy",
        { Phase: RolloutPhase.Aborting } => $"taking the change back, because {state.Reason ?? "its writers have corrected it"}",
        { Phase: RolloutPhase.Held } => $"held, because {state.Reason}",
        { Phase: RolloutPhase.Discarding } => "discarding the change",
        { Phase: RolloutPhase.Closing or RolloutPhase.Removing } => "removing the rings",
        _ => "not staged",
    };

    /// <summary>What a ring has, in a word or two.</summary>
    /// <param name="ring">From 1.</param>
    public static string Describe(RolloutState state, int ring) => state.Phase switch
    {
        RolloutPhase.Aborting or RolloutPhase.Discarding when ring <= state.Ring => "taking back",
        RolloutPhase.Copying when ring == state.Ring => "copying",
        RolloutPhase.Baking when ring == state.Ring => state.Waiting is null ? "baking" : "waiting",
        _ when ring <= state.Ring && state.Doubts?.Any(one => one.Ring == ring) == true => "passed with doubts",
        _ => ring <= state.Ring ? "passed" : "stable",
    };

    /// <summary>A sentence about the applications that no ring has tested with the change; null if there are none.</summary>
    public static string? DescribeUntested(RolloutState state) => state.Untested.Count == 0 ? null
        : $"These applications read a changed key, and run only in later rings: {string.Join(", ", state.Untested)}.";

    /// <summary>A whole sentence.</summary>
    public static string Describe(RolloutDoubt doubt) => $"{char.ToUpperInvariant(doubt.Text[0])}{doubt.Text[1..]}.";

    public static string Describe(OperationEvidence operation) => operation switch
    {
        { IsException: true, Verdict: OperationVerdict.Broken } => "keeps coming",
        { IsException: true } => operation.Verdict == OperationVerdict.Suspect ? "may be new" : "new",
        { Verdict: OperationVerdict.Broken } => "broken",
        { Verdict: OperationVerdict.Shared } => "worse everywhere",
        { Verdict: OperationVerdict.Rising } => "worse",
        { Doubt: DoubtKind.Collapsed } => "collapsed",
        { Doubt: DoubtKind.Failing } => "fails nearly always",
        { Verdict: OperationVerdict.Suspect } => "may be worse",
        _ => "as usual",
    };

    /// <summary>What a person can do for a ring that waits for a decision or an approval.</summary>
    public static string AdviceForDecision(string name, RolloutState state)
    {
        var command = state.AwaitsApproval ? RolloutDecisions.CommandToApprove(name, state) : RolloutDecisions.CommandToAccept(name, state);
        return $"If the change is right, run '{command}'. If it is not, run 'qs rollout abort {name}'.";
    }

    public static string AdviceFor(string name, RolloutState state) => state is { IsHeldByGate: true, Rejected.Keys.Count: > 0 }
        ? $"Revert or correct the change in '{RolloutNames.Next(name)}', which ends the hold. "
            + $"'qs rollout resume {name}' tries it again, and 'qs rollout discard {name}' drops it."
            + AdviceForCollapse(name, state)
        : AdviceFor(name);

    private static string AdviceForCollapse(string name, RolloutState state) => !state.Rejected!.HasCollapsed ? ""
        : $" If the change is meant to {(state.Operations is [{ IsException: true }, ..] ? "cause that exception" : "turn those callers away")}, "
            + $"run '{RolloutDecisions.CommandToAccept(name, state)}'.";

    /// <summary>What ends any hold.</summary>
    public static string AdviceFor(string name) =>
        $"Correct '{RolloutNames.Next(name)}' and run 'qs rollout resume {name}', or run 'qs rollout discard {name}'.";
}
