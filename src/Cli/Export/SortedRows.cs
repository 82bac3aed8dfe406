using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Export;

/// <summary>
/// The rows that a sequence of changes leads to, in key order and with bounded memory. Puts that arrive in key order, as those of a scan
/// do, go to a spool. Of the other changes the keys stay in memory, until they are so many that they are merged into a new spool.
/// </summary>
/// <param name="directory">For temporary files.</param>
/// <param name="memoryBytes">For each of the two spools, and for the keys.</param>
internal sealed class SortedRows(string directory, long memoryBytes = 16 << 20) : IDisposable
{
    /// <summary>About what a key takes in memory beside its bytes.</summary>
    private const int OverheadBytes = 96;

    /// <summary>The place in <see cref="_later"/> of each key that has changed; null if it was deleted.</summary>
    private readonly SortedDictionary<Key, long?> _changed = [];
    private readonly SortedSet<Key> _deletedPrefixes = [];
    private RowSpool _ordered = new(directory, memoryBytes);
    private RowSpool _later = new(directory, memoryBytes);
    private Key _lastOrdered;
    private long _keyBytes;

    /// <summary>True until the first change.</summary>
    public bool IsUntouched { get; private set; } = true;

    public void Apply(Change change)
    {
        IsUntouched = false;
        switch (change)
        {
            case Change.Put(var key, var entry) when _keyBytes == 0 && key.Span.SequenceCompareTo(_lastOrdered.Span) > 0:
                _ordered.Append(key, entry);
                _lastOrdered = key;
                return;
            case Change.Put(var key, var entry):
                Note(key, _later.Append(key, entry));
                break;
            case Change.Deleted(var key):
                Note(key, null);
                break;
            case Change.PrefixDeleted(var prefix):
                _changed.Keys.Where(key => key.Span.StartsWith(prefix.Span)).ToList().ForEach(key => _changed.Remove(key));
                _deletedPrefixes.Add(prefix);
                _keyBytes += prefix.Span.Length + OverheadBytes;
                break;
        }

        if (_keyBytes > memoryBytes)
        {
            Merge();
        }
    }

    /// <summary>It can be called repeatedly, after the last change.</summary>
    public IEnumerable<Row> Read()
    {
        using var changed = _changed.GetEnumerator();
        using var ordered = ReadUndeleted().GetEnumerator();
        var (hasChanged, hasOrdered) = (changed.MoveNext(), ordered.MoveNext());
        while (hasChanged || hasOrdered)
        {
            var order = !hasChanged ? -1 : !hasOrdered ? 1 : ordered.Current.Key.CompareTo(changed.Current.Key);
            if (order < 0)
            {
                yield return ordered.Current;
            }
            else if (changed.Current.Value is { } place)
            {
                yield return _later.ReadAt(place);
            }

            hasOrdered = order <= 0 ? ordered.MoveNext() : hasOrdered;
            hasChanged = order >= 0 ? changed.MoveNext() : hasChanged;
        }
    }

    /// <summary>Forgets all rows.</summary>
    public void Clear() => StartWith(new(directory, memoryBytes), default);

    public void Dispose()
    {
        _ordered.Dispose();
        _later.Dispose();
    }

    private void Note(Key key, long? place)
    {
        _keyBytes += _changed.ContainsKey(key) ? 0 : key.Span.Length + OverheadBytes;
        _changed[key] = place;
    }

    private IEnumerable<Row> ReadUndeleted()
    {
        var prefixes = new Queue<Key>(_deletedPrefixes);
        foreach (var row in _ordered.ReadAll())
        {
            while (prefixes.TryPeek(out var passed) && passed.CompareTo(row.Key) < 0 && !row.Key.Span.StartsWith(passed.Span))
            {
                prefixes.Dequeue();
            }

            if (!prefixes.TryPeek(out var prefix) || !row.Key.Span.StartsWith(prefix.Span))
            {
                yield return row;
            }
        }
    }

    private void Merge()
    {
        var (merged, last) = (new RowSpool(directory, memoryBytes), default(Key));
        try
        {
            foreach (var (key, entry) in Read())
            {
                merged.Append(key, entry);
                last = key;
            }
        }
        catch
        {
            merged.Dispose();
            throw;
        }

        StartWith(merged, last);
    }

    private void StartWith(RowSpool ordered, Key last)
    {
        Dispose();
        (_ordered, _later, _lastOrdered, _keyBytes) = (ordered, new(directory, memoryBytes), last, 0);
        _changed.Clear();
        _deletedPrefixes.Clear();
    }
}
