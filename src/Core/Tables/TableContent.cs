using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;
using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>The valid rows of a table: its map, the order of its keys and its indexes, which change together. For one thread at a time.</summary>
internal sealed class TableContent<T>
{
    private readonly KeyOrder _order;
    private readonly IIndexBuilder<T>[] _indexes;

    /// <param name="permits">As for <see cref="TableMapBuilder{T}"/>.</param>
    public TableContent(IEnumerable<TableIndex<T>> indexes, Func<long, bool> permits)
    {
        Map = new(permits);
        (_order, _indexes) = (new(Map.FindKeys), [.. indexes.Select(index => index.NewBuilder())]);
    }

    /// <summary>Only for reading.</summary>
    public TableMapBuilder<T> Map { get; }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Set(in TableSlot<T> row)
    {
        var replaced = Map.Set(row);
        if (replaced.Key is null)
        {
            _order.Add(row.Key!, row.Hash);
        }

        foreach (var index in _indexes)
        {
            if (replaced.Key is not null)
            {
                index.Remove(replaced);
            }

            index.Add(row);
        }
    }

    public void Remove(string key)
    {
        if (Map.Remove(key) is not { Key: not null } row)
        {
            return;
        }

        _order.Remove(key, row.Hash);
        foreach (var index in _indexes)
        {
            index.Remove(row);
        }
    }

    public void RemovePrefix(ReadOnlySpan<byte> prefix)
    {
        // A prefix may end inside a character. The keys that have its whole characters are then compared by their bytes.
        var text = new char[prefix.Length];
        var status = Utf8.ToUtf16(prefix, text, out _, out var length, replaceInvalidSequences: false, isFinalBlock: false);
        foreach (var key in status == OperationStatus.InvalidData ? [] : _order.WithPrefix(new(text, 0, length)))
        {
            if (status == OperationStatus.Done || Encoding.UTF8.GetBytes(key).AsSpan().StartsWith(prefix))
            {
                Remove(key);
            }
        }
    }

    public (TableIndex<T> Index, object Rows)[] SnapshotIndexes() =>
        _indexes is [] ? [] : Array.ConvertAll(_indexes, builder => (builder.Index, builder.Snapshot()));
}
