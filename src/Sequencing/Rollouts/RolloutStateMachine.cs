using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>
/// Decides for one keyspace in one term of a leader. Its driver writes the state that <see cref="Decide"/> returns, on the condition that
/// state and order are as it read them. If that state is not settled, it does the work of <see cref="RolloutPhases"/>, and writes the
/// state after it. Invariant: all of these are conditional on the first write, so the work of an earlier attempt or leader has no effect
/// after it. Invariant: apart from pushed keys, a ring only gets states that the copy of the writers has had.
/// </summary>
internal sealed class RolloutStateMachine(string name)
{
    /// <summary>A rollout starts or advances after this time, even if writers are never quiet, or a region is not known.</summary>
    private const long MaxDelayMilliseconds = 60_000;

    /// <summary>How long the restart of a part of a change waits for the outcome of an instance's start.</summary>
    private const long OpenStartMilliseconds = 120_000;

    /// <summary>Between two writes that only say what the bake waits for.</summary>
    private const long NoteMilliseconds = 2_000;

    /// <summary>The least time between two writes that only have newer counts of requests. Every node gets each write.</summary>
    private const long CountsMilliseconds = 10_000;

    /// <summary>Of the baselines that outlast a rollout.</summary>
    private const int MaxKeptBytes = 256 * 1024;

    private const int MaxAcceptedExceptions = 50;

    private const string Restored = "the hub was restored from a backup";

    private readonly RingCensus _census = new(name);
    private readonly RolloutHold _hold = new(name);
    private (long Sequence, long First, long Last)? _writes;
    private RunningChange? _change;
    private RolloutGate? _gate;
    private long? _correctedAt;
    private long? _readyAt;
    private long _notedAt;
    private long _countsNotedAt;

    /// <summary>The state to write, or null. If its <see cref="RolloutState.Order"/> is that of the facts, the order is deleted with it.</summary>
    public RolloutState? Decide(RolloutFacts facts)
    {
        _census.Observe(facts);
        return Choose(facts) is { } state ? state with { History = facts.History } : null;
    }

    /// <summary>True if the change that is being copied must not reach its ring any more.</summary>
    public bool IsWithdrawn(RolloutFacts facts) =>
        facts.State is { Phase: RolloutPhase.Copying, Ring: > 1, Push: null } && ChangeOf(facts).IsCorrected(facts, isExact: true);

    private RolloutState? Choose(RolloutFacts facts)
    {
        var state = facts.State;
        if (state.Phase != RolloutPhase.Off && (state.History is null ? facts.IsJustRestored : state.History != facts.History))
        {
            return Restore(facts);
        }

        if (state.Push is not null)
        {
            return state;
        }

        if ((state.Phase, facts.Order?.Kind) is (RolloutPhase.Baking, null or OrderKind.Off or OrderKind.Set)
            && ChangeOf(facts).IsEmpty(facts.Copies))
        {
            // Nothing is left to bake, and all rings have what was written.
            var isOverwritten = ChangeOf(facts).WasOverwritten(facts);
            return RolloutHold.Release(TakeBack(facts, null), facts.Now, isRepeated: false) with
            {
                Finished = state.Source, FinishedDoubts = null, WasDropped = isOverwritten,
                Discarded = isOverwritten ? new(state.Finished + 1, state.Source + 1) : state.Discarded,
            };
        }

        if (state.Phase == RolloutPhase.Baking)
        {
            ChangeOf(facts).RememberValues(facts);
        }

        var isDecided = state.Phase == RolloutPhase.Baking && facts.Order is { Kind: OrderKind.Next } or { Overrides: not null };
        if (isDecided && ChangeOf(facts).IsCorrected(facts, isExact: true))
        {
            return Restart(facts) with { Order = facts.OrderRevision, Refusal = RolloutOrders.Corrected };
        }

        if (facts.OrderRevision != 0)
        {
            var taken = state with { Order = facts.OrderRevision, Refusal = RolloutOrders.RefusalOf(name, facts) };
            return taken.Refusal is null ? Obey(facts with { State = taken }) : taken;
        }

        if (state is { IsSettled: true, Plan.IsStrict: null } && facts.FeatureLevel >= FeatureLevels.StrictPlans)
        {
            return state with { Plan = state.Plan with { IsStrict = true } };
        }

        return state.Phase switch
        {
            RolloutPhase.Off => null,
            RolloutPhase.Idle => state.Plan!.IsFrozen != true && AreWritesDue(facts) && KnowsNextRing(facts) ? Advance(facts) : null,
            RolloutPhase.Baking => Bake(facts),
            RolloutPhase.Held => _hold.Review(facts),
            RolloutPhase.Copying when IsWithdrawn(facts) => Restart(facts),
            RolloutPhase.Preparing when state.IsGrowing && facts.SpareBytes < 0 => RolloutPhases.GiveUp(
                state, "The disk of the hub became full, so the new copies were deleted again. Use fewer rings, or larger disks."),

            // Nobody knows how far an earlier attempt came, so the work is done again.
            RolloutPhase.Copying or RolloutPhase.Finishing =>
                state with { Waiting = facts.SpareBytes < 0 ? "free space on the disk of the hub" : null },
            _ => state,
        };
    }

    /// <summary>The operator may have restored the hub to undo exactly what was about to happen, so nothing goes on by itself.</summary>
    private RolloutState Restore(RolloutFacts facts)
    {
        var state = facts.State with { Push = null, Baselines = [], Operations = null, Doubts = null, Cause = null, AcceptedDigest = null };
        if (facts.OrderRevision != 0 && facts.Order?.History != facts.History)
        {
            state = state with { Order = facts.OrderRevision, Refusal = RolloutOrders.Outdated };
        }

        var isPending = facts.NextSequence != state.NextSequence || facts.State.Push is not null;
        return state.Phase switch
        {
            RolloutPhase.Preparing when state.FormerRings == 0 => RolloutPhases.GiveUp(state, RolloutOrders.Outdated),
            RolloutPhase.Preparing =>
                (state.IsGrowing ? RolloutPhases.GiveUp(state, RolloutOrders.Outdated) : state) with { Reason = Restored, Rejected = null },
            RolloutPhase.Removing => state,
            RolloutPhase.Idle when facts.State.Push is null
                && (!isPending || facts.Copies.Compare(RolloutNames.Next(name), name, 1).Count == 0) => state,
            RolloutPhase.Held when facts.State.Push is null && !state.IsHeldByGate => state,
            _ => state with { Phase = RolloutPhase.Aborting, Reason = Restored, Rejected = null, Waiting = null },
        };
    }

    private RolloutState Obey(RolloutFacts facts)
    {
        var (state, order) = (facts.State, facts.Order!);
        return order.Kind switch
        {
            OrderKind.Set => Set(facts, RolloutOrders.PlanOf(facts)),
            OrderKind.Off or OrderKind.Abort when state.IsGrowing => RolloutPhases.GiveUp(state, null),
            OrderKind.Off when state.IsSettled => state with { Phase = RolloutPhase.Closing },
            OrderKind.Abort when state.Phase == RolloutPhase.Idle =>
                Abort(facts, "it was aborted before any ring had the latest writes"),
            OrderKind.Abort when state.Phase != RolloutPhase.Held || state.IsHeldByGate => Abort(facts, "it was aborted by an operator"),
            OrderKind.Next when state.Phase == RolloutPhase.Baking => LetPass(facts),
            OrderKind.Resume when state.Phase == RolloutPhase.Baking && order.Overrides == OverrideKind.Collapse => AcceptCollapse(facts),
            OrderKind.Next or OrderKind.Resume when state.Phase == RolloutPhase.Held =>
                RolloutHold.Release(state, facts.Now, isRepeated: false) with
                {
                    Phase = RolloutPhase.Idle, InParts = order.InParts, Restarts = null,
                    AcceptedDigest = order.Overrides == OverrideKind.Collapse ? RolloutOrders.PendingDigestOf(name, facts.Copies) : null,
                    AcceptedExceptions = AcceptExceptions(state),
                },
            OrderKind.Discard or OrderKind.DiscardListed => TakeBack(facts, state.Reason) with { Phase = RolloutPhase.Discarding },
            OrderKind.Push => state with
            {
                Push = new(order.Keys!, facts.Revision), IntervenedAt = facts.Now,
                Replaced = ChangeDigests.Forget(facts, ChangeDigests.Of(facts.Copies, name, order.Keys!.Select(one => Key.From(one.Key)))),
            },
            _ => state,
        };
    }

    /// <summary>Whatever the person has set aside stays in the result as a doubt.</summary>
    private RolloutState LetPass(RolloutFacts facts)
    {
        var state = facts.State;
        if (facts.Order!.Overrides == OverrideKind.Doubts && state.OpenDoubt?.Kind == DoubtKind.Collapsed)
        {
            // The same change may turn away the callers of other operations in the next ring.
            return Advance(facts with { State = state with { AcceptedDigest = ChangeOf(facts).DigestOf(facts.Copies) } });
        }

        if (state.AwaitsApproval || state.AwaitsDecision)
        {
            return Advance(facts);
        }

        var failing = (GateOf(facts).DescribeOperations() ?? state.Operations ?? []).Where(one => one.Verdict > OperationVerdict.Usual)
            .Select(one => new RolloutDoubt(one.Ring, DoubtKind.Failing, one.Describe())
            {
                Application = one.Application, Operation = one.Operation, HasPassed = true,
            })
            .Where(one => !state.HasPassedWith(one) && !GateOf(facts).OpenDoubts.Any(open => open.IsAbout(one.Application, one.Operation)));
        return Advance(facts with
        {
            State = state with { Doubts = [.. state.Doubts ?? [], .. failing, RolloutDoubt.Skipped(state.Ring, state.Waiting)] },
        });
    }

    /// <summary>The bake begins again, because its gate has the strictness from before.</summary>
    private RolloutState AcceptCollapse(RolloutFacts facts)
    {
        var exceptions = AcceptExceptions(facts.State);
        _gate = MayTurnAway(facts) && exceptions?.Count == facts.State.AcceptedExceptions?.Count ? _gate : null;
        return facts.State with { AcceptedDigest = ChangeOf(facts).DigestOf(facts.Copies), AcceptedExceptions = exceptions };
    }

    /// <summary>Only those that the state shows, because the person has not seen any other. They count only with the accepted digest.</summary>
    private static List<string>? AcceptExceptions(RolloutState state) =>
        (state.AcceptedExceptions ?? []).Union(state.Operations?.Where(one => one.IsException).Select(one => one.Operation) ?? [])
            .TakeLast(MaxAcceptedExceptions).ToList() is [_, ..] all ? all : null;

    /// <summary>True if the running change is not stopped for the callers that it turns away.</summary>
    private bool MayTurnAway(RolloutFacts facts) =>
        ChangeOf(facts).GoesBack || (facts.State.AcceptedDigest is { } accepted && accepted == ChangeOf(facts).DigestOf(facts.Copies));

    private RolloutState Abort(RolloutFacts facts, string reason) =>
        TakeBack(facts, reason) with { Cause = new(facts.State.Cause?.Ring ?? facts.State.Ring) { AbortOrder = facts.OrderRevision } };

    private RolloutState Set(RolloutFacts facts, RolloutPlan plan)
    {
        var state = facts.State with { CopiesInherit = true };

        // A pipeline may repeat the same plan with each run, which must not begin the bake again.
        _gate = (state with { Plan = plan }).ToBytes().AsSpan().SequenceEqual(state.ToBytes()) ? _gate : null;
        return state.Plan?.Rings.SequenceEqual(plan.Rings) == true ? state with { Plan = plan } : state with
        {
            Phase = RolloutPhase.Preparing, Plan = plan, FormerPlan = state.Plan, FormerRings = state.Plan?.Rings.Count ?? 0,
            StagedAt = state.Plan is null ? facts.Now : state.StagedAt, Baselines = [], FailedStarts = [],
        };
    }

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
        _writes = writes;
        return facts.Now - writes.Last >= facts.State.Plan!.Quiet.TotalMilliseconds || facts.Now - writes.First >= MaxDelayMilliseconds;
    }

    private bool KnowsNextRing(RolloutFacts facts)
    {
        _readyAt ??= facts.Now;
        return _census.Knows(facts, facts.State.Ring + 1)
            || facts.Now - _readyAt >= Math.Min(facts.State.Plan!.Bake.TotalMilliseconds, MaxDelayMilliseconds);
    }

    private RolloutState? Bake(RolloutFacts facts)
    {
        var (state, change) = (facts.State, ChangeOf(facts));
        var (outcome, reason) = GateOf(facts).Judge(facts.Evidence, facts.Now);
        if (outcome is RolloutGate.Outcome.Abort or RolloutGate.Outcome.Collapse)
        {
            var rejected = change.Reject(facts.Copies, _gate!.Keep(ofAll: false));
            return TakeBack(facts, reason) with
            {
                Rejected = rejected with { HasCollapsed = outcome == RolloutGate.Outcome.Collapse },
                Cause = new(state.Ring) { Readers = _gate.FailedReaders },
            };
        }

        if (change.IsCorrected(facts, isExact: outcome == RolloutGate.Outcome.Advance))
        {
            // Not at once: the write may be the first of several, or be pushed. And the next attempt may see no start of its own.
            _correctedAt ??= facts.Now;
            var delay = !change.IsAllRewritten && _gate!.HasOpenStart ? OpenStartMilliseconds : state.Plan!.Quiet.TotalMilliseconds;
            return facts.Now - _correctedAt >= delay ? Restart(facts) : null;
        }

        _correctedAt = null;
        var doubts = RolloutDoubts.Gather(state, _gate!.OpenDoubts);
        reason ??= outcome == RolloutGate.Outcome.Advance ? AwaitedDecision(facts, doubts) : null;
        _gate.AwaitedDoubts = reason == RolloutPlan.Decision ? doubts! : _gate.AwaitedDoubts;
        if (outcome == RolloutGate.Outcome.Advance && reason is null && KnowsNextRing(facts))
        {
            return Advance(facts);
        }

        if (facts.Now - _notedAt < NoteMilliseconds)
        {
            return null;
        }

        (_notedAt, var untested, var starts) = (facts.Now, _census.Untested(facts, change.HasKeyWith), _gate.FailedStarts);
        var operations = _gate.DescribeOperations();
        if (reason == state.Waiting && untested.SequenceEqual(state.Untested) && starts.SequenceEqual(state.FailedStarts)
            && RolloutDoubts.AreAlike(doubts, state.Doubts) && !AreCountsDue(facts, operations))
        {
            return null;
        }

        _countsNotedAt = facts.Now;
        return state with { Waiting = reason, Untested = untested, FailedStarts = starts, Operations = operations, Doubts = doubts };
    }

    /// <summary>A new verdict is written at once. Mere counts are written less often the longer the ring has baked.</summary>
    private bool AreCountsDue(RolloutFacts facts, List<OperationEvidence>? operations)
    {
        var shown = facts.State.Operations is [var first, ..] ? first : null;
        var period = Math.Max(CountsMilliseconds, (facts.Now - facts.State.Steps[^1].Began) / 20);
        return operations?[0].Verdict != shown?.Verdict || (operations is not null && facts.Now - _countsNotedAt >= period);
    }

    /// <summary>What a ring that has passed its bake needs from an operator, or null.</summary>
    private string? AwaitedDecision(RolloutFacts facts, List<RolloutDoubt>? doubts)
    {
        bool IsOfFailures(RolloutDoubt doubt) => _gate!.DescribeOperations()?
            .Exists(one => !one.IsException && doubt.IsAbout(one.Application, one.Operation) && one.WithChange.FailureRate() > 0.5) == true;
        bool NeedsDecision(RolloutDoubt doubt) => doubt is { IsHarm: true, HasPassed: false } && (!MayTurnAway(facts) || IsOfFailures(doubt));

        return facts.State.Plan! switch
        {
            { IsFrozen: true } => "the end of the freeze",
            _ when _gate!.HasNewException => RolloutPlan.Decision,
            { IsStrict: true } when doubts?.Exists(NeedsDecision) == true => RolloutPlan.Decision,
            var plan => plan.ApprovedRing == facts.State.Ring ? RolloutPlan.Approval : null,
        };
    }

    private RolloutState Advance(RolloutFacts facts)
    {
        var (state, ring) = (facts.State, facts.State.Ring + 1);
        (_writes, _readyAt, _correctedAt) = (null, null, null);
        var withoutRequests = ring == 1 ? null : state.RingsWithoutRequests;
        if (ring > 1 && !GateOf(facts).HasRequests && state.Operations?.Any(one => one.Ring == state.Ring && !one.IsException) != true)
        {
            withoutRequests = [.. withoutRequests ?? [], state.Ring];
        }

        var doubts = ring == 1 ? null : PassDoubts(facts, hasRequests: withoutRequests?.Contains(state.Ring) != true);
        var isRepair = ring == 1 ? ChangeDigests.FollowsIntervention(facts) : state.IsRepair || GateOf(facts).IsRepair;
        state = state with { Operations = null, RingsWithoutRequests = withoutRequests, Doubts = doubts, IsRepair = isRepair };
        if (ring > state.Plan!.Rings.Count)
        {
            _census.ForgetPaces();
            var change = ChangeOf(facts);
            return state with
            {
                Phase = RolloutPhase.Finishing, Waiting = null, Restarts = Rewrites.Keep(state, change.Rewritten),
                Operations = GateOf(facts).DescribeOperations(), AcceptedDigest = null,
                Replaced = change.Remember(facts with { State = state }),
                IntervenedAt = Math.Max(state.IntervenedAt, change.GoesBack ? state.Steps[^1].Began : 0),
            };
        }

        // Before the first ring has it, the change is not known.
        var kept = ring == 1 && facts.Now > state.KeptUntil ? [] : state.Baselines;
        var baselines = _census.BaselinesOf(facts, ring, ring == 1 ? static _ => true : ChangeOf(facts).HasKeyWith).ToList();
        ApplicationBaseline Update(ApplicationBaseline one) =>
            baselines.Find(now => IdOf(now) == IdOf(one)) is { } now ? one.WithPresent(now) : one;

        return state with
        {
            Phase = RolloutPhase.Copying, Steps = [.. state.Steps, new(facts.Now, 0)], Waiting = null, Untested = [],
            Baselines = Merge(kept.Select(Update), baselines),
            AcceptedExceptions = state.AcceptedDigest is null ? null : state.AcceptedExceptions,
            FailedStarts = [.. state.FailedStarts.Where(one => one.Ring >= ring)],
        };
    }

    /// <summary>The doubts of the rollout after the ring that bakes has passed, by itself or by an order.</summary>
    private List<RolloutDoubt>? PassDoubts(RolloutFacts facts, bool hasRequests)
    {
        var gate = GateOf(facts);
        var unused = UnusedChange.Find(name, facts, ChangeOf(facts), hasRequests, gate.HasOnlyClientErrors);
        return RolloutDoubts.Gather(facts.State, gate.OpenDoubts.Concat(unused).Concat(gate.UntestedJobs))
            ?.ConvertAll(one => one with { HasPassed = true });
    }

    /// <summary>Takes the change back without a hold. What writers want now then starts in the first ring.</summary>
    private RolloutState Restart(RolloutFacts facts)
    {
        var change = ChangeOf(facts);
        var state = RolloutHold.Corrected(
            TakeBack(facts, null, !change.IsAllRewritten), change.Rewritten, change.IsUndone, change.IsAllRewritten);

        // Writers that are never quiet have delayed it once already.
        _writes = (facts.NextSequence, facts.Now - MaxDelayMilliseconds + (long)state.Plan!.Quiet.TotalMilliseconds, facts.Now);
        return RolloutHold.Release(state, facts.Now, !change.IsAllRewritten) with { InParts = state.InParts && !change.IsUndone };
    }

    /// <param name="isRepeated">True if a part of the change starts again before it is known whom it has killed.</param>
    private RolloutState TakeBack(RolloutFacts facts, string? reason, bool isRepeated = false)
    {
        var (state, bytes) = (facts.State, 0);
        (_writes, _readyAt, _correctedAt) = (null, null, null);
        _census.KeepPaces(facts);
        var gate = state.Ring > 0 && _gate?.Step == state.Steps[^1] ? _gate : null;
        var earlier = state.Baselines.Where(one => one.IsKept).Select(one => one with { Paces = null, Exceptions = null });
        var kept = Merge(gate?.Keep(isRepeated) ?? [], earlier);
        return state with
        {
            Phase = RolloutPhase.Aborting, Reason = reason, Rejected = null, Waiting = null, AcceptedDigest = null,
            Replaced = state is { Steps: [{ Revision: > 0 }, ..], Replaced: not null }
                ? ChangeDigests.Forget(facts, ChangeOf(facts).DigestOf(facts.Copies))
                : state.Replaced,
            TakenBack = reason is null ? state.TakenBack : OldProblems.AddTakenBack(state, facts.Now),
            Baselines = [.. kept.TakeWhile(one => (bytes += one.SizeBytes()) <= MaxKeptBytes)],
            FailedStarts = gate?.FailedStarts ?? state.FailedStarts,
            Operations = gate?.DescribeOperations() ?? state.Operations, RingsWithoutRequests = null, Doubts = null,
        };
    }

    private static List<ApplicationBaseline> Merge(IEnumerable<ApplicationBaseline> preferred, IEnumerable<ApplicationBaseline> others) =>
        [.. preferred.UnionBy(others, IdOf)];

    private static (int, string, string) IdOf(ApplicationBaseline one) => (one.Ring, one.Name, string.Join('\n', one.Prefixes));

    private RunningChange ChangeOf(RolloutFacts facts) => _change?.First == facts.State.Steps[0] ? _change! : _change = new(name, facts);

    private RolloutGate GateOf(RolloutFacts facts)
    {
        if (_gate?.Step != facts.State.Steps[^1])
        {
            var state = MayTurnAway(facts)
                ? facts.State with { Plan = facts.State.Plan! with { IsStrict = false } }
                : facts.State with { AcceptedExceptions = null };
            (_gate, _notedAt) = (new(name, state, ChangeOf(facts).HasKeyWith) { GoesBack = ChangeOf(facts).GoesBack }, facts.Now);
        }

        return _gate!;
    }
}
