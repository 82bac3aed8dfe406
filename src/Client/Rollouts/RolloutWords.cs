using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>The state of a rollout for people.</summary>
internal static class RolloutWords
{
    /// <summary>One line, without a full stop.</summary>
    public static string Describe(RolloutState state) => state switch
    {
        { Push: not null } => "pushing keys to all rings",
        { Phase: RolloutPhase.Idle } => "no rollout is running",
        { Phase: RolloutPhase.Preparing } => "filling the rings",
        { Phase: RolloutPhase.Copying } => $"copying the change to ring {state.Ring}",
        { Phase: RolloutPhase.Baking, Waiting: { } what } => $"ring {state.Ring} of {state.Plan!.Rings.Count} has the change, and waits for {what}",
        { Phase: RolloutPhase.Baking } => $"ring {state.Ring} of {state.Plan!.Rings.Count} has the change, and bakes",
        { Phase: RolloutPhase.Finishing } => "all rings have passed; copying the change to the stable copy",
        { Phase: RolloutPhase.Aborting } => $"taking the change back, because {state.Reason}",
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
        _ => ring <= state.Ring ? "passed" : "stable",
    };

    /// <summary>What to do about a hold.</summary>
    public static string AdviceFor(string name) =>
        $"Correct '{RolloutNames.Next(name)}' and run 'qs rollout resume {name}', or run 'qs rollout discard {name}'.";
}
