using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Judges changes of staged keyspaces, as the batch sees them. Invariant: only the steps of a rollout change a ring, the stable copy or
/// the state.
/// </summary>
internal sealed class RolloutJudge(ApplyBatch batch)
{
    private const int MaxOrderBytes = 256 * 1024;

    public StagedPolicy<RolloutPolicy> Policies { get; } = new(batch);

    /// <summary>Empty below the feature level of rollouts.</summary>
    public RolloutPolicy Current => batch.FeatureLevel < FeatureLevels.Rollouts ? RolloutPolicy.Empty : Policies.Current;

    /// <summary>The keyspace in which the conditions of a step are judged; null if there can be no steps.</summary>
    public KeyspaceId? Rows => batch.FeatureLevel < FeatureLevels.Rollouts ? null : batch.FindKeyspace(RolloutPolicy.Keyspace)?.Id;

    /// <summary>Null if a transaction that is not a step may change its keyspace; else its outcome.</summary>
    public CommitOutcome? Judge(in CommandView command, KeyspaceState keyspace)
    {
        if (keyspace.Name == RolloutPolicy.Keyspace && batch.FeatureLevel >= FeatureLevels.Rollouts)
        {
            return JudgeOrders(command);
        }

        // The hub still deletes the parts of values that nothing refers to.
        if (Current.Find(keyspace.Name.Value) is not { } staged || command.IsOfHub)
        {
            return null;
        }

        if (keyspace.Name.Value != staged.Next)
        {
            return CommitOutcome.Guarded(
                $"Keyspace '{staged.Name}' is staged: write to '{staged.Next}', and the change reaches one ring after another. "
                + $"If it cannot wait, write it with --now, or run 'qs rollout push {staged.Name} KEY' afterwards");
        }

        // These phases are short, and the writer tries again.
        var isClosed = staged.State is { Phase: RolloutPhase.Preparing, FormerRings: 0 }
            or { Phase: RolloutPhase.Discarding or RolloutPhase.Closing or RolloutPhase.Removing };

        // The leader compares the pending keys with the list of that order, and no write may come between that and the discard.
        isClosed |= batch.FeatureLevel >= FeatureLevels.ListedDiscards && Current.HasOrder(staged.Name, OrderKind.DiscardListed);
        return isClosed ? CommitOutcome.Overloaded(EntryApplier.RetryAfter) : null;
    }

    /// <summary>Null if a keyspace of this name may be created.</summary>
    public CommitOutcome? JudgeCreation(KeyspaceName name) =>
        Current.Find(name.Value) is { } staged && (name.Value == staged.Stable || staged.State.Phase != RolloutPhase.Preparing)
            ? CommitOutcome.Guarded($"The name '{name}' belongs to the staged keyspace '{staged.Name}'. Choose another one")
            : null;

    /// <summary>True for a copy that is deleted because staging ends, or has fewer rings now. No guard keeps it.</summary>
    public bool IsBeingRemoved(KeyspaceName name) => Current.Find(name.Value) is { } staged
        ? staged.State.Phase == RolloutPhase.Removing && name.Value != staged.Name
        : RolloutNames.AsRing(name.Value) is var (of, ring) && ring <= Current.Find(of)?.State.FormerRings;

    /// <summary>Null if a keyspace may be deleted.</summary>
    public CommitOutcome? JudgeDrop(KeyspaceName name) =>
        (name == RolloutPolicy.Keyspace ? Current.Staged.MinBy(one => one.Name, StringComparer.Ordinal) : Current.Find(name.Value)) is { } staged
            ? CommitOutcome.Guarded(
                $"Keyspace '{staged.Name}' is staged, so '{name}' cannot be deleted. Run 'qs rollout off {staged.Name}' first")
            : name == RolloutPolicy.Keyspace && batch.FeatureLevel >= FeatureLevels.TimeCorrections && !Current.Corrections.IsEmpty
            ? CommitOutcome.Guarded($"Keyspace '{name}' has the corrections of the hub's time, so it cannot be deleted")
            : null;

    /// <summary>The content of an order is not read here: the leader refuses one that it does not understand.</summary>
    private CommitOutcome? JudgeOrders(in CommandView command)
    {
        var reader = new ByteReader(command.MutationBytes);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            if (mutation.Kind is not (MutationKind.Put or MutationKind.Delete) || mutation.Value.Length > MaxOrderBytes
                || RolloutPolicy.NameOf(mutation.Key, RolloutNames.OrderSuffix) is not { } name)
            {
                return CommitOutcome.Denied($"Only the hub and 'qs rollout' change keyspace '{RolloutPolicy.Keyspace}'.");
            }

            if (mutation.IsPut && batch.FindKeyspace(KeyspaceName.Parse(name)) is null)
            {
                return CommitOutcome.Denied($"Keyspace '{name}' does not exist. Create it first.");
            }

            // An order without a condition would replace the order that waits. The hub takes that one soon, and the sender tries again.
            if (mutation.IsPut && command.ConditionCount == 0
                && batch.FeatureLevel >= FeatureLevels.RolloutLists && Current.HasOrder(name))
            {
                return CommitOutcome.Overloaded(EntryApplier.RetryAfter);
            }
        }

        return null;
    }
}
