using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>All that a store has of one keyspace, but for its records in the log, its row in the catalog, and what is in memory of its rows.</summary>
internal static class KeyspaceRows
{
    /// <param name="withRows">False to leave its rows in <c>data</c>.</param>
    public static void Delete(WriteBatchBuilder batch, Database database, KeyspaceId keyspace, bool withRows = true)
    {
        if (withRows)
        {
            DeleteRows(batch, database.FamilyId(ColumnFamily.Data), keyspace);
        }

        DeleteRows(batch, database.FamilyId(ColumnFamily.KeyspaceLog), keyspace);
        var meta = database.FamilyId(ColumnFamily.Meta);
        StorageKeys.WriteKeyspaceCut(batch.Delete(meta, StorageKeys.KeyspaceCutBytes), keyspace);
        StorageKeys.WriteKeyspaceState(batch.Delete(meta, StorageKeys.KeyspaceCutBytes), keyspace);
    }

    /// <summary>Deletes the rows of a keyspace in a family whose keys begin with its id.</summary>
    public static void DeleteRows(WriteBatchBuilder batch, uint family, KeyspaceId keyspace)
    {
        Span<byte> start = stackalloc byte[StorageKeys.KeyspaceBytes];
        Span<byte> end = stackalloc byte[StorageKeys.KeyspaceBytes];
        StorageKeys.WriteData(start, keyspace, default);
        StorageKeys.WriteData(end, new(keyspace.Value + 1), default);
        batch.DeleteRange(family, start, end);
    }

    /// <summary>Deletes what a prefix delete does, in a family that has the keys of <c>data</c>.</summary>
    public static void DeletePrefix(WriteBatchBuilder batch, uint family, KeyspaceId keyspace, ReadOnlySpan<byte> prefix)
    {
        var start = KeptRows.KeyOf(keyspace, prefix);
        var end = StorageKeys.Behind(KeptRows.KeyOf(keyspace, prefix));
        if (ValueKeys.IsAbove(prefix))
        {
            // The parts of large values stay: whose they are may have another prefix.
            batch.DeleteRange(family, start, KeptRows.KeyOf(keyspace, ValueKeys.Prefix));
            batch.DeleteRange(family, KeptRows.KeyOf(keyspace, ValueKeys.End), end);
        }
        else
        {
            batch.DeleteRange(family, start, end);
        }
    }
}
