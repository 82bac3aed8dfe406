using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>
/// Decides for one keyspace in one term of a leader. Its driver writes the state that <see cref="Decide"/> returns, on the condition that
/// state and order are as it read them. If that state is not settled, it does <see cref="WorkOf"/>, and writes <see cref="After"/>.
/// Invariant: all of these are conditional on the first write, so the work of an earlier attempt or leader has no effect after it.
/// </summary>
internal sealed class RolloutStateMachine(string name)
{
    /// <summary>A rollout starts after this time, also if the writers are never quiet.</summary>
    private const long MaxDelayMilliseconds = 60_000;

    /// <summary>Between two writes that only say what the bake waits for.</summary>
    private const long NoteMilliseconds = 2_000;

    /// <summary>No log has this length, so a rollout starts.</summary>
    private const long Unseen = -1;

    private (long Sequence, long First, long Last)? _writes;
    private RolloutGate? _gate;
    private long _notedAt;

    /// <summary>The state to write, or null. If its <see cref="RolloutState.Order"/> is that of the facts, the order is deleted with it.</summary>
    public RolloutState? Decide(RolloutFacts facts)
    {
        var state = facts.State;
        if (state is { Phase: RolloutPhase.Copying or RolloutPhase.Baking } && state.History != facts.History)
        {
            return Abort(state, "the hub was restored from a backup");
        }

        if (facts.OrderRevision != 0 && (state.IsSettled || (state.Phase, facts.Order?.Kind) is (RolloutPhase.Copying, OrderKind.Abort)))
        {
            var taken = state with { Order = facts.OrderRevision, Refusal = RolloutOrders.RefusalOf(name, facts) };
            return taken.Refusal is null ? Obey(taken, facts.Order!, facts) : taken;
        }

        if (!state.IsSettled)
        {
            // Nobody knows how far an earlier attempt came.
            return state;
        }

        return state.Phase switch
        {
            RolloutPhase.Idle when AreWritesDue(facts) => Advance(state with { History = facts.History }, facts.Now),
            RolloutPhase.Baking => Bake(facts),
            _ => null,
        };
    }

    private static RolloutState Obey(RolloutState state, RolloutOrder order, RolloutFacts facts) => order.Kind switch
    {
        OrderKind.Set => state with { Phase = RolloutPhase.Preparing, Plan = order.Plan, FormerRings = state.Plan?.Rings.Count ?? 0 },
        OrderKind.Off => state with { Phase = RolloutPhase.Closing },
        OrderKind.Abort when state.Phase == RolloutPhase.Idle => Abort(state, "it was aborted before any ring had the latest writes"),
        OrderKind.Abort when state.Phase != RolloutPhase.Held => Abort(state, "it was aborted by an operator"),
        OrderKind.Next when state.Phase == RolloutPhase.Baking => Advance(state, facts.Now),
        OrderKind.Next or OrderKind.Resume when state.Phase == RolloutPhase.Held =>
            state with { Phase = RolloutPhase.Idle, Reason = null, NextSequence = Unseen, InParts = order.InParts },
        OrderKind.Discard => state with { Phase = RolloutPhase.Discarding, Waiting = null },
        OrderKind.Push => state with { Push = new(order.Keys!, facts.Revision) },
        _ => state,
    };

    private bool AreWritesDue(RolloutFacts facts)
    {
        if (facts.NextSequence == facts.State.NextSequence)
        {
            _writes = null;
            return false;
        }

        var writes = _writes is { } known && known.Sequence == facts.NextSequence
            ? known
            : (Sequence: facts.NextSequence, First: _writes?.First ?? facts.Now, Last: facts.Now);
        var isDue = facts.Now - writes.Last >= facts.State.Plan!.Quiet.TotalMilliseconds || facts.Now - writes.First >= MaxDelayMilliseconds;
        _writes = isDue ? null : writes;
        return isDue;
    }

    private RolloutState? Bake(RolloutFacts facts)
    {
        var state = facts.State;
        if (_gate?.Step != state.Steps[^1])
        {
            (_gate, _notedAt) = (new(name, state.Plan!, state.Steps), facts.Now);
        }

        var (outcome, reason) = _gate!.Judge(facts.Evidence, facts.Now);
        switch (outcome)
        {
            case RolloutGate.Outcome.Advance:
                return Advance(state, facts.Now);
            case RolloutGate.Outcome.Abort:
                return Abort(state, reason!);
            case var _ when reason != state.Waiting && facts.Now - _notedAt >= NoteMilliseconds:
                _notedAt = facts.Now;
                return state with { Waiting = reason };
            default:
                return null;
        }
    }

    private static RolloutState Advance(RolloutState state, long now) => state.Ring < state.Plan!.Rings.Count
        ? state with { Phase = RolloutPhase.Copying, Steps = [.. state.Steps, new(now, 0)], Waiting = null }
        : state with { Phase = RolloutPhase.Finishing, Waiting = null };

    private static RolloutState Abort(RolloutState state, string reason) =>
        state with { Phase = RolloutPhase.Aborting, Reason = reason, Waiting = null };

    /// <summary>To be done in this order, up to the first problem.</summary>
    public IReadOnlyList<RolloutWork> WorkOf(RolloutState state)
    {
        var next = RolloutNames.Next(name);
        List<string> Rings(int count) => [.. Enumerable.Range(1, count).Select(ring => RolloutNames.Ring(name, ring))];
        var rings = Rings(state.Plan?.Rings.Count ?? 0);
        if (state.Push is { } push)
        {
            // The stable copy first: from there no writer can change what the rings get.
            return [new RolloutWork.Push(next, name, push), .. rings.Select(ring => new RolloutWork.Copy(name, ring, push.Keys))];
        }

        IEnumerable<RolloutWork> Reset(IEnumerable<string> copies) => copies.Select(copy => new RolloutWork.Copy(name, copy));
        IEnumerable<RolloutWork> Add(List<string> copies) => copies.Select(copy => new RolloutWork.Create(copy, name)).Concat(Reset(copies));
        IEnumerable<RolloutWork> Remove(IEnumerable<string> copies) => copies.Select(copy => new RolloutWork.Delete(copy));
        return state.Phase switch
        {
            RolloutPhase.Preparing when state.FormerRings == 0 => [new RolloutWork.RequireNoExpiry(name), .. Add([next, .. rings])],
            RolloutPhase.Preparing => [.. Add([.. rings.Skip(state.FormerRings)]), .. Remove(Rings(state.FormerRings).Skip(rings.Count))],
            RolloutPhase.Copying when state.Ring == 1 => [new RolloutWork.Start(next, rings[0], name, state.InParts)],
            RolloutPhase.Copying => [new RolloutWork.Copy(rings[state.Ring - 2], rings[state.Ring - 1])],
            RolloutPhase.Finishing => [new RolloutWork.Copy(rings[^1], name)],
            RolloutPhase.Aborting => [.. Reset(rings)],
            RolloutPhase.Discarding => [.. Reset([.. rings, next])],
            RolloutPhase.Closing =>
                [new RolloutWork.RequireEqual(next, name), new RolloutWork.RequireNoExpiry(next), new RolloutWork.KeepRenewals(next, name)],
            RolloutPhase.Removing => [.. Remove([.. rings, next])],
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
            Phase = state.Reason is null ? RolloutPhase.Idle : RolloutPhase.Held, Steps = [], History = null, InParts = false, FormerRings = 0,
        };

        var off = RolloutState.None with { Order = state.Order, Refusal = result.Problem };
        return (state.Phase, result.Problem) switch
        {
            (RolloutPhase.Preparing, not null) or (RolloutPhase.Removing, _) => off,
            (RolloutPhase.Preparing, _) when state.FormerRings == 0 => resting with { NextSequence = facts.NextSequence },

            // Writers were stopped, but a key may have expired since the copy.
            (RolloutPhase.Discarding, _) => resting with
            {
                Phase = RolloutPhase.Idle, Reason = null, NextSequence = Unseen, Discarded = new(state.Finished + 1, facts.Revision + 1),
            },
            (RolloutPhase.Copying, { } problem) => Abort(state, problem),
            (RolloutPhase.Copying, _) when result.IsUnchanged => WithSource(resting, result) with { Finished = result.Source.Revision },
            (RolloutPhase.Copying, _) => (state.Ring == 1 ? WithSource(state, result) : state) with
            {
                Phase = RolloutPhase.Baking, Steps = [.. state.Steps.SkipLast(1), state.Steps[^1] with { Revision = facts.Revision }],
            },
            (RolloutPhase.Finishing, _) => resting with { Finished = state.Source },
            (RolloutPhase.Closing, null) => state with { Phase = RolloutPhase.Removing },
            (RolloutPhase.Closing, var problem) => resting with { Refusal = problem },
            _ => resting,
        };
    }

    private static RolloutState WithSource(RolloutState state, WorkResult result) =>
        state with { Source = result.Source.Revision, NextSequence = result.Source.Sequence };
}
