using System.Collections.Immutable;
using System.Text;
using System.Text.Unicode;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Builds the states of a table from the changes of one watch. It waits for nothing. For one thread at a time.</summary>
/// <param name="served">The state of an earlier watch, from which invalid keys keep their values during the load; null for none.</param>
/// <param name="onInvalid">Gets each invalid put, with the reason.</param>
internal sealed class TableRows<T>(
    TableParser<T> parser, TableState<T>? served, HeapGuard heap, Action<Change.Put, string> onInvalid)
{
    private const int BytesOfRow = 64;

    /// <summary>If so many rows fail and none parses, or all lack a property, the cause is not a typo.</summary>
    private const int ManyRows = 10;

    // Measuring after each small row would slow down a load.
    private const int MeasuredRows = 32;
    private const int MeasuredBytes = 16 << 10;

    private readonly TableMapBuilder<T> _map = new(heap.Permits);
    private readonly ImmutableDictionary<Key, string>.Builder _invalid = ImmutableDictionary.CreateBuilder<Key, string>();
    private TableState<T>? _served = served;

    /// <summary>Null while there are changes that no state has.</summary>
    private TableSlot<T>[][][]? _snapshot;
    private long _invalidBytes;
    private string _lastReason = "";
    private bool _hasParsed;

    public long Bytes => _map.Bytes + _invalidBytes;

    /// <summary>Says why the type does not fit the data at all; null if it may fit.</summary>
    public string? Mismatch => !_hasParsed && _invalid.Count >= ManyRows && _invalid.First() is var (key, reason)
        ? $"None of its {_invalid.Count} values can be read as {JsonShape.NameOf(typeof(T))}. For example, key '{key}': "
            + $"{reason} Correct the type or the data, or set a Prefix that selects the right keys."
        : _map.Count >= ManyRows && parser.Census.FindNeverFilled(ManyRows) is { } property
            ? $"None of its {_map.Count} values has the property {property}. Correct the data, or give that parameter a default value. "
                + "If it is the key column, import with --keep-key-column."
            : null;

    /// <summary>
    /// Applies the changes of one revision, or one part of a load. Throws <see cref="OutOfMemoryException"/> if they do
    /// not fit into the heap. This object is of no use afterwards.
    /// </summary>
    /// <param name="continuesServed">True if the changes are rows of the served state's keyspace, at its revision or a later one.</param>
    public void Apply(IReadOnlyList<Change> changes, bool continuesServed = false)
    {
        // A transaction that replaces a prefix must not take the last valid value from a key that it puts again.
        var before = changes.Any(change => change is Change.PrefixDeleted) ? _map.Snapshot() : null;
        var (mark, received, count) = (Measure(), 0L, 0);
        foreach (var change in changes)
        {
            _snapshot = null;
            switch (change)
            {
                case Change.Put put:
                    received += put.Entry.Length;
                    Put(put, before, continuesServed);
                    break;
                case Change.Deleted(var key):
                    Delete(key);
                    break;
                case Change.PrefixDeleted(var prefix):
                    DeletePrefix(prefix);
                    break;
            }

            if (++count % MeasuredRows == 0 || received >= MeasuredBytes || count == changes.Count)
            {
                // A value may keep the bytes that were received for it.
                var now = Measure();
                heap.AfterChange(now.Taken - mark.Taken + received, now.Stored - mark.Stored, _map.OwedBytes);
                (mark, received) = (now, 0);
            }
        }
    }

    /// <summary>States without a change between them have the same <see cref="TableState{T}.Segments"/>.</summary>
    public TableState<T> StateAt(LogPosition position)
    {
        _served = null;
        heap.OnPublished();
        return new(_snapshot ??= _map.Snapshot(), _map.Count) { Position = position, InvalidKeys = _invalid.ToImmutable() };
    }

    private (long Taken, long Stored) Measure() => (GC.GetAllocatedBytesForCurrentThread() + _map.OwedBytes, Bytes);

    private void Put(Change.Put put, TableSlot<T>[][][]? before, bool continuesServed)
    {
        var (key, entry) = put;
        var text = TextOf(key);
        ForgetInvalid(key);

        // An unchanged value is shared with the served state, so that a second load does not need its memory again.
        if (continuesServed && entry.Revision <= _served?.Revision && text is not null
            && !_served.Invalid.ContainsKey(key) && _served.TryGetValue(text, out var unchanged))
        {
            _map.Set(text, unchanged, BytesOf(key) + entry.Length);
            return;
        }

        heap.BeforeValue(entry.Length);
        var problem = parser.TryParse(text, entry, out var value);
        _hasParsed |= problem?.IsParsed != false;
        if (problem is not { Reason: var reason })
        {
            _map.Set(text!, value!, BytesOf(key) + entry.Length);
            return;
        }

        // Most invalid rows have the same reason, and share its text.
        _invalid[key] = _lastReason = reason == _lastReason ? _lastReason : reason;
        _invalidBytes += BytesOf(key);
        onInvalid(put, reason);
        if (text is not null && (_served?.Segments ?? before) is { } earlier && _map.Find(text).Key is null
            && TableMap.Find(earlier, text) is { Key: not null } last)
        {
            _map.Set(last.Key, last.Value, last.Bytes);
        }
    }

    private void Delete(Key key)
    {
        ForgetInvalid(key);
        if (TextOf(key) is { } text)
        {
            _map.Remove(text);
        }
    }

    private void DeletePrefix(Key prefix)
    {
        _invalid.Keys.Where(key => key.Span.StartsWith(prefix.Span)).ToList().ForEach(ForgetInvalid);
        if (TextOf(prefix) is { } text)
        {
            _map.RemoveWhere(key => key.StartsWith(text, StringComparison.Ordinal));
        }
        else
        {
            // A prefix may end inside a character.
            _map.RemoveWhere(key => Encoding.UTF8.GetBytes(key).AsSpan().StartsWith(prefix.Span));
        }
    }

    private void ForgetInvalid(Key key)
    {
        if (_invalid.Count > 0 && _invalid.Remove(key))
        {
            _invalidBytes -= BytesOf(key);
        }
    }

    private static int BytesOf(Key key) => BytesOfRow + key.Span.Length;

    private static string? TextOf(Key key) => Utf8.IsValid(key.Span) ? Encoding.UTF8.GetString(key.Span) : null;
}
