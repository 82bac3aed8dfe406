using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// The pause of a table whose keys are too large. A change ends it early, because that may have taken the growth back. For one thread
/// at a time.
/// </summary>
internal sealed class ReloadPause(IKeyspace keyspace, string prefix, TimeProvider time)
{
    /// <summary>Memory can also become free without a change.</summary>
    private static readonly TimeSpan s_longest = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan s_shortest = TimeSpan.FromSeconds(1);

    /// <summary>Grows with each failed load, so that steady changes do not make a fleet load all the time.</summary>
    private TimeSpan _least = s_shortest;

    public void Reset() => _least = s_shortest;

    /// <summary>Never throws.</summary>
    /// <param name="refused">The state that was too large; the default if that is not known.</param>
    public async Task WaitAsync(WatchCursor refused, CancellationToken stop)
    {
        using var over = new CancellationTokenSource(Backoff.Jittered(s_longest), time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(over.Token, stop);
        await Task.Delay(Backoff.Jittered(_least), time, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _least = _least < s_longest ? _least * 3 : _least;
        if (refused == default || !await FindsChangeAsync(refused, either.Token).ConfigureAwait(false))
        {
            await Task.Delay(Timeout.InfiniteTimeSpan, time, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<bool> FindsChangeAsync(WatchCursor after, CancellationToken cancellation)
    {
        try
        {
            var watch = new WatchOptions { PrefixText = prefix, From = after, WithLargeValues = false, IsOfTable = true };
            return await keyspace.WatchAsync(watch, cancellation)
                .AnyAsync(happened => happened is not WatchEvent.Progress, cancellation).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // The next load finds the cause, such as a restore.
            return e.GetBaseException() is not OutOfMemoryException;
        }
    }
}
