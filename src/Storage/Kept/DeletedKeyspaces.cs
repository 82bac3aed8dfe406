using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <param name="State">As it was before the deletion.</param>
internal sealed record DeletedKeyspace(KeyspaceState State, Revision DeletedAt);

/// <summary>
/// Keyspaces whose deletion can be undone. Their rows stay in <c>data</c>, because copying them could take apply hours. Nothing else of them exists, so readers find
/// no such keyspace.
/// </summary>
internal static class DeletedKeyspaces
{
    private const int KeyBytes = StorageKeys.KeyspaceBytes + StorageKeys.RevisionBytes;

    private static byte[] KeyOf(Revision deletedAt)
    {
        var key = new byte[KeyBytes];
        StorageKeys.WriteRevision(key.AsSpan(StorageKeys.KeyspaceBytes), deletedAt);
        return key;
    }

    public static void Add(WriteBatchBuilder batch, Database database, DeletedKeyspace deleted)
    {
        var value = new ByteWriter();
        value.WriteUInt32(deleted.State.Id.Value);
        deleted.State.Write(value);
        batch.Put(database.FamilyId(KeptRows.Family), KeyOf(deleted.DeletedAt), value.WrittenSpan);
    }

    /// <summary>Throws <see cref="MalformedDataException"/>.</summary>
    public static DeletedKeyspace Read(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        return key.Length == KeyBytes
            ? new(KeyspaceState.Read(new(reader.ReadUInt32()), reader.Take(reader.Remaining)), StorageKeys.ReadRevision(key[StorageKeys.KeyspaceBytes..]))
            : throw reader.Malformed($"the key of a deleted keyspace has {key.Length} bytes");
    }

    /// <summary>Those that were deleted from one revision to another, both included; the oldest first.</summary>
    public static List<DeletedKeyspace> List(View view, Revision first, Revision last)
    {
        var found = new List<DeletedKeyspace>();
        using var rows = new DbIterator(view, KeptRows.Family, KeyOf(first), KeyOf(last.Next));
        for (var more = rows.Seek(KeyOf(first)); more; more = rows.Next())
        {
            var key = rows.Key.ToArray();
            found.Add(Undamaged.Read(rows.Value, value => Read(key, value), "a deleted keyspace"));
        }

        return found;
    }

    /// <summary>Deletes the rows of those that were deleted at or before a revision.</summary>
    public static void Purge(WriteBatchBuilder batch, View view, Revision upTo)
    {
        foreach (var (state, deletedAt) in List(view, Revision.None, upTo))
        {
            KeyspaceRows.DeleteRows(batch, view.Database.FamilyId(ColumnFamily.Data), state.Id);
            KeyOf(deletedAt).CopyTo(batch.Delete(view.Database.FamilyId(KeptRows.Family), KeyBytes));
        }
    }
}
