using System.Runtime.CompilerServices;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Sends a read that is late to the second node too. Safe for concurrent use.</summary>
internal sealed class HedgedReads(LinkPair links, TimeProvider time)
{
    /// <summary>A read is late after this time, or after four round trips if that is longer.</summary>
    public static readonly TimeSpan LateAfter = TimeSpan.FromMilliseconds(25);

    /// <summary>Beyond the <see cref="Burst"/>, one of this many reads may be sent twice, so that slow nodes get little more load.</summary>
    public const int ReadsPerHedge = 20;

    public const int Burst = 100;

    /// <summary>Each read adds one, and a second request takes <see cref="ReadsPerHedge"/>.</summary>
    private int _credit = Burst * ReadsPerHedge;

    /// <summary>
    /// Returns the answer of the first node, or an Ok of the second node that comes sooner. Throws as
    /// <see cref="CallWaiter{T}.TakeAsync"/> does for the first.
    /// </summary>
    /// <param name="sent">The call at <paramref name="session"/>.</param>
    /// <param name="send">Makes the same call at another node.</param>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<TAnswer> WaitAsync<TAnswer>(
        ValueTask<TAnswer> sent, LinkSession session, Func<KeyspaceInfo, INodeCalls, ValueTask<TAnswer>> send, KeyspaceInfo keyspace, Deadline deadline,
        CancellationToken cancellation)
        where TAnswer : class, IReadAnswer
    {
        if (Volatile.Read(ref _credit) < Burst * ReadsPerHedge)
        {
            Interlocked.Increment(ref _credit);
        }

        var roundTrip = links.RoundTrip;
        var late = roundTrip > LateAfter / 4 ? 4 * roundTrip : LateAfter;
        var left = deadline.Left;
        var waiter = CallWaiter<TAnswer>.For(sent, time);
        if (await waiter.WaitAsync(late < left ? late : left, session.Lost, cancellation).ConfigureAwait(false))
        {
            return await waiter.TakeAsync(session, TimeSpan.Zero, cancellation).ConfigureAwait(false);
        }

        var first = waiter.TakeAsync(session, deadline.Left, cancellation).AsTask();
        if (first.IsCompleted || late >= left)
        {
            return await first.ConfigureAwait(false);
        }

        links.Check(session);
        if (links.SpareFor(session) is not { } spare || !TryTakeCredit())
        {
            return await first.ConfigureAwait(false);
        }

        var second = AskAsync(spare, send, keyspace, deadline, cancellation);
        if (await Task.WhenAny((Task)first, second).ConfigureAwait(false) == second && await second.ConfigureAwait(false) is { } answer)
        {
            first.ObserveException();
            return answer;
        }

        return await first.ConfigureAwait(false);
    }

    /// <summary>Null unless the answer is Ok: what else the second node says must not fail a read that the first node will answer.</summary>
    private async Task<TAnswer?> AskAsync<TAnswer>(
        LinkSession spare, Func<KeyspaceInfo, INodeCalls, ValueTask<TAnswer>> send, KeyspaceInfo keyspace, Deadline deadline,
        CancellationToken cancellation)
        where TAnswer : class, IReadAnswer
    {
        try
        {
            var answer = await CallWaiter<TAnswer>.For(send(keyspace, spare.Node), time).TakeAsync(spare, deadline.Left, cancellation)
                .ConfigureAwait(false);
            return answer.Status == ReadStatus.Ok ? answer : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }

    private bool TryTakeCredit()
    {
        if (Interlocked.Add(ref _credit, -ReadsPerHedge) >= 0)
        {
            return true;
        }

        Interlocked.Add(ref _credit, ReadsPerHedge);
        return false;
    }
}
