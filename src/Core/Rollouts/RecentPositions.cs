using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Remembers a value for each of the positions that were added last. Safe for concurrent use.</summary>
internal sealed class RecentPositions<T>
{
    private const int MaxCount = 1_024;

    private readonly Lock _gate = new();
    private readonly Dictionary<LogPosition, T> _values = [];
    private readonly Queue<LogPosition> _order = new();

    public T? Find(LogPosition position)
    {
        lock (_gate)
        {
            return _values.GetValueOrDefault(position);
        }
    }

    /// <param name="change">Gets the present value, or the default.</param>
    public T Update(LogPosition position, Func<T?, T> change)
    {
        lock (_gate)
        {
            if (!_values.TryGetValue(position, out var known))
            {
                _order.Enqueue(position);
            }

            if (_order.Count > MaxCount)
            {
                _values.Remove(_order.Dequeue());
            }

            return _values[position] = change(known);
        }
    }
}
