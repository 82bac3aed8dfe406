using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>Ends the hold of one keyspace: the gate's when writers have corrected the change, and any by an order.</summary>
internal sealed class RolloutHold(string name)
{
    /// <summary>No log has this length, so a rollout starts.</summary>
    public const long Unseen = -1;

    /// <summary>After that, a problem is not taken for the effect of the change that was taken back.</summary>
    private const long KeepMilliseconds = 3_600_000;

    private const long CompareMilliseconds = 1_000;

    private (long Sequence, long Order, long Source) _compared = (Unseen, 0, 0);
    private long _comparedAt;

    /// <summary>The state without the hold, or null if it stays.</summary>
    public RolloutState? Review(RolloutFacts facts)
    {
        var (state, copies, next) = (facts.State, facts.Copies, RolloutNames.Next(name));
        var version = (facts.NextSequence, state.Order, state.Source);
        if (!state.IsHeldByGate || version == _compared || facts.Now - _comparedAt < CompareMilliseconds)
        {
            return null;
        }

        var isWhole = state.Rejected is { IsWhole: true };
        var rewrites = (state.Rejected?.Keys ?? [])
            .Select(one => one.Compare(copies.HashOf(name, Key.From(one.Key)), copies.HashOf(next, Key.From(one.Key)))).ToList();
        var isUndone = rewrites.TrueForAll(one => one.IsUndone) && (isWhole || copies.Compare(next, name, 1).Count == 0);
        if (!isUndone && !Rewrites.EndHold(state, rewrites))
        {
            (_compared, _comparedAt) = (version, facts.Now);
            return null;
        }

        var isRepeated = !isUndone && (!isWhole || rewrites.Exists(one => one.Kind == RewriteKind.None));
        var isDropped = !isRepeated && (state.Rejected is not { HasOthers: true } || copies.Compare(next, name, 1).Count == 0);
        return Release(Corrected(state, rewrites, isUndone, isDropped), facts.Now, isRepeated) with { Phase = RolloutPhase.Idle };
    }

    /// <summary>Notes that writers have undone the change, or have made it start once more.</summary>
    /// <param name="isDropped">True if nothing of it will arrive, so that a pipeline which waits for it fails.</param>
    public static RolloutState Corrected(RolloutState state, IEnumerable<Rewrite> rewrites, bool isUndone, bool isDropped) => state with
    {
        Discarded = isDropped ? new(state.Finished + 1, state.Source + 1) : state.Discarded,
        Restarts = isUndone ? null : Rewrites.Count(state, rewrites),
    };

    /// <summary>Lets the next rollout start when the phase is idle.</summary>
    /// <param name="isRepeated">True if it repeats a part of the last change without an operator having said so.</param>
    public static RolloutState Release(RolloutState state, long now, bool isRepeated) => state with
    {
        Reason = null, Cause = null, Rejected = null, NextSequence = Unseen, KeptUntil = now + KeepMilliseconds, Operations = null,
        Baselines = isRepeated ? state.Baselines : [.. state.Baselines.Select(one => one with { Running = [], Since = null })],
        FailedStarts = isRepeated ? state.FailedStarts : [],
    };
}
