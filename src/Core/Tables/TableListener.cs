using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>Decides what one listener gets next. Invariant: a changed key is in each call until one of them succeeds.</summary>
/// <param name="first">The state at the subscription; null before the first load.</param>
internal sealed class TableListener<T>(TableState<T>? first)
{
    /// <summary>Limits the keys that have come and gone while all calls failed, because no state bounds their number.</summary>
    private const int MaxTransientKeys = 100_000;

    private static readonly TimeSpan s_firstPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan s_longestPause = TimeSpan.FromSeconds(30);

    private TableChange<T>? _failed;
    private int _handledRows = first?.Count ?? 0;

    /// <summary>The state of the last call.</summary>
    public TableState<T>? Seen { get; private set; } = first;

    /// <summary>When to call again if no change arrives; null if the last call has succeeded.</summary>
    public TimeSpan? RetryAfter { get; private set; }

    public TableChange<T> ChangeTo(TableState<T> state)
    {
        var change = new TableChange<T>(Seen, state);
        if (_failed is not { Previous: var previous })
        {
            return change;
        }

        // New keys come first, so that a key at which the listener always throws does not hold them up.
        var changedAgain = _failed.Keys.Intersect(change.Keys).ToList();
        previous = changedAgain is [] ? previous : PreviousFor(previous ?? new([]), changedAgain, state);
        var keys = change.Keys.Union(_failed.Keys).Where(key => state.ContainsKey(key) || previous?.ContainsKey(key) == true);
        return new(previous, state) { Keys = keys.ToArray() };
    }

    public void OnSucceeded(TableChange<T> change) =>
        (Seen, _handledRows, _failed, RetryAfter) = (change.Current, change.Current.Count, null, null);

    public void OnFailed(TableChange<T> change)
    {
        var pause = RetryAfter * 2 ?? s_firstPause;
        (Seen, _failed, RetryAfter) = (change.Current, change, pause < s_longestPause ? pause : s_longestPause);
    }

    /// <summary>
    /// A failed call may or may not have handled a key. If that key changes again, no old row is sure to differ from
    /// what the listener has. So the key appears as new, or, if it was deleted, with its last row.
    /// </summary>
    private TableState<T> PreviousFor(TableState<T> previous, List<string> keys, TableState<T> current)
    {
        var map = TableMapBuilder<T>.From(previous);
        foreach (var key in keys)
        {
            if (current.ContainsKey(key) || TableMap.Find(Seen!.Segments, key) is not { Key: not null } row)
            {
                map.Remove(key);
            }
            else if (map.Count < _handledRows + Seen.Count + MaxTransientKeys)
            {
                map.Set(row.Key, row.Value, row.Bytes);
            }
        }

        return new(map.Snapshot(), map.Count) { Position = previous.Position, InvalidKeys = previous.Invalid };
    }
}
