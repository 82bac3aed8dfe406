using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>Decides whether a replica has writes that a restore of the hub has dropped. It may have the last copy of them.</summary>
internal static class DroppedWrites
{
    /// <summary>False if the snapshot is not of a restored hub, or the replica has nothing beyond the restored revision. True if in doubt.</summary>
    /// <param name="own">Of the replica's data.</param>
    /// <param name="snapshot">Of the snapshot that replaces it.</param>
    public static bool AreIn(StoreProgress own, StoreProgress snapshot)
    {
        // A replica goes back to an earlier history only if its own was dismissed. It cannot tell what was written in that one.
        if (own.Position.History.Replaces(snapshot.Position.History))
        {
            return own.Position.Revision.Value > 0;
        }

        if (own.Position.Revision.Value == 0 || !snapshot.Position.History.Replaces(own.Position.History))
        {
            return false;
        }

        // The log of a restored hub starts after the restored revision, or later if it was truncated since.
        var next = own.Position.Revision.Next;
        if (next >= snapshot.Oldest)
        {
            return next > snapshot.Oldest || own.Chain != snapshot.OldestChain;
        }

        // A restore sets the floor of operation ids to the log time of the restored state. Writes after the restore can raise it.
        var isFloorOfRestore = snapshot.OperationsFloor.Value / 1_000 <= snapshot.Position.History.RestoredAt;
        return !isFloorOfRestore || own.LogTime > snapshot.OperationsFloor;
    }
}
