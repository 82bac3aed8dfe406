using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>The differences of a replacement that wait for its one transaction.</summary>
internal sealed class HeldRows(int maxRows)
{
    /// <summary>What the format adds at most to a mutation, and to a transaction.</summary>
    public const int RowOverheadBytes = 16, HeadBytes = 4_096;

    private readonly Dictionary<Key, ImportRow> _rows = [];
    private long _bytes = HeadBytes;
    private int _count;

    /// <summary>True if all rows fit into one transaction, including those that were taken.</summary>
    public bool Fits => _count <= maxRows && _bytes <= Limits.MaxTransactionBytes;

    public HashSet<Key> CopyKeys() => [.. _rows.Keys];

    public void Add(ImportRow row)
    {
        _rows.Add(row.Key, row);
        _count++;
        _bytes += row.Bytes + RowOverheadBytes;
    }

    /// <summary>Returns the row of a key, or null.</summary>
    public ImportRow? Remove(Key key)
    {
        if (_rows.Count == 0 || !_rows.Remove(key, out var row))
        {
            return null;
        }

        _count--;
        _bytes -= row.Bytes + RowOverheadBytes;
        return row;
    }

    /// <summary>Returns the rows in the order of the input, and the deletions last.</summary>
    public List<ImportRow> Take()
    {
        List<ImportRow> rows = [.. _rows.Values.OrderBy(row => row.Line)];
        _rows.Clear();
        return rows;
    }
}
