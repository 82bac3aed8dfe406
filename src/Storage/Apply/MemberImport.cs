using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>Makes the store of a hub member out of a copy of another's log.</summary>
internal static class MemberImport
{
    private const int ExpiriesPerStep = 10_000;

    /// <summary>
    /// Deletes the rows of what expires whose key is gone, or was put again, as far as they are due. The log has expired keys as plain deletes, so a copy of it
    /// leaves all those rows there, and a leader would pass them, by Raft, before it sees what expires then. Throws <see cref="StorageException"/>.
    /// </summary>
    /// <param name="until">Log time of the member that was copied. That one has such rows of later times itself.</param>
    public static void DropExpired(NodeStore store, LogTime until)
    {
        var batch = new ApplyBatch(store);
        var (after, isMore) = (default(Expiry), true);
        try
        {
            while (isMore)
            {
                batch.Begin();
                var due = ExpiryCursor.ReadDue(batch.Base, after, until, ExpiriesPerStep);
                var over = due.FindAll(expiry => batch.RowRevision(expiry.Keyspace, expiry.Key.Span) != expiry.Revision);
                over.ForEach(expiry => batch.DropExpiry(expiry));
                isMore = due.Count == ExpiriesPerStep;
                after = isMore ? due[^1] : after;
                if (over.Count > 0)
                {
                    batch.Commit();
                }
            }
        }
        finally
        {
            batch.Reset();
        }
    }

    /// <summary>
    /// Takes over what the log does not say: which Raft entry the state belongs to, the log time, the feature level, and what was
    /// forgotten of the operation ids. From then on the store can go on with the entry after it. Durable on return. Throws
    /// <see cref="StorageException"/> (Corrupt) where the copy is not the state it should be; nothing was changed then.
    /// </summary>
    /// <param name="source">Progress of the member that was copied, taken from one View.</param>
    public static void Complete(NodeStore store, StoreProgress source) => Complete(store, source, floor: null);

    /// <param name="floor">The Raft log begins behind this entry, in the same step; null for a node that has none yet.</param>
    internal static void Complete(NodeStore store, StoreProgress source, RaftFloor? floor)
    {
        var copy = store.Progress;
        if ((copy.Cluster, copy.Position, copy.Chain, copy.NextKeyspace)
            != (source.Cluster, source.Position, source.Chain, source.NextKeyspace))
        {
            throw new StorageException(
                StorageFault.Corrupt,
                $"The copied change log differs from the original: it has revision {copy.Position.Revision}, chain {copy.Chain}, next keyspace {copy.NextKeyspace}; the original had revision {source.Position.Revision}, chain {source.Chain}, next keyspace {source.NextKeyspace}.");
        }

        var batch = new ApplyBatch(store);
        batch.Begin();
        batch.SetFeatureLevel(source.FeatureLevel);
        batch.OperationsFloor = source.OperationsFloor;
        if (floor is { } begin)
        {
            batch.BeginRaftLog(begin);
        }

        batch.Commit(source.AppliedIndex, source.LogTime);
        store.Sync();
    }
}
