namespace Quicksilver.Core;

/// <summary>Finds out when a node does not answer any more.</summary>
internal static class Heartbeat
{
    /// <summary>Completes when the node has missed too many heartbeats in a row, or the session is lost.</summary>
    public static Task RunAsync(Func<ValueTask<AnswerContext>> ping, GatewayLinkOptions options, TimeProvider time, CancellationToken lost) =>
        RunAsync(ping, static () => null, options, time, lost);

    /// <param name="sinceChange">The time since the node has sent a change, which shows as well as a heartbeat that it is there.</param>
    public static async Task RunAsync(
        Func<ValueTask<AnswerContext>> ping, Func<TimeSpan?> sinceChange, GatewayLinkOptions options, TimeProvider time, CancellationToken lost)
    {
        for (var misses = 0; misses < options.MissesBeforeLost;)
        {
            for (var due = options.HeartbeatPeriod; due > options.HeartbeatPeriod / 10 && !lost.IsCancellationRequested;)
            {
                await Task.Delay(due, time, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                due = (options.HeartbeatPeriod - sinceChange()) ?? TimeSpan.Zero;
                misses = due > TimeSpan.Zero ? 0 : misses;
            }

            if (lost.IsCancellationRequested)
            {
                return;
            }

            try
            {
                await ping().AsTask().WaitOrAbandonAsync(options.HeartbeatTimeout, time, lost).ConfigureAwait(false);
                misses = 0;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // The answer may be waiting for a thread of this process.
                misses += ThreadPoolWatch.WasStarvedWithin(options.HeartbeatTimeout) ? 0 : 1;
            }
        }
    }
}
