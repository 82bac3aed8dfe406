using System.IO.Hashing;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>
/// Recognizes a change by its keys and values: one whose collapse a person has accepted, and one that undoes recent rollouts as a whole.
/// A digest has only 16 bits of each value, as <see cref="ContentHash.Shorten"/> requires.
/// </summary>
internal static class ChangeDigests
{
    /// <summary>Every node gets each write of the state.</summary>
    private const int MaxRollouts = 20;

    /// <summary>It covers a weekend. Later, the deletion of a key is more likely a mistake than the undo of its creation.</summary>
    private const long UndoMilliseconds = 72 * 3_600_000;

    private const long IncidentMilliseconds = 3_600_000;

    /// <summary>True soon after a push or an undo. A kill switch may then hide that the values of other keys are bad.</summary>
    public static bool FollowsIntervention(RolloutFacts facts) =>
        facts.State.IntervenedAt > 0 && facts.Now - facts.State.IntervenedAt < IncidentMilliseconds;

    /// <summary>The digest of some keys with their values in one copy.</summary>
    public static int Of(IStagedCopies copies, string copy, IEnumerable<Key> keys) =>
        keys.Aggregate(0, (digest, key) => digest ^ (int)XxHash32.HashToUInt32(key.Span, ContentHash.Shorten(copies.HashOf(copy, key))));

    /// <summary>True if a change undoes one recent rollout, or the latest few of which no two have the same key.</summary>
    public static bool IsUndo(RolloutFacts facts, int digest)
    {
        var latest = 0;
        return Recent(facts).Any(one => one.Digest == digest || (latest ^= one.Digest) == digest);
    }

    /// <summary><see cref="RolloutState.Replaced"/> after a rollout that replaces good values.</summary>
    public static List<ReplacedValues> Remember(RolloutFacts facts, int digest) => [new(facts.Now, digest), .. Recent(facts).Take(MaxRollouts - 1)];

    /// <summary><see cref="RolloutState.Replaced"/> after a person has withdrawn values.</summary>
    public static List<ReplacedValues>? Forget(RolloutFacts facts, int digest) =>
        Recent(facts).Where(one => one.Digest != digest).ToList() is [_, ..] rest ? rest : null;

    private static IEnumerable<ReplacedValues> Recent(RolloutFacts facts) =>
        facts.State.Replaced?.Where(one => facts.Now - one.At < UndoMilliseconds) ?? [];
}
