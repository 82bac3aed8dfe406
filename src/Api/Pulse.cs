using System.Runtime.CompilerServices;

namespace Quicksilver.Api;

/// <summary>Signs of life in a stream that has nothing to tell.</summary>
internal static class Pulse
{
    /// <summary>Proxies end a response that is silent for long, and a client that is gone is found out only by writing to it.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(15);

    /// <summary>The events of a stream, and null after each <see cref="Period"/> without one.</summary>
    public static async IAsyncEnumerable<T?> OfAsync<T>(IAsyncEnumerable<T> stream, TimeProvider time, [EnumeratorCancellation] CancellationToken cancellation)
        where T : class
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var events = stream.GetAsyncEnumerator(stop.Token);
        var next = events.MoveNextAsync().AsTask();
        try
        {
            while (true)
            {
                while (await IsSilentAsync(next, time, stop.Token).ConfigureAwait(false))
                {
                    yield return null;
                }

                if (!await next.ConfigureAwait(false))
                {
                    yield break;
                }

                yield return events.Current;
                next = events.MoveNextAsync().AsTask();
            }
        }
        finally
        {
            // A stream may not be disposed while it looks for its next event.
            await stop.CancelAsync().ConfigureAwait(false);
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await events.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Waits for the next event, no longer than <see cref="Period"/>; true where there was none.</summary>
    public static async Task<bool> IsSilentAsync(Task next, TimeProvider time, CancellationToken stop)
    {
        if (next.IsCompleted)
        {
            // So it is with most events of a busy stream, which then cost no timer.
            stop.ThrowIfCancellationRequested();
            return false;
        }

        await next.WaitAsync(Period, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        stop.ThrowIfCancellationRequested();
        return !next.IsCompleted;
    }
}
