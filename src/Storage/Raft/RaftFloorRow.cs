using Quicksilver.Core;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>The entry that a hub member's Raft log begins behind, in its store.</summary>
internal static class RaftFloorRow
{
    /// <summary>
    /// Hub: how far the Raft log may be cut, as it was last stored; null before the first time. Everything up to it is durable
    /// in this store.
    /// </summary>
    public static RaftFloor? ReadRaftFloor(this NodeStore store) => store.Database.ReadRaftFloor();

    internal static RaftFloor? ReadRaftFloor(this Database database)
    {
        using var pinned = NodeStore.ReadLatest(database, ColumnFamily.Meta, StorageKeys.RaftFloor);
        if (!pinned.Found)
        {
            return null;
        }

        var reader = new ByteReader(pinned.Bytes);
        var floor = new RaftFloor(new(reader.ReadPosition()), new(reader.ReadPosition()));
        reader.ExpectEnd();
        return floor;
    }

    /// <summary>
    /// Hub: stores a new floor, deletes what the column family <c>raft</c> has up to it, and makes both durable, together with
    /// everything applied so far. A Raft log elsewhere is cut only after this returned. Throws <see cref="StorageException"/>; nothing
    /// may be cut then.
    /// </summary>
    public static void SaveRaftFloor(this NodeStore store, RaftFloor floor)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(floor.Index, store.Progress.AppliedIndex);
        var batch = new WriteBatchBuilder();
        batch.Put(store.Database.FamilyId(ColumnFamily.Meta), StorageKeys.RaftFloor, FloorRow(floor));
        RaftRows.DeleteUpTo(batch, store.Database.FamilyId(ColumnFamily.Raft), floor.Index);
        try
        {
            store.Database.Write(batch);
            store.Database.SyncWal();
        }
        catch (StorageException e)
        {
            store.Fail(e);
            throw;
        }
    }

    internal static ReadOnlySpan<byte> FloorRow(RaftFloor floor)
    {
        var row = new ByteWriter(16);
        row.WritePosition(floor.Index.Value);
        row.WritePosition(floor.Term.Value);
        return row.WrittenSpan;
    }
}
