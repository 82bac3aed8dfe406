using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>What a replica needs in order to serve the keyspaces that its settings name.</summary>
/// <param name="Named">It cannot replicate from an upstream that lacks one of these.</param>
/// <param name="Whole">These, their copies and the system keyspaces.</param>
internal sealed record ReplicaNeeds(Subscription Named, Subscription Whole)
{
    /// <summary>
    /// Copies are included before they exist, so that staging takes no snapshot and the replica has a ring from its start.
    /// </summary>
    /// <param name="isEmbedded">It has neither principals nor shards, and does not serve the writers of other processes.</param>
    public static ReplicaNeeds Of(Subscription named, bool isEmbedded)
    {
        if (named.Patterns is not { } patterns)
        {
            return new(named, named);
        }

        KeyspaceName[] system = isEmbedded ? [RolloutNames.Keyspace] : [RolloutNames.Keyspace, AccessRows.Keyspace, ShardTable.Keyspace];
        List<string> whole = [.. patterns, .. system.Where(name => !named.Includes(name)).Select(name => name.Value)];
        var stageable = patterns.Where(NeedsCopies).ToList();
        List<string> writers = isEmbedded ? [] : stageable.ConvertAll(RolloutNames.Next);

        // Exact names as long as they fit, because the pattern also matches a keyspace such as 'shop.ringtones'.
        whole.AddRange(whole.Count + writers.Count + (stageable.Count * RolloutNames.MaxRings) <= Subscription.MaxPatterns
            ? stageable.SelectMany(name => Enumerable.Range(1, RolloutNames.MaxRings).Select(ring => RolloutNames.Ring(name, ring)))
            : stageable.Select(RolloutNames.AnyRing));
        return new(named, FirstOf(whole.Concat(writers)));
    }

    /// <summary>What to do about a replica that lacks the rings of a keyspace.</summary>
    public static string AdviceFor(string staged) =>
        $"Add '{RolloutNames.AnyRing(staged)}' and '{RolloutNames.Keyspace}' to the setting Keyspaces, there and at its upstreams.";

    /// <summary>The named keyspaces, and those of the others that a store has already.</summary>
    public Subscription Keeping(Subscription held) => Named.IsAll ? Named : FirstOf(Named.Patterns!.Union(Whole.Common(held).Patterns!));

    private static bool NeedsCopies(string pattern) => pattern.Length <= RolloutNames.MaxLength && !pattern.EndsWith('*')
        && !pattern.StartsWith("quicksilver.", StringComparison.Ordinal) && RolloutNames.AsCopy(pattern) is null;

    private static Subscription FirstOf(IEnumerable<string> patterns) =>
        Subscription.TryCreate([.. patterns.Distinct().Take(Subscription.MaxPatterns)], out var subscription, out var problem)
            ? subscription
            : throw new InvalidOperationException(problem);
}
