using System.Collections;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>
/// The keys of a table at exactly one revision. It never changes. Keys are case-sensitive, and are enumerated in no particular order.
/// A lookup takes no lock and allocates nothing.
/// </summary>
[SuppressMessage("Naming", "CA1710", Justification = "It is the state of a table, with its revision.")]
[Newtonsoft.Json.JsonDictionary(IsReference = false)]
public sealed class TableState<T> : IReadOnlyDictionary<string, T>
{
    private Dictionary<Key, string>? _invalidKeys;

    /// <summary>Of a state that no table has built, such as that of a fake.</summary>
    private ImmutableDictionary<TableIndex<T>, object>? _builtIndexes;

    /// <summary>Creates a state for a fake of <see cref="ITable{T}"/>.</summary>
    public TableState(IEnumerable<KeyValuePair<string, T>> rows)
    {
        ArgumentNullException.ThrowIfNull(rows);
        var map = new TableMapBuilder<T>();
        foreach (var (key, value) in rows)
        {
            map.Set(new(key), value, 0);
        }

        (Segments, Count) = (map.Snapshot(), map.Count);
    }

    internal TableState(TableSlot<T>[][][] segments, int count) => (Segments, Count) = (segments, count);

    /// <summary>A revision at which the keys were as in this state. In a staged keyspace, it does not grow while they stay the same.</summary>
    public Revision Revision => Position.Revision;

    /// <summary>Pass it to <see cref="ReadOptions.AtLeast"/> for a read that is not older than this state.</summary>
    public LogPosition Position { get; init; }

    /// <summary>
    /// The keys whose stored values are invalid, or that are not UTF-8, with the reasons. The state has the last valid value of such
    /// a key, or lacks the key if the table has seen none.
    /// </summary>
    public IReadOnlyDictionary<Key, string> InvalidKeys { get => _invalidKeys ??= new(Invalid); init => Invalid = value; }

    /// <summary>Is shared between states. Callers get a plain dictionary, which the storage of a grain can read back.</summary>
    internal IReadOnlyDictionary<Key, string> Invalid { get; private init; } = ImmutableDictionary<Key, string>.Empty;

    /// <inheritdoc/>
    public int Count { get; }

    /// <inheritdoc/>
    public IEnumerable<string> Keys => TableMap.RowsOf(Segments).Select(row => row.Key!);

    /// <inheritdoc/>
    public IEnumerable<T> Values => TableMap.RowsOf(Segments).Select(row => row.Value);

    internal TableSlot<T>[][][] Segments { get; }

    /// <summary>Null unless a table has built this state.</summary>
    internal (TableIndex<T> Index, object Rows)[]? Indexes { get; init; }

    /// <inheritdoc/>
    public T this[string key] => TryGetValue(key, out var value) ? value : throw new KeyNotFoundException($"The table has no key '{key}'.");

    /// <inheritdoc/>
    public bool ContainsKey(string key) => ContainsKey(key.AsSpan());

    /// <inheritdoc cref="ContainsKey(string)"/>
    public bool ContainsKey(ReadOnlySpan<char> key) => TableMap.Find(Segments, key).Key is not null;

    /// <inheritdoc/>
    public bool TryGetValue(string key, [MaybeNullWhen(false)] out T value) => TryGetValue(key.AsSpan(), out value);

    /// <inheritdoc cref="TryGetValue(string, out T)"/>
    public bool TryGetValue(ReadOnlySpan<char> key, [MaybeNullWhen(false)] out T value)
    {
        ref readonly var slot = ref TableMap.Find(Segments, key);
        value = slot.Value;
        return slot.Key is not null;
    }

    /// <summary>Returns the value of a key, or the default of <typeparamref name="T"/> if the table lacks the key.</summary>
    public T? GetValueOrDefault(ReadOnlySpan<char> key) => TableMap.Find(Segments, key).Value;

    /// <summary>Returns the rows of this state that have a key in an index, in no particular order. It takes no lock and allocates nothing.</summary>
    /// <exception cref="InvalidOperationException">The index is not among the table's <see cref="TableOptions{T}.Indexes"/>.</exception>
    public IReadOnlyCollection<KeyValuePair<string, T>> Find<TKey>(TableIndex<T, TKey> index, TKey? key)
        where TKey : notnull
    {
        ArgumentNullException.ThrowIfNull(index);
        var rows = Indexes is null ? Build(index) : null;
        foreach (var one in Indexes ?? [])
        {
            rows = one.Index == index ? one.Rows : rows;
        }

        return rows is null
            ? throw new InvalidOperationException(
                $"The table does not keep this index. Keep the index of {typeof(T).Name} in a static field, and add that to the table's option Indexes.")
            : key is null ? [] : IndexBuilder<T, TKey>.Find(rows, key);
    }

    private object Build(TableIndex<T> index)
    {
        Interlocked.CompareExchange(ref _builtIndexes, ImmutableDictionary<TableIndex<T>, object>.Empty, null);
        return ImmutableInterlocked.GetOrAdd(ref _builtIndexes, index, static (wanted, state) =>
        {
            var builder = wanted.NewBuilder();
            foreach (var row in TableMap.RowsOf(state.Segments))
            {
                builder.Add(row);
            }

            return builder.Snapshot();
        }, this);
    }

    /// <inheritdoc/>
    public IEnumerator<KeyValuePair<string, T>> GetEnumerator() =>
        TableMap.RowsOf(Segments).Select(row => KeyValuePair.Create(row.Key!, row.Value)).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <inheritdoc/>
    public override string ToString() => $"TableState {{ Revision = {Revision}, Count = {Count}, InvalidKeys = {Invalid.Count} }}";

    /// <summary>The same keys at another revision.</summary>
    internal TableState<T> At(Revision revision) =>
        new(Segments, Count) { Position = Position with { Revision = revision }, InvalidKeys = Invalid, Indexes = Indexes };
}
