using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>Says what will happen to a write to the writers' copy of a staged keyspace.</summary>
internal static class WriteOutlook
{
    /// <summary>More keys count as unknown ones.</summary>
    public const int MaxKeys = 1_000;

    /// <summary>Whole sentences, or null if the keyspace is not such a copy. To be called after the write.</summary>
    /// <param name="keys">Those that were written, or the first of them; empty if they are not known.</param>
    public static async Task<string?> DescribeAsync(
        IQuicksilverClient client, string keyspace, IReadOnlyList<Key> keys, CancellationToken cancellation)
    {
        var rollouts = new RolloutClient(client);
        if (RolloutNames.AsNext(keyspace) is null
            || await rollouts.FindAsync(keyspace, ReadOptions.Session, cancellation).ConfigureAwait(false) is not var (name, state))
        {
            return null;
        }

        var (course, advice) = await DescribeAsync(rollouts, name, state, keys, cancellation).ConfigureAwait(false);
        return advice is null ? course : $"{course} {advice}";
    }

    /// <summary>The same for a caller that knows the state. The advice names commands of <c>qs</c>.</summary>
    public static async Task<(string Course, string? Advice)> DescribeAsync(
        RolloutClient rollouts, string name, RolloutState state, IReadOnlyList<Key> keys, CancellationToken cancellation)
    {
        try
        {
            return await CompareAsync(rollouts, name, state, keys.Count > MaxKeys ? [] : keys, cancellation).ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.KeyspaceNotFound or QuicksilverErrorCode.AccessDenied)
        {
            // To write takes no right to read the copies.
            return ($"Readers of '{name}' get this with the next rollout. Now: {RolloutWords.Describe(state)}.", null);
        }
    }

    private static async Task<(string Course, string? Advice)> CompareAsync(
        RolloutClient rollouts, string name, RolloutState state, IReadOnlyList<Key> keys, CancellationToken cancellation)
    {
        string[] copies = [RolloutNames.Stable(name), RolloutNames.Ring(name, 1), RolloutNames.Next(name)];
        var hashes = await rollouts.HashAsync(copies, keys, cancellation).ConfigureAwait(false);
        var (stable, ring, next, plan) = (hashes[0], hashes[1], hashes[2], state.Plan!);
        var isStable = keys.Count > 0
            ? stable.SequenceEqual(next)
            : !await rollouts.CompareAsync(copies[0], copies[2], cancellation).AnyAsync(cancellation).ConfigureAwait(false);
        var bake = plan.Bake == TimeSpan.Zero || plan.RingBakes?.Count > 0 ? "" : $", each of which bakes for {OverviewSummary.Duration(plan.Bake)}";
        var course = isStable
            ? $"Readers of '{name}' get no new value from this: it is what the stable copy has."
            : $"Readers of '{name}' get this in one ring after another{bake}.";
        var advice = isStable ? null : $"Follow it with 'qs rollout wait {name}'.";
        if (state.Reason is not null)
        {
            return await rollouts.IsHoldEndingAsync(name, state, cancellation).ConfigureAwait(false)
                ? ($"This ends the hold. {course}", advice)
                : ($"Readers of '{name}' get no change while it is held, because {state.Reason}.", RolloutWords.AdviceFor(name, state));
        }

        if (plan.IsFrozen == true && !isStable)
        {
            return ($"Readers of '{name}' do not get this while it is frozen.", $"To end the freeze, run 'qs rollout set {name} --freeze false'.");
        }

        var isRunning = state.Phase == RolloutPhase.Baking || state is { Phase: RolloutPhase.Copying, Ring: > 1 };
        if (!isRunning || (keys.Count > 0 && ring.SequenceEqual(next)))
        {
            return (course, advice);
        }

        var rewrites = keys.Select((key, i) => Rewrite.Of(key, stable[i], next[i], next[i] == ring[i]))
            .Where((rewrite, i) => ring[i] != stable[i] && rewrite.Kind != RewriteKind.None).ToList();
        if (rewrites.Exists(rewrite => Rewrites.IsCorrection(state, rewrite)) || (rewrites.Count > 0 && isStable
            && !await rollouts.CompareAsync(copies[0], copies[2], cancellation).AnyAsync(cancellation).ConfigureAwait(false)))
        {
            return ($"This stops the running rollout, whose change is taken back. {course}", advice);
        }

        var later = $"Readers of '{name}' get this after the running rollout, which is in ring {state.Ring} of {plan.Rings.Count}.";
        return keys.Count == 0 ? ($"{later} If it corrects a key of that rollout, the rollout starts over with it.", null)
            : rewrites.Count == 0 ? (later, null)
            : ($"{later} That rollout goes on with the former content of '{Names.Shown($"{rewrites[0].Key}")}', "
                + "because such writes have restarted it too often.", $"To stop it, run 'qs rollout abort {name}'.");
    }
}
