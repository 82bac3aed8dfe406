using System.Buffers.Binary;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>The keyspaces of a View that go into a snapshot of some of them; made once for the View.</summary>
internal sealed class SnapshotSelection
{
    private readonly uint[] _ids;
    private readonly HashSet<uint> _set;
    private readonly bool _isEverything;

    /// <param name="wanted">What the receiver will hold.</param>
    /// <param name="except">What it holds already, the catalog included; null where it holds nothing.</param>
    public SnapshotSelection(View view, Subscription wanted, Subscription? except)
    {
        var keyspaces = new List<(KeyspaceId Id, KeyspaceName Name)>();
        if (except is null)
        {
            keyspaces.Add((KeyspaceId.Catalog, default));
        }

        using var rows = view.OpenRows(KeyspaceId.Catalog);
        for (var more = rows.Seek([]); more; more = rows.Next())
        {
            var name = Undamaged.Read(rows.Key, static bytes => KeyspaceName.Parse(Encoding.ASCII.GetString(bytes)), "a name in the catalog");
            if (wanted.Includes(name) && except?.Includes(name) != true)
            {
                keyspaces.Add((Undamaged.Read(rows.Row.Value, CatalogRow.Read, "a row of the catalog").Id, name));
            }
        }

        _ids = [.. keyspaces.Select(keyspace => keyspace.Id.Value).Order()];
        (_set, _isEverything, Keyspaces) = ([.. _ids], wanted.IsAll && except is null, keyspaces);
    }

    /// <summary>The catalog has no name here.</summary>
    internal IReadOnlyList<(KeyspaceId Id, KeyspaceName Name)> Keyspaces { get; }

    /// <summary>About how much room the rows take on disk, and in memory before they are there.</summary>
    public long EstimateBytes(View view) => StoredBytes(view, [.. Keyspaces.Select(keyspace => keyspace.Id)]) + UnsortedBytes(view);

    /// <summary>What the files are known to have of some keyspaces.</summary>
    internal static long StoredBytes(View view, KeyspaceId[] keyspaces)
    {
        var (_, blobs, garbage) = view.Database.Blobs(ColumnFamily.Data);
        var sum = blobs > garbage ? Math.Min(blobs - garbage, keyspaces.Sum(id => LargeValueBytes(view, id))) : 0;
        Span<byte> start = stackalloc byte[StorageKeys.KeyspaceBytes];
        Span<byte> end = stackalloc byte[StorageKeys.KeyspaceBytes];
        foreach (var id in keyspaces)
        {
            StorageKeys.WriteData(start, id, default);
            StorageKeys.WriteData(end, new(id.Value + 1), default);
            sum += view.Database.ApproximateBytes(ColumnFamily.Data, start, end);
        }

        return sum;
    }

    /// <summary>About how much room one keyspace takes. It reads as many bytes as cannot be told by keyspace, at most.</summary>
    internal static long BytesOf(View view, KeyspaceId keyspace)
    {
        var (_, blobs, garbage) = view.Database.Blobs(ColumnFamily.Data);
        var unsorted = Math.Max(0, blobs - garbage) + (long)view.Database.Property(ColumnFamily.Data, "rocksdb.cur-size-all-mem-tables");
        var bytes = 0L;
        using var rows = new RowCursor(view, keyspace, default, default, default, fillsCache: false);
        for (var more = rows.Seek([]); more && bytes <= unsorted; more = rows.Next())
        {
            bytes += rows.Key.Length + rows.Row.Metadata.Length + rows.Row.Value.Length;
        }

        return bytes <= unsorted ? bytes : StoredBytes(view, [keyspace]) + unsorted;
    }

    /// <summary>What cannot be told by keyspace: the memtables and, if all keyspaces are selected, the rows in blob files that are not parts.</summary>
    internal long UnsortedBytes(View view)
    {
        var (_, blobs, garbage) = view.Database.Blobs(ColumnFamily.Data);
        var rest = _isEverything && blobs > garbage ? Math.Max(0, blobs - garbage - Keyspaces.Sum(keyspace => LargeValueBytes(view, keyspace.Id))) : 0;
        return rest + (long)view.Database.Property(ColumnFamily.Data, "rocksdb.cur-size-all-mem-tables");
    }

    /// <summary>
    /// By their heads. RocksDB would share the blob files out by the size of tables, so a replica of a small keyspace could be refused for the large values
    /// of others. Too little is the lesser harm: rows in blob files that are not parts are left out.
    /// </summary>
    private static long LargeValueBytes(View view, KeyspaceId keyspace)
    {
        long sum = 0;
        using var heads = view.OpenRows(keyspace, ValueKeys.Heads, default, default);
        for (var more = heads.Seek(ValueKeys.Heads); more; more = heads.Next())
        {
            var length = heads.Row.Metadata.Length == sizeof(long) ? BinaryPrimitives.ReadInt64BigEndian(heads.Row.Metadata) : 0;
            sum += Math.Clamp(length, Limits.MaxValueBytes, Limits.MaxLargeValueBytes);
        }

        return sum;
    }

    private bool Contains(ReadOnlySpan<byte> id) => _set.Contains(BinaryPrimitives.ReadUInt32BigEndian(id));

    /// <summary>
    /// Rows of a section after a key, for as long as <paramref name="take"/> says yes; true where the section ends with them. There is no log
    /// in it, so the logs of the keyspaces begin behind the last record of each.
    /// </summary>
    internal bool Read(View view, SnapshotSection section, ReadOnlySpan<byte> after, SnapshotBlock.RowTaker take) => section switch
    {
        SnapshotSection.Rows => ReadRows(view, after, take),
        SnapshotSection.KeyspaceStates => ReadStates(view, after, take),
        SnapshotSection.KeyspaceCuts => ReadStates(
            view, after, (key, value) => KeyspaceCut.TakeWhole(KeyspaceState.Read(new(BinaryPrimitives.ReadUInt32BigEndian(key[1..])), value), take)),
        _ => true,
    };

    private bool ReadRows(View view, ReadOnlySpan<byte> after, SnapshotBlock.RowTaker take)
    {
        byte[] start = after.IsEmpty ? [] : [.. after, 0];
        Span<byte> end = stackalloc byte[StorageKeys.KeyspaceBytes];
        var at = after.IsEmpty ? 0 : Array.BinarySearch(_ids, BinaryPrimitives.ReadUInt32BigEndian(after));
        for (var next = at >= 0 ? at : ~at; next < _ids.Length; next++)
        {
            // Each for itself: what others have between them, or had, is not read through.
            if (start.Length == 0 || BinaryPrimitives.ReadUInt32BigEndian(start) != _ids[next])
            {
                start = new byte[StorageKeys.KeyspaceBytes];
                StorageKeys.WriteData(start, new(_ids[next]), default);
            }

            StorageKeys.WriteData(end, new(_ids[next] + 1), default);
            using var iterator = new DbIterator(view, ColumnFamily.Data, start, end);
            for (var more = iterator.Seek(start); more; more = iterator.Next())
            {
                if (!take(iterator.Key, iterator.Value))
                {
                    return false;
                }
            }
        }

        return true;
    }

    private bool ReadStates(View view, ReadOnlySpan<byte> after, SnapshotBlock.RowTaker take)
    {
        Span<byte> start = stackalloc byte[StorageKeys.KeyspaceCutBytes + 1];
        var length = 1;
        StorageKeys.KeyspaceStatePrefix.CopyTo(start);
        if (after.Length == StorageKeys.KeyspaceCutBytes)
        {
            // Keys of cuts and of states differ in their first byte only.
            after[1..].CopyTo(start[1..]);
            start[StorageKeys.KeyspaceCutBytes] = 0;
            length = start.Length;
        }

        using var iterator = new DbIterator(view, ColumnFamily.Meta, start[..length], StorageKeys.KeyspaceStateEnd);
        for (var more = iterator.Seek(start[..length]); more; more = iterator.Next())
        {
            if (Contains(iterator.Key[1..]) && !take(iterator.Key, iterator.Value))
            {
                return false;
            }
        }

        return true;
    }
}
