using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>Applies the commands that are about the hub itself, and take no revision.</summary>
/// <param name="supportedLevel">Highest feature level that may be applied; above it a member stops.</param>
internal sealed class ClusterCommands(ApplyBatch batch, int supportedLevel)
{
    public CommitOutcome Form(ClusterUuid cluster, HistoryId history)
    {
        if (!batch.Cluster.IsNone)
        {
            return CommitOutcome.Unchanged(batch.Revision);
        }

        batch.Adopt(cluster, history);
        batch.SetFeatureLevel(EntryApplier.FirstFeatureLevel);
        return CommitOutcome.Committed(batch.Revision);
    }

    public static StorageException TooNew(int level, int supported) =>
        new(StorageFault.Foreign, $"The hub uses feature level {level}; this build supports up to {supported}. Upgrade this member.");

    public CommitOutcome RaiseFeatureLevel(in CommandView command)
    {
        var level = command.ReadFeatureLevel();
        if (level > batch.FeatureLevel + 1)
        {
            return CommitOutcome.Invalid($"The hub has feature level {batch.FeatureLevel}; it is raised by one at a time, not to {level}.");
        }

        if (level > supportedLevel)
        {
            throw TooNew(level, supportedLevel);
        }

        if (level <= batch.FeatureLevel)
        {
            return CommitOutcome.Unchanged(batch.Revision);
        }

        batch.SetFeatureLevel(level);
        return CommitOutcome.Committed(batch.Revision);
    }
}
