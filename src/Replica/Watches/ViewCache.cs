using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Computes a value once for all callers that ask for it at the same View. Safe for concurrent use.</summary>
/// <param name="maxBytes">Of the values of a View. Beyond it, each caller computes its own.</param>
/// <param name="sizeOf">The memory of a value with its key.</param>
internal sealed class ViewCache<TKey, TValue>(long maxBytes, Func<View, TKey, TValue> compute, Func<TKey, TValue, long> sizeOf)
    where TKey : notnull
{
    private readonly Lock _gate = new();
    private readonly Dictionary<TKey, Lazy<TValue>> _values = [];

    /// <summary>Of the View that the values are from.</summary>
    private StoreProgress? _of;

    private long _bytes;

    public TValue Get(View view, TKey key)
    {
        Lazy<TValue>? value;
        lock (_gate)
        {
            if (!ReferenceEquals(_of, view.Progress))
            {
                (_of, _bytes) = (view.Progress, 0);
                _values.Clear();
            }

            if (!_values.TryGetValue(key, out value))
            {
                value = Prepare(view, key);
                if (_bytes < maxBytes)
                {
                    _values.Add(key, value);
                }
            }
        }

        try
        {
            return value.Value;
        }
        catch (StorageException)
        {
            // The next caller tries again: on a quiet node this View can stay for long.
            lock (_gate)
            {
                _values.Remove(key);
            }

            throw;
        }
    }

    /// <summary>The first caller holds its View until the value exists, whichever caller computes it.</summary>
    private Lazy<TValue> Prepare(View view, TKey key) => new(() =>
    {
        var value = compute(view, key);
        lock (_gate)
        {
            _bytes += sizeOf(key, value);
        }

        return value;
    });
}
