using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// Copies values from the database that a snapshot replaces to the new one, for the stubs whose values the node is to keep. An owner that is cut off may have
/// the only copy. It runs when the snapshot is whole, because the table that decides is one of its rows.
/// </summary>
internal sealed class InheritedValues(NodeStore store, View old, View next)
{
    /// <summary>Durable on return. Throws <see cref="StorageException"/> for the new database and its disk, never for the old one.</summary>
    /// <param name="next">Of the new database, which nothing else uses yet.</param>
    public static void Copy(NodeStore store, View next)
    {
        using var old = store.AcquireView();
        if (!next.Progress.HasStubs || store.Options.Region is not { } region || old.Position.Revision == Revision.None)
        {
            return;
        }

        var map = ShardMap.Read(next, region, store.Options.Node);
        var ownsAny = Enumerable.Range(0, Limits.SlotCount).Any(map.Keeps);
        var values = new InheritedValues(store, old, next);
        foreach (var state in StoreChecks.States(next).Where(state => state.Id != KeyspaceId.Catalog))
        {
            if (map.In(state.Id, state.Name, store.Rollouts.Of(next)) is var kept && (kept.IsAll || ownsAny))
            {
                values.CopyKeyspace(state, kept);
            }
        }

        next.Database.SyncWal();
    }

    private void CopyKeyspace(KeyspaceState state, KeptSlots kept)
    {
        var before = FormerId(state);
        var batch = new WriteBatchBuilder();
        var (start, end) = (KeptRows.KeyOf(state.Id, default), KeptRows.KeyOf(new(state.Id.Value + 1), default));
        using var rows = new DbIterator(next, ColumnFamily.Data, start, end, fillsCache: false);
        for (var more = rows.Seek(start); more; more = rows.Next())
        {
            var key = rows.Key[StorageKeys.KeyspaceBytes..];
            var row = DataRow.Parse(rows.Value);
            if (!row.IsStub || kept.WantsStub(key, row.ValueLength, isReference: false) || Find(before, key, row.Stub) is not { } value)
            {
                continue;
            }

            var filled = row.WithValue(value);
            rows.Key.CopyTo(batch.BeginPut(next.Database.FamilyId(ColumnFamily.Data), rows.Key.Length));
            filled.WriteTo(batch.Value(filled.SizeBytes));
            if (batch.Length >= Limits.MaxBatchBytes)
            {
                Write(batch);
                batch.Clear();
            }
        }

        if (batch.Count > 0)
        {
            Write(batch);
        }
    }

    /// <summary>After a restore a keyspace may have another id. A wrong one does no harm: the hash decides.</summary>
    private KeyspaceId FormerId(KeyspaceState state)
    {
        try
        {
            return old.FindKeyspace(state.Name)?.Id ?? state.Id;
        }
        catch (StorageException)
        {
            return state.Id;
        }
    }

    private byte[]? Find(KeyspaceId keyspace, ReadOnlySpan<byte> key, Stub stub)
    {
        try
        {
            using var row = old.GetOnce(keyspace, key);
            return row.Found && !row.Row.IsStub && stub.Matches(row.Row.Value) ? row.Row.Value.ToArray() : null;
        }
        catch (StorageException)
        {
            // The snapshot may be the repair of this very row. The mover fetches its value.
            return null;
        }
    }

    private void Write(WriteBatchBuilder batch)
    {
        if (store.Disk.FreeBytes - store.Disk.MinFreeBytes < batch.Length)
        {
            throw new StorageException(
                StorageFault.Io,
                $"The disk of the data directory has {store.Disk.FreeBytes >> 20} MiB left, too little to copy the values that this node owns to the new database. Free disk space.") { NeedsSpace = true };
        }

        next.Database.Write(batch);
    }
}
