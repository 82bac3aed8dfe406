using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <content>All rows with a prefix.</content>
internal sealed partial class ApplyBatch
{
    /// <summary>
    /// Rows whose key begins with a prefix, as the batch sees them; one with a large value counts as several (<see cref="Limits.PrefixRowBytes"/>).
    /// Ends early where there are more than <paramref name="most"/>, or where <paramref name="looks"/> are used up: what it returns is then more than
    /// <paramref name="most"/>, or not all. Same state, same rows staged, same answer and same looks left, on every member.
    /// </summary>
    /// <param name="looks">What may be looked at: each one staged takes one, each row below the batch what it counts. Below 0: there was more.</param>
    public int CountRows(KeyspaceId keyspace, ReadOnlySpan<byte> prefix, int most, ref int looks) => Count(keyspace, prefix, most, ref looks, isWeighed: true);

    /// <summary>As <see cref="CountRows"/>, with each row counted once whatever its size. It takes as many looks.</summary>
    internal int CountKeys(KeyspaceId keyspace, ReadOnlySpan<byte> prefix, int most, ref int looks) => Count(keyspace, prefix, most, ref looks, isWeighed: false);

    private int Count(KeyspaceId keyspace, ReadOnlySpan<byte> prefix, int most, ref int looks, bool isWeighed)
    {
        looks -= _overlay.Count;
        if (looks < 0)
        {
            return 0;
        }

        var count = _overlay.CountRows(keyspace, prefix, isWeighed);

        // Read once: it must not push out of memory what others read often.
        using var rows = new RowCursor(Base, keyspace, prefix, from: default, to: default, fillsCache: false);
        var mayHaveParts = ValueKeys.IsAbove(prefix);
        for (var more = SeekFirst(rows, keyspace, prefix); more && count <= most; more = rows.Next())
        {
            if (mayHaveParts && ValueKeys.Include(rows.Key) && !rows.LeaveParts())
            {
                break;
            }

            var weight = WeightOf(rows.Row.ValueLength);
            looks -= weight;
            if (looks < 0)
            {
                break;
            }

            // One that is staged was counted above, or is gone.
            count += _overlay.TryGet(keyspace, rows.Key, out _) ? 0 : isWeighed ? weight : 1;
        }

        return count;
    }

    /// <summary>Moves to the first row with a prefix below the batch; false where there is none. What was deleted before it is passed once, and not by each count.</summary>
    private bool SeekFirst(in RowCursor rows, KeyspaceId keyspace, ReadOnlySpan<byte> prefix)
    {
        var start = _empty.Pass(keyspace, prefix);
        if (start.Length > Limits.MaxKeyBytes || !start.StartsWith(prefix))
        {
            return false;
        }

        var isThere = rows.Seek(start);
        if (_overlay.TrackAll && !(isThere && rows.Key.SequenceEqual(start)))
        {
            _empty.Add(keyspace, prefix, isThere ? rows.Key : default);
            _overlay.Fill(_empty, keyspace);
        }

        return isThere;
    }

    /// <summary>Bytes of the value of a key, as the batch sees it; -1 where the key does not exist.</summary>
    /// <param name="readBytes">Of the value that had to be read for that: none of one that is staged.</param>
    internal int ValueBytes(KeyspaceId keyspace, ReadOnlySpan<byte> key, out int readBytes)
    {
        readBytes = 0;
        if (_overlay.TryGet(keyspace, key, out var staged))
        {
            return staged.Exists ? staged.ValueBytes : -1;
        }

        using var row = Base.Get(keyspace, key);
        if (!row.Found)
        {
            return -1;
        }

        readBytes = row.Row.Value.Length;
        return row.Row.IsReference ? (int)ValueReference.Read(row.Row.Value).LengthBytes : readBytes;
    }

    /// <summary>As how many rows one counts.</summary>
    internal static int WeightOf(int valueBytes) => 1 + (valueBytes / Limits.PrefixRowBytes);

    /// <summary>
    /// One range in place of a row each: a replica need not look for what is there, and the batch stays small. Who applies a record does not count;
    /// the hub has.
    /// </summary>
    private void StagePrefixDelete(in RecordHeader header, ReadOnlySpan<byte> prefix)
    {
        KeyspaceRows.DeletePrefix(_batch, Family(ColumnFamily.Data), header.Keyspace, prefix);
        _keeper.OnPrefixDelete(header.Keyspace, prefix);
        var first = KeptRows.KeyOf(header.Keyspace, prefix);
        _deletedPrefixes.Add(first);
        NoteDeleted(header.Keyspace, new(first, StorageKeys.Behind(first.ToArray()).ToArray(), DeletedSpans.MinDeletions));
        _overlay.DeletePrefix(header.Keyspace, header.Revision, prefix);
    }
}
