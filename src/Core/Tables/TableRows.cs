using System.Buffers;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Builds the states of a table from one load and the changes after it. It waits for nothing. It throws
/// <see cref="OutOfMemoryException"/> if the rows do not fit, and is of no use afterwards. For one thread at a time, except for
/// <see cref="Prepare"/>.
/// </summary>
/// <param name="served">The state of an earlier load, from which invalid keys keep their values during this one; null for none.</param>
/// <param name="onInvalid">Gets each invalid put, with the reason.</param>
internal sealed class TableRows<T>(TableParser<T> parser, TableState<T>? served, HeapGuard heap, Action<Change.Put, string> onInvalid)
{
    private const int BytesOfRow = 64;

    /// <summary>If so many rows fail and none parses, or all lack a property, the cause is not a typo.</summary>
    private const int ManyRows = 10;

    // Measuring after each small row would slow down a load.
    private const int MeasuredRows = 32;
    private const int MeasuredBytes = 16 << 10;

    private readonly TableContent<T> _content = new(parser.Indexes, heap.Permits);
    private readonly ImmutableDictionary<Key, string>.Builder _invalid = ImmutableDictionary.CreateBuilder<Key, string>();
    private readonly SortedSet<Key> _invalidInOrder = [];

    /// <summary>The invalid keys whose values fit the type, and that only the application rejects.</summary>
    private readonly HashSet<Key> _rejected = [];
    private volatile TableState<T>? _served = served;

    /// <summary>The map from before the prefix deletes of the revision that is being applied; null if it has none.</summary>
    private TableSlot<T>[][][]? _before;

    /// <summary>Null while there are changes that no state has.</summary>
    private TableState<T>? _state;
    private long _invalidBytes;
    private string _lastReason = "";

    /// <summary>That of the rows' revisions.</summary>
    public HistoryId History { get; init; }

    /// <summary>True if the served state is of the same copy and history, so that a row with an old revision is the same in both.</summary>
    public bool ContinuesServed { get; init; }

    /// <inheritdoc cref="TableOptions{T}.MaxBytes"/>
    public long MaxBytes { get; init; } = long.MaxValue;

    public long Bytes => Map.Bytes + _invalidBytes;

    /// <summary>Says why the type does not fit the data at all; null if it may fit.</summary>
    public string? Mismatch => Map.Count == 0 && _rejected.Count == 0 && _invalid.Count >= ManyRows && _invalid.First() is var (key, reason)
        ? $"None of its {_invalid.Count} values can be read as {JsonShape.NameOf(typeof(T))}. For example, key '{key}': "
            + $"{reason} Correct the type or the data, or set a Prefix that selects the right keys."
        : Map.Count >= ManyRows && parser.Census.FindNeverFilled(ManyRows) is { } property
            ? $"None of its {Map.Count} values has the property {property}. Correct the data, or give that parameter a default value. "
                + "If it is the key column, import with --keep-key-column."
            : null;

    private TableMapBuilder<T> Map => _content.Map;

    /// <inheritdoc cref="IFollowedRows.Prepare"/>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public Action Prepare(RowBlock page)
    {
        // Near the limit of the heap, each row is parsed just before it is measured.
        if (!parser.IsThreadSafe || !heap.IsSpacious)
        {
            return () => Add(page, ahead: default, takenAhead: 0);
        }

        var (allocated, census, count) = (GC.GetAllocatedBytesForCurrentThread(), new PropertyCensus(), page.Count);
        var parsed = ArrayPool<ParsedRow>.Shared.Rent(count);
        var reader = page.Read();
        for (var i = 0; reader.Next(); i++)
        {
            parsed[i] = Parse(reader.Key, reader.Row, census, isOfPage: true);
        }

        allocated = GC.GetAllocatedBytesForCurrentThread() - allocated;
        return () =>
        {
            parser.Census.Append(census);
            Add(page, parsed.AsSpan(0, count), allocated);
            parsed.AsSpan(0, count).Clear();
            ArrayPool<ParsedRow>.Shared.Return(parsed);
        };
    }

    /// <inheritdoc cref="IFollowedRows.Apply"/>
    public void Apply(RowBlock changes, bool endsRevision = true) => Add(changes, ahead: default, takenAhead: 0, endsRevision);

    /// <summary>States without a change between them have the same <see cref="TableState{T}.Segments"/>.</summary>
    public TableState<T> StateAt(LogPosition position)
    {
        _served = null;
        heap.OnPublished();
        return _state = new(_state?.Segments ?? Map.Snapshot(), Map.Count)
        {
            Position = position, InvalidKeys = _invalid.ToImmutable(), Indexes = _state?.Indexes ?? _content.SnapshotIndexes(),
        };
    }

    /// <param name="ahead">The rows of the block, if they are parsed already.</param>
    /// <param name="takenAhead">The memory that they have taken.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Add(RowBlock block, ReadOnlySpan<ParsedRow> ahead, long takenAhead, bool endsRevision = true)
    {
        var (mark, measuredAt, count) = (Measure(), 0, block.Count);
        var reader = block.Read();
        mark.Taken -= takenAhead;
        for (var i = 0; reader.Next(); i++)
        {
            _state = null;
            switch (reader.State)
            {
                case RowState.Found when ahead.IsEmpty:
                    heap.BeforeValue(reader.Row.Stored.Length);
                    Put(reader.Key, reader.Row, Parse(reader.Key, reader.Row, parser.Census, block.IsPage));
                    break;
                case RowState.Found:
                    Put(reader.Key, reader.Row, ahead[i]);
                    break;
                case RowState.PrefixDeleted:
                    DeletePrefix(reader.Key);
                    break;
                default:
                    Delete(reader.Key);
                    break;
            }

            if (i + 1 == count || (ahead.IsEmpty && (i % MeasuredRows == MeasuredRows - 1 || reader.Offset - measuredAt >= MeasuredBytes)))
            {
                var now = Measure();
                heap.AfterChange(now.Taken - mark.Taken, now.Stored - mark.Stored, Map.OwedBytes);
                (mark, measuredAt) = (now, reader.Offset);
            }
        }

        if (endsRevision)
        {
            _before = null;
            ThrowIfTooLarge();
        }
    }

    /// <summary>Not within a transaction, which may put its new rows before it deletes the old ones.</summary>
    private void ThrowIfTooLarge()
    {
        if (Bytes > MaxBytes)
        {
            throw new TooManyBytesException();
        }
    }

    private (long Taken, long Stored) Measure() => (GC.GetAllocatedBytesForCurrentThread() + Map.OwedBytes, Bytes);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private ParsedRow Parse(ReadOnlySpan<byte> key, in RowContent row, PropertyCensus census, bool isOfPage)
    {
        if (TextOf(key) is not { } text)
        {
            return new(default, "The key is not UTF-8.", IsChecked: false);
        }

        // An unchanged value is shared with the served state, so that a second load does not need its memory again.
        var (hash, bytes) = (TableMap.HashOf(text), BytesOfRow + key.Length + row.Stored.Length);
        if (isOfPage && ContinuesServed && _served is { } earlier && row.Revision <= earlier.Revision
            && (earlier.Invalid.Count == 0 || !earlier.Invalid.ContainsKey(Key.From(key))) && earlier.TryGetValue(text, out var unchanged))
        {
            return new(new(text, unchanged, hash, bytes), null, IsChecked: true);
        }

        var problem = parser.TryParse(text, row, History, census, out var value);
        return new(new(text, value!, hash, bytes), problem, IsChecked: false);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Put(ReadOnlySpan<byte> key, in RowContent row, in ParsedRow parsed)
    {
        ForgetInvalid(key);
        var text = parsed.Slot.Key;
        if ((parsed.Problem ?? (parsed.IsChecked ? null : parser.Check(text!, parsed.Slot.Value))) is not { } reason)
        {
            _content.Set(parsed.Slot);
            return;
        }

        // Most invalid rows have the same reason, and share its text.
        var put = new Change.Put(Key.From(key), TableParser<T>.EntryOf(row, History));
        _invalid[put.Key] = _lastReason = reason == _lastReason ? _lastReason : reason;
        _invalidInOrder.Add(put.Key);
        if (parsed.Problem is null)
        {
            _rejected.Add(put.Key);
        }

        _invalidBytes += BytesOfRow + key.Length;
        onInvalid(put, reason);
        if (text is not null && (_served?.Segments ?? _before) is { } earlier && Map.Find(text).Key is null
            && TableMap.Find(earlier, text) is { Key: not null } last)
        {
            _content.Set(last);
        }
    }

    private void Delete(ReadOnlySpan<byte> key)
    {
        ForgetInvalid(key);
        if (TextOf(key) is { } text)
        {
            _content.Remove(text);
        }
    }

    private void DeletePrefix(ReadOnlySpan<byte> prefix)
    {
        // A transaction that replaces a prefix must not take the last valid value from a key that it puts again.
        _before ??= Map.Snapshot();
        if (_invalid.Count > 0)
        {
            var last = Key.From([.. prefix, .. Enumerable.Repeat(byte.MaxValue, Limits.MaxKeyBytes - prefix.Length)]);
            _invalidInOrder.GetViewBetween(Key.From(prefix), last).ToList().ForEach(key => ForgetInvalid(key.Span));
        }

        _content.RemovePrefix(prefix);
    }

    private void ForgetInvalid(ReadOnlySpan<byte> key)
    {
        if (_invalid.Count > 0 && Key.From(key) is var invalid && _invalid.Remove(invalid))
        {
            _invalidInOrder.Remove(invalid);
            _rejected.Remove(invalid);
            _invalidBytes -= BytesOfRow + key.Length;
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static string? TextOf(ReadOnlySpan<byte> key) => Utf8.IsValid(key) ? Encoding.UTF8.GetString(key) : null;

    /// <param name="Problem">Why the row does not fit the type, or null.</param>
    /// <param name="IsChecked">True if the application has accepted the value before.</param>
    private readonly record struct ParsedRow(TableSlot<T> Slot, string? Problem, bool IsChecked);
}

/// <summary>The keys of a table exceed its <see cref="TableOptions{T}.MaxBytes"/>. A follower treats that like a full heap.</summary>
internal sealed class TooManyBytesException : OutOfMemoryException;
