using System.Buffers.Binary;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>What must hold between the state, the change log and the catalog of a store.</summary>
internal static class StoreChecks
{
    /// <summary>State and log come from one batch, so they must agree; the end of the log must fit its own chain.</summary>
    public static void CheckTail(View view, long records)
    {
        var progress = view.Progress;
        var last = progress.Position.Revision;
        if (last == Revision.None)
        {
            return;
        }

        if (!progress.Subscription.IsAll)
        {
            CheckPartialTail(view, records);
            return;
        }

        var from = new Revision(Math.Max(progress.Oldest.Value, last.Value - records + 1));
        var before = new Revision(from.Value - 1);
        var chain = view.FindChain(before) ?? throw new StorageException(StorageFault.Corrupt, $"The change log has no revision {before}.");
        var scratch = new ByteWriter();
        while (from <= last)
        {
            scratch.Clear();
            from = ChangeLog.ReadPage(view, from, ref chain, 256 * 1024, scratch);
        }

        if (chain != progress.Chain)
        {
            throw new StorageException(StorageFault.Corrupt, $"The change log ends with chain {chain}, but the stored position has {progress.Chain}.");
        }
    }

    private static void CheckPartialTail(View view, long records)
    {
        var chains = new KeyspaceChains();
        using var cursor = view.OpenLog();
        var first = view.Position.Revision;
        long count = 0;
        for (var more = cursor.SeekForPrevious(first); more && count < records; more = cursor.Previous())
        {
            first = cursor.Revision;
            count++;
        }

        for (var more = count > 0 && cursor.Seek(first); more; more = cursor.Next())
        {
            // One that was let go leaves its records behind for a while.
            if (view.FindKeyspace(RecordView.Parse(cursor.Record).Header.Keyspace) is not null)
            {
                chains.Check(view, cursor.Record, cursor.Revision);
            }
        }
    }

    /// <summary>Keyspaces of which there are rows, but which the store does not hold.</summary>
    public static List<KeyspaceId> NotHeld(View view)
    {
        var found = new List<KeyspaceId>();
        Span<byte> next = stackalloc byte[StorageKeys.KeyspaceBytes];
        using var rows = new DbIterator(view, ColumnFamily.Data, from: default, StorageKeys.KeyspacesEnd);
        for (var more = rows.Seek([]); more; more = rows.Seek(next))
        {
            var id = new KeyspaceId(BinaryPrimitives.ReadUInt32BigEndian(rows.Key));
            if (id != KeyspaceId.Catalog && view.FindKeyspace(id) is null)
            {
                found.Add(id);
            }

            StorageKeys.WriteData(next, new(id.Value + 1), default);
        }

        return found;
    }

    /// <summary>Keyspaces of the catalog that are in a subscription and not held.</summary>
    public static List<KeyspaceId> Missing(View view, Subscription wanted)
    {
        var missing = new List<KeyspaceId>();
        using var rows = view.OpenRows(KeyspaceId.Catalog);
        for (var more = rows.Seek([]); more; more = rows.Next())
        {
            var name = Undamaged.Read(rows.Key, static bytes => KeyspaceName.Parse(System.Text.Encoding.ASCII.GetString(bytes)), "a name in the catalog");
            var (id, _, _) = Undamaged.Read(rows.Row.Value, CatalogRow.Read, "a row of the catalog");
            if (wanted.Includes(name) && view.FindKeyspace(id) is null)
            {
                missing.Add(id);
            }
        }

        return missing;
    }

    /// <summary>States of the keyspaces that a View holds.</summary>
    public static List<KeyspaceState> States(View view)
    {
        var states = new List<KeyspaceState>();
        using var iterator = new DbIterator(view, ColumnFamily.Meta, StorageKeys.KeyspaceStatePrefix, StorageKeys.KeyspaceStateEnd);
        for (var more = iterator.Seek(StorageKeys.KeyspaceStatePrefix); more; more = iterator.Next())
        {
            if (view.FindKeyspace(new KeyspaceId(BinaryPrimitives.ReadUInt32BigEndian(iterator.Key[1..]))) is { } state)
            {
                states.Add(state);
            }
        }

        return states;
    }

    /// <summary>
    /// Every keyspace of the catalog that the store holds has its own state, and there is no row of any other. Throws
    /// <see cref="StorageException"/> (Corrupt).
    /// </summary>
    public static void CheckHeld(View view)
    {
        if (view.FindKeyspace(KeyspaceId.Catalog) is null && view.Position.Revision != Revision.None)
        {
            throw new StorageException(StorageFault.Corrupt, "The snapshot lacks the state of the catalog.");
        }

        if (Missing(view, view.Progress.Subscription) is { Count: > 0 } missing)
        {
            throw new StorageException(StorageFault.Corrupt, $"The snapshot has keyspace {missing[0]} and not its state.");
        }

        if (view.Progress.Subscription.IsAll)
        {
            return;
        }

        if (NotHeld(view) is { Count: > 0 } strange)
        {
            throw new StorageException(StorageFault.Corrupt, $"The snapshot has rows of keyspace {strange[0]}, which is not in {view.Progress.Subscription}.");
        }
    }
}
