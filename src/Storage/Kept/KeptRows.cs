using System.Buffers.Binary;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// What a hub member keeps beside its change log, so that every change in the log can be undone (docs/internals/design/history.md). The <em>cut</em> is the revision
/// before the first record.
/// Invariant: a kept row is the state of its key at the cut. A key that existed then has a kept row, or still has that row in <c>data</c>, or was changed at or
/// before <see cref="Since"/>.
/// </summary>
internal static class KeptRows
{
    /// <summary>Every stored database has this column family, and nothing else uses it.</summary>
    public const ColumnFamily Family = ColumnFamily.Default;

    /// <summary>Takes one row; false if the caller has enough.</summary>
    public delegate bool RowTaker(ReadOnlySpan<byte> key, DataRow row);

    /// <summary>The catalog has no kept rows, so its id is free for this row and for <see cref="DeletedKeyspaces"/>.</summary>
    private static ReadOnlySpan<byte> SinceKey => [0, 0, 0, 0];

    /// <summary>What the changes after this revision replaced is kept. Null if the store keeps nothing.</summary>
    public static Revision? Since(View view)
    {
        using var row = Pinned.Get(view.Database, view.ReadOptions, Family, SinceKey);
        return row.Found ? Undamaged.Read(row.Bytes, ReadSince, "the start of the kept rows") : null;
    }

    private static Revision ReadSince(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var since = new Revision(reader.ReadPosition());
        reader.ExpectEnd();
        return since;
    }

    public static void WriteSince(WriteBatchBuilder batch, Database database, Revision since)
    {
        Span<byte> value = stackalloc byte[StorageKeys.RevisionBytes];
        StorageKeys.WriteRevision(value, since);
        batch.Put(database.FamilyId(Family), SinceKey, value);
    }

    /// <summary>The first revision at which the state of every key is known. Null if the store keeps nothing.</summary>
    public static Revision? CompleteFrom(View view) => Since(view) is { } since ? new(Math.Max(since.Value, view.Progress.Oldest.Value - 1)) : null;

    public static PinnedRow Get(View view, KeyspaceId keyspace, scoped ReadOnlySpan<byte> key) =>
        new(Pinned.Get(view.Database, view.ReadOptions, Family, KeyOf(keyspace, key)));

    /// <summary>Hands over the rows of a family with a prefix, from a key on. False if the taker stopped before the end.</summary>
    public static bool Scan(View view, ColumnFamily family, KeyspaceId keyspace, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> start, RowTaker take)
    {
        var first = KeyOf(keyspace, prefix.SequenceCompareTo(start) >= 0 ? prefix : start);
        using var rows = new DbIterator(view, family, first, StorageKeys.Behind(KeyOf(keyspace, prefix)), fillsCache: false);
        var hidesParts = !ValueKeys.Include(prefix);
        for (var more = rows.Seek(first); more; more = rows.Next())
        {
            if (hidesParts && ValueKeys.Include(rows.Key[StorageKeys.KeyspaceBytes..]) && !rows.Seek(KeyOf(keyspace, ValueKeys.End)))
            {
                break;
            }

            if (!take(rows.Key[StorageKeys.KeyspaceBytes..], DataRow.Parse(rows.Value)))
            {
                return false;
            }
        }

        return true;
    }

    public static byte[] KeyOf(KeyspaceId keyspace, ReadOnlySpan<byte> key)
    {
        var bytes = new byte[StorageKeys.KeyspaceBytes + key.Length];
        StorageKeys.WriteData(bytes, keyspace, key);
        return bytes;
    }

    public static void Put(WriteBatchBuilder batch, Database database, KeyspaceId keyspace, ReadOnlySpan<byte> key, DataRow row)
    {
        StorageKeys.WriteData(batch.BeginPut(database.FamilyId(Family), StorageKeys.KeyspaceBytes + key.Length), keyspace, key);
        DataRow.Write(batch.Value(DataRow.SizeOf(row.ExpiresAt, row.Metadata, row.Value)), row.Revision, row.ExpiresAt, row.Metadata, row.Value, row.IsReference);
    }

    /// <summary>Whether a row of another node's snapshot has the shape that readers rely on. Throws <see cref="MalformedDataException"/> or <see cref="StorageException"/>.</summary>
    public static void Check(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (BinaryPrimitives.ReadUInt32BigEndian(key) != KeyspaceId.Catalog.Value)
        {
            DataRow.Parse(value);
        }
        else if (key.SequenceEqual(SinceKey))
        {
            ReadSince(value);
        }
        else
        {
            DeletedKeyspaces.Read(key, value);
        }
    }
}
