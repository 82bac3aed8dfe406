using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Hosting;

/// <summary>
/// Holds writes on a hub node while the leadership passes to another member. A client that is told "unavailable" backs off and connects to other gateways, which takes
/// longer than the election. Safe for concurrent use.
/// </summary>
/// <param name="leaderless">For how long this member has had no leader.</param>
internal sealed class HandOverWait(Func<TimeSpan> leaderless, TimeProvider time)
{
    internal static readonly TimeSpan Limit = TimeSpan.FromMilliseconds(500);

    /// <summary>A member that has had no leader for longer is probably cut off, and its clients should try another one.</summary>
    internal static readonly TimeSpan LongestElection = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(5);

    /// <summary>Without a write for this long, the writers have moved to the new leader.</summary>
    internal static readonly TimeSpan Quiet = TimeSpan.FromMilliseconds(100);

    internal static readonly TimeSpan DrainLimit = TimeSpan.FromSeconds(1);

    private long _writes;
    private int _waiting;

    /// <summary>Repeats an attempt for as long as no leader takes it, up to <see cref="Limit"/>. Such an attempt has changed nothing.</summary>
    public async ValueTask<CommitManyAnswer> CommitAsync<TState>(
        Func<TState, CancellationToken, ValueTask<CommitManyAnswer>> attempt, TState state, CancellationToken cancellation)
    {
        Interlocked.Increment(ref _waiting);
        try
        {
            for (var start = time.GetTimestamp(); ; await Task.Delay(Period, time, cancellation))
            {
                var answer = await attempt(state, cancellation);
                if (!Array.TrueForAll(answer.Outcomes, static outcome => outcome is { Kind: CommitKind.Unavailable, Problem: null })
                    || time.GetElapsedTime(start) >= Limit || leaderless() >= LongestElection)
                {
                    return answer;
                }
            }
        }
        finally
        {
            Interlocked.Increment(ref _writes);
            Interlocked.Decrement(ref _waiting);
        }
    }

    /// <summary>
    /// For a node that has resigned and is about to stop: waits while writes still come. Their answers name the new leader, and clients connect to it meanwhile.
    /// </summary>
    public async Task DrainAsync(CancellationToken cancellation)
    {
        var start = time.GetTimestamp();
        long seen;
        do
        {
            seen = Interlocked.Read(ref _writes);
            await Task.Delay(Quiet, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        while ((Volatile.Read(ref _waiting) > 0 || Interlocked.Read(ref _writes) != seen) && time.GetElapsedTime(start) < DrainLimit && !cancellation.IsCancellationRequested);
    }
}
