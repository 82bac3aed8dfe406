using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>
/// Changes the <see cref="TableMap"/> of a table. Invariant: a segment that a snapshot has is never changed; the first change after
/// a snapshot copies it. For one thread at a time.
/// </summary>
/// <param name="permits">Says whether the heap has space for so many more bytes. Null if it always has.</param>
internal sealed class TableMapBuilder<T>(Func<long, bool>? permits = null)
{
    /// <summary>The copy of a changed segment survives, so its size decides how long garbage collections pause.</summary>
    private const int SegmentRows = 16;

    /// <summary>Beyond this many, segments get more rows, because a lookup is fast only if the processor's cache has their lengths.</summary>
    private const int MaxSmallSegments = 4_096;
    private const int LargeSegmentRows = 64;

    /// <summary>Leaves enough bits of the hash for the slot.</summary>
    private const int MaxSegments = 1 << 18;

    /// <summary>A list of so many rows is not yet a large object, whose garbage only a full collection removes.</summary>
    private const int ScannedRows = 2_048;

    private static readonly TableSlot<T>[] s_empty = new TableSlot<T>[1];

    private TableSlot<T>[][] _segments = [s_empty];
    private int[] _counts = [0];
    private bool[] _isOwn = [false];

    /// <summary>The groups of the last snapshot. A group is null if one of its segments has changed since.</summary>
    private TableSlot<T>[][]?[] _groups = [null];

    /// <summary>
    /// The first rows, for as long as their keys ascend and are therefore distinct, as in a scan. They are placed together, because new
    /// objects that are scattered over old segments make each garbage collection slow. Null once they are placed.
    /// </summary>
    private List<List<TableSlot<T>>>? _scanned = [[]];

    /// <summary>Up to this count, the segments grow instead of being split, because the heap had no space for a second map.</summary>
    private long _unsplitRows;

    public int Count { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>The memory that the segments of the rows will take, if those are not placed yet.</summary>
    public long OwedBytes => _scanned is null ? 0 : SegmentBytes;

    private long SegmentBytes => 3L * Count * Unsafe.SizeOf<TableSlot<T>>();

    /// <summary>Starts from the segments of a state, and shares those that it does not change. It does not count bytes.</summary>
    public static TableMapBuilder<T> From(TableState<T> state)
    {
        TableSlot<T>[][] segments = [.. state.Segments.SelectMany(group => group)];
        return new(permits: _ => false)
        {
            _segments = segments,
            _counts = Array.ConvertAll(segments, segment => segment.Count(slot => slot.Key is not null)),
            _isOwn = new bool[segments.Length],
            _groups = [.. state.Segments],
            _scanned = null,
            Count = state.Count,
        };
    }

    public TableSlot<T> Find(string key)
    {
        PlaceScanned();
        var hash = TableMap.HashOf(key);
        var segment = _segments[(int)hash & (_segments.Length - 1)];
        return segment[TableMap.PlaceOf(segment, hash, key)];
    }

    public TableSlot<T>[][][] Snapshot()
    {
        PlaceScanned();
        var size = _segments.Length / _groups.Length;
        for (var i = 0; i < _groups.Length; i++)
        {
            if (_groups[i] is null)
            {
                _groups[i] = _segments[(i * size)..((i + 1) * size)];
                _isOwn.AsSpan(i * size, size).Clear();
            }
        }

        return _groups[..]!;
    }

    /// <summary>Returns the row that it replaces, or a free slot.</summary>
    public TableSlot<T> Set(string key, T value, int bytes) => Set(new(key, value, TableMap.HashOf(key), bytes));

    /// <inheritdoc cref="Set(string, T, int)"/>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public TableSlot<T> Set(in TableSlot<T> row)
    {
        var (key, hash) = (row.Key!, row.Hash);
        if (_scanned is [.., var last] && (Count == 0 || ByteOrder.Instance.Compare(last[^1].Key, key) < 0))
        {
            if (last.Count == ScannedRows)
            {
                _scanned.Add(last = new(ScannedRows));
            }

            last.Add(row);
            Count++;
            Bytes += row.Bytes;
            return default;
        }

        PlaceScanned();
        if (AreTooFew(_segments.Length) && Count > _unsplitRows)
        {
            Split();
        }

        var number = (int)hash & (_segments.Length - 1);
        var segment = Open(number);
        ref var slot = ref segment[TableMap.PlaceOf(segment, hash, key)];
        if (slot.Key is null)
        {
            _counts[number]++;
            Count++;
        }

        var replaced = slot;
        Bytes += row.Bytes - replaced.Bytes;
        slot = row;
        return replaced;
    }

    /// <summary>Returns the row that it removes, or a free slot.</summary>
    public TableSlot<T> Remove(string key)
    {
        if (Find(key) is not { Key: not null } row)
        {
            return default;
        }

        var number = (int)row.Hash & (_segments.Length - 1);
        var segment = Open(number);
        var place = TableMap.PlaceOf(segment, row.Hash, key);
        segment[place] = default;
        _counts[number]--;
        Count--;
        Bytes -= row.Bytes;

        // A search ends at a free slot, so the rows behind the gap are placed again.
        while (segment[place = (place + 1) % segment.Length] is { Key: not null } next)
        {
            segment[place] = default;
            Place(segment, next);
        }

        return row;
    }

    /// <summary>Adds the keys that have a hash to a list. There is rarely more than one.</summary>
    public void FindKeys(uint hash, List<string> keys)
    {
        PlaceScanned();
        var segment = _segments[(int)hash & (_segments.Length - 1)];
        for (var place = TableMap.HomeOf(hash, segment.Length); segment[place].Key is { } key; place = (place + 1) % segment.Length)
        {
            if (segment[place].Hash == hash)
            {
                keys.Add(key);
            }
        }
    }

    /// <summary>Returns a segment that may be changed, and that is at most 60 % full with one more row.</summary>
    private TableSlot<T>[] Open(int number)
    {
        var (segment, rows) = (_segments[number], _counts[number] + 1);
        if (rows * 5L > segment.Length * 3L || rows * 8L < segment.Length)
        {
            var resized = NewSegment(rows);
            foreach (var slot in segment)
            {
                Place(resized, slot);
            }

            _segments[number] = resized;
        }
        else if (!_isOwn[number])
        {
            _segments[number] = segment[..];
        }

        _isOwn[number] = true;
        _groups[number / TableMap.GroupSize] = null;
        return _segments[number];
    }

    private void Split()
    {
        if (permits?.Invoke(SegmentBytes) == false)
        {
            _unsplitRows = 2L * Count;
            return;
        }

        Rebuild(_segments, static segment => segment);
    }

    private void PlaceScanned()
    {
        if (_scanned is not null)
        {
            Rebuild(_scanned, static rows => CollectionsMarshal.AsSpan(rows));
            _scanned = null;
        }
    }

    private bool AreTooFew(int segments) =>
        Count > segments * (segments < MaxSmallSegments ? SegmentRows : LargeSegmentRows) && segments < MaxSegments;

    private delegate ReadOnlySpan<TableSlot<T>> SlotsOf<in TPart>(TPart part);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Rebuild<TPart>(IEnumerable<TPart> parts, SlotsOf<TPart> slotsOf)
    {
        var segments = _segments.Length;
        while (AreTooFew(segments))
        {
            segments *= 2;
        }

        _groups = new TableSlot<T>[Math.Max(1, segments / TableMap.GroupSize)][][];
        _counts = new int[segments];
        foreach (var part in parts)
        {
            foreach (ref readonly var row in slotsOf(part))
            {
                _counts[(int)row.Hash & (segments - 1)] += row.Key is null ? 0 : 1;
            }
        }

        _segments = Array.ConvertAll(_counts, NewSegment);
        _isOwn = Array.ConvertAll(_counts, _ => true);
        foreach (var part in parts)
        {
            foreach (ref readonly var row in slotsOf(part))
            {
                Place(_segments[(int)row.Hash & (segments - 1)], row);
            }
        }
    }

    private static TableSlot<T>[] NewSegment(int rows) => new TableSlot<T>[(11 * rows / 4) + 1];

    /// <summary>Adds a row that the segment does not have.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void Place(TableSlot<T>[] segment, in TableSlot<T> row)
    {
        if (row.Key is null)
        {
            return;
        }

        var place = TableMap.HomeOf(row.Hash, segment.Length);
        while (segment[place].Key is not null)
        {
            place = (place + 1) % segment.Length;
        }

        segment[place] = row;
    }
}
