using Quicksilver.Core;

namespace Quicksilver.Client;

/// <summary>An index of tables of <typeparamref name="T"/>, whatever the type of its keys.</summary>
public abstract class TableIndex<T>
{
    private protected TableIndex()
    {
    }

    internal abstract IIndexBuilder<T> NewBuilder();

    /// <summary>Throws what the application's function throws for a value.</summary>
    internal abstract void Check(T value);
}

/// <summary>
/// Finds the rows of a table by a property of their values. Add it to <see cref="TableOptions{T}.Indexes"/>, and pass it to
/// <see cref="TableState{T}.Find"/>. It holds no rows itself, so keep it in a static field.
/// </summary>
/// <typeparam name="T">The type of the table's values.</typeparam>
/// <typeparam name="TKey">The type of the property.</typeparam>
public sealed class TableIndex<T, TKey> : TableIndex<T>
    where TKey : notnull
{
    /// <summary>Creates an index in which each row has one key, or none.</summary>
    /// <param name="key">
    /// Returns null for a row that the index leaves out. It must always return the same for one value. If it throws, the value is invalid.
    /// </param>
    /// <param name="comparer">Default: the equality of <typeparamref name="TKey"/>.</param>
    public TableIndex(Func<T, TKey?> key, IEqualityComparer<TKey>? comparer = null)
    {
        ArgumentNullException.ThrowIfNull(key);
        (KeyOf, Comparer) = (key, comparer);
    }

    /// <summary>Creates an index in which each row has any number of keys, such as its tags or host names.</summary>
    /// <param name="keys">It must always return the same for one value. If it throws, the value is invalid.</param>
    /// <param name="comparer">Default: the equality of <typeparamref name="TKey"/>.</param>
    public TableIndex(Func<T, IEnumerable<TKey?>?> keys, IEqualityComparer<TKey>? comparer = null)
    {
        ArgumentNullException.ThrowIfNull(keys);
        (KeysOf, Comparer) = (keys, comparer);
    }

    internal IEqualityComparer<TKey>? Comparer { get; }

    private Func<T, TKey?>? KeyOf { get; }

    private Func<T, IEnumerable<TKey?>?>? KeysOf { get; }

    internal override IIndexBuilder<T> NewBuilder() => new IndexBuilder<T, TKey>(this);

    internal override void Check(T value) => Visit(value, 0, static (_, _) => { });

    /// <summary>Calls an action for each key of a value.</summary>
    internal void Visit<TState>(T value, TState state, Action<TKey, TState> action)
    {
        if (KeyOf is not null && KeyOf(value) is { } only)
        {
            action(only, state);
        }

        foreach (var key in KeysOf?.Invoke(value) ?? [])
        {
            if (key is not null)
            {
                action(key, state);
            }
        }
    }
}
