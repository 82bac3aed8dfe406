using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Places for parts of large values, in one direction: whoever sends or reads many of them at once waits here, and not in memory. Any number of callers at the same
/// time.
/// </summary>
internal sealed class PartLimiter
{
    /// <summary>4 MiB of them.</summary>
    private const int MaxParts = 16;

    /// <summary>What a part that found no place is to wait before it is tried again.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    /// <summary>When a part last ended well.</summary>
    private long _lastDone;

    /// <summary>Never disposed: it has no handle as long as nobody asks for one.</summary>
    private SemaphoreSlim Places { get; } = new(MaxParts);

    public bool IsInUse => Places.CurrentCount < MaxParts;

    /// <summary>
    /// Runs a part when there is a place for it. Its deadline begins then: on a slow line, others may take long before it. Throws
    /// <see cref="QuicksilverException"/> (Overloaded) where no part at all has ended well for as long, so that a part takes twice its limit at most where nothing
    /// gets through.
    /// </summary>
    /// <param name="limit">The time that the part may take; null for the client's.</param>
    public async ValueTask<T> RunAsync<T>(RequestExecutor requests, TimeSpan? limit, Func<Deadline, ValueTask<T>> part, CancellationToken cancellation)
    {
        await EnterAsync(requests.Begin(limit).Limit, requests.Time, cancellation).ConfigureAwait(false);
        try
        {
            var result = await part(requests.Begin(limit)).ConfigureAwait(false);
            Volatile.Write(ref _lastDone, requests.Time.GetTimestamp());
            return result;
        }
        finally
        {
            Places.Release();
        }
    }

    private async ValueTask EnterAsync(TimeSpan limit, TimeProvider time, CancellationToken cancellation)
    {
        var begin = time.GetTimestamp();
        TimeSpan Left() => limit - time.GetElapsedTime(Math.Max(begin, Volatile.Read(ref _lastDone)));

        // One wait to the end: whoever began anew would lose its turn.
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var place = Places.WaitAsync(stop.Token);
        while (!place.IsCompleted && Left() is var left && left > TimeSpan.Zero)
        {
            await place.WaitAsync(left, time, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await stop.CancelAsync().ConfigureAwait(false);
        await place.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (place.IsCompletedSuccessfully)
        {
            if (Left() > TimeSpan.Zero)
            {
                return;
            }

            Places.Release();
        }

        cancellation.ThrowIfCancellationRequested();
        throw new QuicksilverException(
            QuicksilverErrorCode.Overloaded, $"A part of a large value waits for others, and none has arrived for {limit.TotalSeconds:0.###} s. Retry later, with fewer large values at a time.")
        {
            RetryAfter = RetryAfter,
        };
    }
}
