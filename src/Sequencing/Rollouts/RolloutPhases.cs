using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>The work of each phase, and the state that follows it.</summary>
internal static class RolloutPhases
{
    /// <summary>Takes back a <c>set</c> whose copies are being filled.</summary>
    /// <param name="refusal">For the sender of the last order.</param>
    public static RolloutState GiveUp(RolloutState state, string? refusal) => state.FormerRings == 0
        ? state with { Phase = RolloutPhase.Removing, Refusal = refusal }
        : state with
        {
            Plan = state.FormerPlan ?? state.Plan! with { Rings = [.. state.Plan.Rings.Take(state.FormerRings)] }, FormerPlan = null,
            FormerRings = state.Plan!.Rings.Count, Refusal = refusal,
        };

    /// <summary>To be done in this order, up to the first problem.</summary>
    public static IReadOnlyList<RolloutWork> WorkOf(string name, RolloutState state)
    {
        var next = RolloutNames.Next(name);
        List<string> Rings(int count) => [.. Enumerable.Range(1, count).Select(ring => RolloutNames.Ring(name, ring))];
        var rings = Rings(state.Plan?.Rings.Count ?? 0);
        if (state.Push is { } push)
        {
            // The stable copy first: from there no writer can change what the rings get.
            var copies = rings.Take(state.ServedRings).Select(ring => new RolloutWork.Copy(name, ring, push.Keys));
            return [new RolloutWork.Push(next, name, push), .. copies];
        }

        IEnumerable<RolloutWork> Reset(IEnumerable<string> copies) => copies.Select(copy => new RolloutWork.Copy(name, copy));
        IEnumerable<RolloutWork> Add(List<string> copies) =>
            copies.Select(copy => new RolloutWork.Create(copy, name)).Concat(Reset(copies));
        IEnumerable<RolloutWork> Remove(IEnumerable<string> copies) => copies.Select(copy => new RolloutWork.Delete(copy));
        return state.Phase switch
        {
            RolloutPhase.Preparing when state.FormerRings == 0 => [.. Add([next, .. rings]), new RolloutWork.MoveInventories(name, next)],
            RolloutPhase.Preparing =>
            [
                .. Add([.. rings.Skip(state.FormerRings)]), .. Remove(Rings(state.FormerRings).Skip(rings.Count)),

                // A restore holds the keyspace, and may have cut a push in two.
                .. Reset(rings.Take(state.Reason is null ? 0 : state.FormerRings)),
            ],
            RolloutPhase.Copying when state.Ring == 1 => [new RolloutWork.Start(next, rings[0], name, state.InParts, rings[1..])],
            RolloutPhase.Copying => [new RolloutWork.Copy(rings[state.Ring - 2], rings[state.Ring - 1])],
            RolloutPhase.Finishing => [new RolloutWork.Copy(rings[^1], name)],
            RolloutPhase.Aborting => [.. Reset(rings)],
            RolloutPhase.Discarding => [.. Reset([.. rings, next])],
            RolloutPhase.Closing => [new RolloutWork.RequireEqual(next, name), new RolloutWork.KeepRenewals(next, name)],
            RolloutPhase.Removing => [new RolloutWork.MoveInventories(next, name), .. Remove([.. rings, next])],
            _ => [],
        };
    }

    /// <param name="facts">From after the work.</param>
    /// <param name="result">That of the last piece that was done.</param>
    public static RolloutState After(RolloutFacts facts, WorkResult result)
    {
        var state = facts.State;
        if (state.Push is not null)
        {
            return state with { Push = null, Refusal = result.Problem };
        }

        var resting = state with
        {
            Phase = state.Reason is null ? RolloutPhase.Idle : RolloutPhase.Held, Steps = [], InParts = false, FormerRings = 0,
            FormerPlan = null, Waiting = null, Untested = [], Doubts = null, Baselines = [.. state.Baselines.Where(one => one.IsKept)],
        };

        var off = RolloutState.None with { Order = state.Order, Refusal = state.Refusal };
        return (state.Phase, result.Problem) switch
        {
            (RolloutPhase.Removing, _) => off,
            (RolloutPhase.Preparing, _) when state.FormerRings == 0 => resting with { NextSequence = facts.NextSequence },

            // Writers were stopped, but a key may have expired since the copy.
            (RolloutPhase.Discarding, _) => RolloutHold.Release(resting, facts.Now, isRepeated: false) with
            {
                Phase = RolloutPhase.Idle, Restarts = null, Discarded = new(state.Finished + 1, facts.Revision + 1),
            },
            (RolloutPhase.Copying, { } problem) =>
                state with { Phase = RolloutPhase.Aborting, Reason = problem, Rejected = new([], false) },
            (RolloutPhase.Copying, _) when result.IsUnchanged => WithSource(resting, result) with
            {
                // A write that changes nothing must not hide the doubts of the last change. A revert is a result of its own.
                Finished = result.Source.Revision, FailedStarts = [], AcceptedDigest = null,
                FinishedDoubts = state.Source > state.Finished ? null : state.FinishedDoubts,
                WasDropped = state.WasDropped || state.Source > state.Finished,
            },
            (RolloutPhase.Copying, _) => (state.Ring == 1 ? WithSource(state, result) : state) with
            {
                Phase = RolloutPhase.Baking, Steps = [.. state.Steps.SkipLast(1), state.Steps[^1] with { Revision = facts.Revision }],
                Waiting = null,
            },
            (RolloutPhase.Finishing, _) => resting with
            {
                Finished = state.Source, FinishedDoubts = state.Doubts, WasDropped = false, Baselines = [], FailedStarts = [],
            },
            (RolloutPhase.Aborting, _) when state.Reason is null => resting with { InParts = state.InParts },
            (RolloutPhase.Closing, null) => state with { Phase = RolloutPhase.Removing },
            (RolloutPhase.Closing, var problem) => resting with { Refusal = problem },
            _ => resting,
        };
    }

    private static RolloutState WithSource(RolloutState state, WorkResult result) =>
        state with { Source = result.Source.Revision, NextSequence = result.Source.Sequence };
}
