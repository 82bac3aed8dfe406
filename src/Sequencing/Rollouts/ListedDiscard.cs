using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>
/// Checks an order of the kind <see cref="OrderKind.DiscardListed"/>. Invariant: <see cref="RolloutJudge"/> admits no writer from the
/// revision of the order until the order is refused or the discard has ended, so no write comes between this check and the discard.
/// </summary>
internal static class ListedDiscard
{
    /// <summary>Null if the order can be carried out.</summary>
    public static string? RefusalOf(string name, RolloutFacts facts)
    {
        // Below this level, the invariant does not hold.
        if (facts.FeatureLevel < FeatureLevels.ListedDiscards)
        {
            return $"The hub raises its feature level when all members respond, and cannot check the list before. Run 'qs rollout discard {name}'.";
        }

        if (facts.State.Phase != RolloutPhase.Held)
        {
            return $"Nothing was discarded, because keyspace '{name}' is no longer held.";
        }

        return Matches(name, facts) ? null : "Nothing was discarded, because a pending key has changed or is not in the list.";
    }

    /// <summary>True if the order lists exactly the keys that are pending.</summary>
    public static bool Matches(string name, RolloutFacts facts)
    {
        if (facts.Order!.Listed is not { Count: >= 0 and <= PendingList.MaxKeys } listed)
        {
            return false;
        }

        var (copies, next) = (facts.Copies, RolloutNames.Next(name));
        var pending = copies.Compare(next, name, listed.Count + 1).Select(key => (Key: key, Revision: facts.WrittenAt(key))).ToList();

        // Only the hub knows exactly whether a time to live differs, so such keys are checked by their number and their revisions.
        var changed = pending.Where(one => copies.HashOf(next, one.Key) != copies.HashOf(name, one.Key));
        return pending.Count <= listed.Count && pending.TrueForAll(one => one.Revision <= listed.Seen)
            && PendingList.DigestOf(changed) == listed.Digest;
    }
}
