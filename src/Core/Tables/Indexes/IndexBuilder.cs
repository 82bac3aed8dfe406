using System.Collections.Immutable;
using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>Keeps one index equal to the rows of a table. For one thread at a time.</summary>
internal interface IIndexBuilder<T>
{
    TableIndex<T> Index { get; }

    void Add(in TableSlot<T> row);

    void Remove(in TableSlot<T> row);

    /// <summary>Never changes. <see cref="IndexBuilder{T, TKey}.Find"/> reads it.</summary>
    object Snapshot();
}

/// <summary>
/// Maps each key of an index to its rows. Few rows are an array, and many are a <see cref="TableMap"/> of their own, so that a change
/// copies little in either case.
/// </summary>
internal sealed class IndexBuilder<T, TKey>(TableIndex<T, TKey> index) : IIndexBuilder<T>
    where TKey : notnull
{
    private const int MaxArrayRows = 16;

    private readonly ImmutableDictionary<TKey, IReadOnlyCollection<KeyValuePair<string, T>>>.Builder _rows =
        ImmutableDictionary.CreateBuilder<TKey, IReadOnlyCollection<KeyValuePair<string, T>>>(index.Comparer);

    private readonly Dictionary<TKey, TableMapBuilder<T>> _maps = new(index.Comparer);

    /// <summary>The keys whose maps have changed since the last snapshot.</summary>
    private readonly HashSet<TKey> _changed = new(index.Comparer);

    public TableIndex<T> Index => index;

    public static IReadOnlyCollection<KeyValuePair<string, T>> Find(object snapshot, TKey key) =>
        ((ImmutableDictionary<TKey, IReadOnlyCollection<KeyValuePair<string, T>>>)snapshot).TryGetValue(key, out var rows) ? rows : [];

    public void Add(in TableSlot<T> row) => index.Visit(row.Value, (Builder: this, Row: row), static (key, to) => to.Builder.Add(key, to.Row));

    public void Remove(in TableSlot<T> row) =>
        index.Visit(row.Value, (Builder: this, Row: row.Key!), static (key, from) => from.Builder.Remove(key, from.Row));

    public object Snapshot()
    {
        foreach (var key in _changed)
        {
            if (_maps[key] is { Count: > 0 } map)
            {
                _rows[key] = new TableState<T>(map.Snapshot(), map.Count);
            }
            else
            {
                _rows.Remove(key);
                _maps.Remove(key);
            }
        }

        _changed.Clear();
        _changed.TrimExcess();
        return _rows.ToImmutable();
    }

    private void Add(TKey key, TableSlot<T> row)
    {
        if (!_maps.TryGetValue(key, out var map))
        {
            // A row can name one key twice.
            var others = Without(key, row.Key!);
            if (others.Length < MaxArrayRows)
            {
                _rows[key] = (KeyValuePair<string, T>[])[.. others, new(row.Key!, row.Value)];
                return;
            }

            _maps[key] = map = new();
            foreach (var other in others)
            {
                map.Set(other.Key, other.Value, 0);
            }
        }

        map.Set(row);
        _changed.Add(key);
    }

    private void Remove(TKey key, string row)
    {
        if (_maps.TryGetValue(key, out var map))
        {
            map.Remove(row);
            _changed.Add(key);
        }
        else if (Without(key, row) is [_, ..] others)
        {
            _rows[key] = others;
        }
        else
        {
            _rows.Remove(key);
        }
    }

    /// <summary>The rows of a key that has no map, except for one.</summary>
    private KeyValuePair<string, T>[] Without(TKey key, string row)
    {
        var rows = _rows.TryGetValue(key, out var found) ? (KeyValuePair<string, T>[])found : [];
        for (var i = 0; i < rows.Length; i++)
        {
            if (rows[i].Key == row)
            {
                return [.. rows.AsSpan(0, i), .. rows.AsSpan(i + 1)];
            }
        }

        return rows;
    }
}
