using System.IO.Hashing;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>
/// Recognizes a change by its keys and values: one whose collapse a person has accepted, and one that goes back to values that were
/// served before. A digest has only 16 bits of each value, as <see cref="ContentHash.Shorten"/> requires.
/// </summary>
internal static class ChangeDigests
{
    /// <summary>Of one rollout, and of all that the state keeps. Every node gets each write of the state.</summary>
    private const int MaxKeys = 100, MaxDigests = 300;

    /// <summary>After this time, the deletion of a key is more likely a mistake than the undo of its creation.</summary>
    private const long UndoMilliseconds = 24 * 3_600_000;

    /// <summary>The digest of some keys with their values in one copy.</summary>
    public static int Of(IStagedCopies copies, string copy, IEnumerable<Key> keys) =>
        keys.Aggregate(0, (digest, key) => digest ^ Of(copies, copy, key));

    /// <summary>True if all these keys have values in a copy that the last rollout, or one of the last day, has replaced.</summary>
    public static bool WereServed(RolloutFacts facts, string copy, IReadOnlyList<Key> keys)
    {
        var served = Recent(facts).SelectMany(one => one.Digests).ToHashSet();
        return served.Count > 0
            && (keys.All(key => served.Contains(Of(facts.Copies, copy, key))) || served.Contains(Of(facts.Copies, copy, keys)));
    }

    /// <summary><see cref="RolloutState.Replaced"/> after a rollout that replaces these keys of the stable copy.</summary>
    public static List<ReplacedValues> Remember(RolloutFacts facts, string stable, IReadOnlyList<Key> keys)
    {
        int[] digests = keys.Count > MaxKeys ? [Of(facts.Copies, stable, keys)] : [.. keys.Select(key => Of(facts.Copies, stable, key))];
        var count = 0;
        return
        [
            .. Recent(facts).Prepend(new(facts.Now, digests)).Where(one => one.Digests.Length > 0)
                .TakeWhile(one => (count += one.Digests.Length) <= MaxDigests),
        ];
    }

    /// <summary><see cref="RolloutState.Replaced"/> without the values that these keys have in the stable copy.</summary>
    public static List<ReplacedValues>? Forget(RolloutFacts facts, string stable, IReadOnlyList<Key> keys)
    {
        var withdrawn = keys.Select(key => Of(facts.Copies, stable, key)).Append(Of(facts.Copies, stable, keys)).ToHashSet();
        return facts.State.Replaced?.Select(one => one with { Digests = [.. one.Digests.Except(withdrawn)] })
            .Where(one => one.Digests.Length > 0).ToList();
    }

    private static IEnumerable<ReplacedValues> Recent(RolloutFacts facts) =>
        facts.State.Replaced?.Where((one, i) => i == 0 || facts.Now - one.At < UndoMilliseconds) ?? [];

    private static int Of(IStagedCopies copies, string copy, Key key) =>
        (int)XxHash32.HashToUInt32(key.Span, ContentHash.Shorten(copies.HashOf(copy, key)));
}
