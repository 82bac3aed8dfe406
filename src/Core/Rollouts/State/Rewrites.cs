using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What writers have done to a key of a change since its rollout started.</summary>
internal enum RewriteKind
{
    None,

    /// <summary>It is as in the stable copy again.</summary>
    Reverted,

    /// <summary>The change created it, and it is deleted again.</summary>
    Removed,

    /// <summary>It has a third content.</summary>
    Replaced,
}

internal readonly record struct Rewrite(Key Key, RewriteKind Kind)
{
    public bool IsUndone => Kind is RewriteKind.Reverted or RewriteKind.Removed;

    /// <param name="stable">The <see cref="ContentHash"/> in the stable copy.</param>
    /// <param name="next">That in the copy of the writers.</param>
    /// <param name="isAsChanged">Whether the latter is still what the change made it.</param>
    public static Rewrite Of(Key key, ulong stable, ulong next, bool isAsChanged) => new(
        key,
        next == stable ? stable == ContentHash.Absent ? RewriteKind.Removed : RewriteKind.Reverted
        : isAsChanged ? RewriteKind.None : RewriteKind.Replaced);
}

/// <summary>
/// Tells a correction from the work of a generator, which would otherwise stop every rollout. The hub decides by it, and <c>qs</c>
/// predicts by it. The counts are <see cref="RolloutState.Restarts"/>.
/// </summary>
internal static class Rewrites
{
    private const int MaxRestarts = 2, MaxRevertsOfDirectory = 5, MaxAttempts = 10, MaxNewCounters = 20, MaxCounterLength = 200;

    private const string Attempts = "attempts";

    /// <summary>True if the rewrite stops a running rollout, or ends the gate's hold.</summary>
    public static bool IsCorrection(RolloutState state, Rewrite rewrite) => rewrite.Kind != RewriteKind.None && HasAttempts(state)
        && CountersOf(rewrite).All(counter => CountOf(state, counter.Name) < counter.Limit);

    /// <param name="rewrites">One for each key of <see cref="RolloutState.Rejected"/>.</param>
    public static bool EndHold(RolloutState state, IReadOnlyList<Rewrite> rewrites) =>
        rewrites.Any(rewrite => IsCorrection(state, rewrite))
        || (state.Rejected is { IsWhole: true }
            && rewrites.All(rewrite => rewrite.IsUndone || (rewrite.Kind == RewriteKind.Replaced && HasAttempts(state))));

    /// <summary>The counts after a restart.</summary>
    public static Dictionary<string, int> Count(RolloutState state, IEnumerable<Rewrite> rewrites)
    {
        var counts = new Dictionary<string, int>(state.Restarts ?? []);
        var most = counts.Count + MaxNewCounters;
        foreach (var name in NamesOf(rewrites).Prepend(Attempts).Where(name => counts.Count < most || counts.ContainsKey(name)))
        {
            counts[name] = counts.GetValueOrDefault(name) + 1;
        }

        return counts;
    }

    /// <summary>The counts after a rollout has passed: only those of generators that are still at work.</summary>
    public static Dictionary<string, int>? Keep(RolloutState state, IEnumerable<Rewrite> rewrites) =>
        state.Restarts?.IntersectBy(NamesOf(rewrites), count => count.Key).Take(MaxAttempts * MaxNewCounters).ToDictionary();

    private static bool HasAttempts(RolloutState state) => CountOf(state, Attempts) < MaxAttempts;

    private static int CountOf(RolloutState state, string counter) => state.Restarts?.GetValueOrDefault(counter) ?? 0;

    private static IEnumerable<string> NamesOf(IEnumerable<Rewrite> rewrites) =>
        rewrites.SelectMany(CountersOf).Select(counter => counter.Name).Distinct();

    /// <summary>By directory, because generators write ever new keys. By kind, so that a revert still works beside them.</summary>
    private static (string Name, int Limit)[] CountersOf(Rewrite rewrite)
    {
        var key = string.Concat(rewrite.Key.ToString().EnumerateRunes().Take(MaxCounterLength));
        var directory = key[..(key.LastIndexOf('/') + 1)];
        return rewrite.Kind switch
        {
            RewriteKind.Reverted => [($"reverted {directory}*", MaxRevertsOfDirectory), ($"reverted {key}", MaxRestarts)],
            RewriteKind.Removed => [($"removed {directory}*", MaxRestarts)],
            RewriteKind.Replaced => [($"replaced {directory}*", MaxRestarts)],
            _ => [],
        };
    }
}
