using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// Finds the ranges of keys whose table files have only deleted rows, as after the deletion of a keyspace or a prefix. A compaction of
/// such a range writes almost nothing, so it frees space on a disk that has no room for a copy of the tables.
/// </summary>
internal static class DeadRanges
{
    /// <summary>The ranges in the order of their keys. Both bounds belong to a range. Throws <see cref="StorageException"/>.</summary>
    public static List<(byte[] First, byte[] Last)> Find(View view, ColumnFamily family)
    {
        List<(byte[] First, byte[] Last)> ranges = [];
        var tables = view.Database.Tables(family);
        tables.Sort(static (a, b) => a.FirstKey.AsSpan().SequenceCompareTo(b.FirstKey));
        foreach (var table in tables.Where(table => !HasRow(view, family, table.FirstKey, table.LastKey)))
        {
            if (ranges is not [.., var (first, last)] || HasRow(view, family, last, table.FirstKey))
            {
                ranges.Add((table.FirstKey, table.LastKey));
            }
            else if (table.LastKey.AsSpan().SequenceCompareTo(last) > 0)
            {
                ranges[^1] = (first, table.LastKey);
            }
        }

        return ranges;
    }

    private static bool HasRow(View view, ColumnFamily family, byte[] first, byte[] last)
    {
        using var rows = new DbIterator(view, family, first, [.. last, 0], fillsCache: false);
        return rows.Seek(first);
    }
}
