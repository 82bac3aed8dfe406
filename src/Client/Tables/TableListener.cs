namespace Quicksilver.Client;

/// <summary>Decides what one listener gets next. Invariant: a changed key is in each call until one of them succeeds.</summary>
/// <param name="first">The state at the subscription; null before the first load.</param>
internal sealed class TableListener<T>(TableState<T>? first)
{
    /// <summary>Limits the keys that have come and gone while all calls failed. No state bounds their number.</summary>
    private const int MaxTransientKeys = 100_000;

    private static readonly TimeSpan s_firstPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan s_longestPause = TimeSpan.FromSeconds(30);

    private TableChange<T>? _failed;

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
        var transient = 0;
        var keys = change.Keys.Union(_failed.Keys)
            .Where(key => state.ContainsKey(key) || previous?.ContainsKey(key) == true || transient++ < MaxTransientKeys);
        return new(previous, state) { Keys = keys.ToArray() };
    }

    public void OnSucceeded(TableChange<T> change) => (Seen, _failed, RetryAfter) = (change.Current, null, null);

    public void OnFailed(TableChange<T> change)
    {
        var pause = RetryAfter * 2 ?? s_firstPause;
        (Seen, _failed, RetryAfter) = (change.Current, change, pause < s_longestPause ? pause : s_longestPause);
    }
}
