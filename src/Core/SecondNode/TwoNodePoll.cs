using System.Runtime.CompilerServices;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Sends the requests of one watch to both nodes of a client, so that a change arrives while one node answers but lags.
/// Invariant: a node has at most one request of this watch, so requests do not pile up at the node that lags.
/// </summary>
internal sealed class TwoNodePoll(LinkPair links)
{
    private Request? _first;
    private Request? _second;
    private bool _isSecondCurrent;

    public bool HasSecond => links.Current is { } current && links.SecondForReader(current) is not null;

    /// <summary>The second node, if it is in the region of the first one.</summary>
    public INodeCalls? Neighbour => links.Current is { } current ? links.SpareFor(current)?.Node : null;

    /// <summary>Returns the answer of the first node, or that of the second node if it comes sooner and is current or has changes.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<WatchAnswer> AskAsync(INodeCalls node, WatchCursor cursor, Func<INodeCalls, ValueTask<WatchAnswer>> send)
    {
        if (links.Current is not { } current || links.SecondForReader(current) is not { } spare || spare == node)
        {
            return await send(node).ConfigureAwait(false);
        }

        if (_second?.Node == spare && _second.ChangesAfter(cursor) is { } arrived)
        {
            return arrived;
        }

        var first = _first = Renew(_first, node, cursor, send);
        var second = _second = Renew(_second, spare, cursor, send);
        while (true)
        {
            await (second is null ? Task.WhenAny(first.Answer) : Task.WhenAny(first.Answer, second.Answer)).ConfigureAwait(false);
            if (first.Answer.IsCompleted && first.Sender == send)
            {
                var answer = await first.Answer.ConfigureAwait(false);
                return _isSecondCurrent && answer.Staleness != Staleness.None ? answer with { Staleness = Staleness.None } : answer;
            }

            if (second is { Answer.IsCompleted: true })
            {
                // Only the first node's errors count: it decides whether the watch ends or fails.
                var other = second.Answer.IsCompletedSuccessfully ? await second.Answer.ConfigureAwait(false) : null;
                _isSecondCurrent = other is { Status: ReadStatus.Ok, Staleness: Staleness.None };
                if (second.Sender == send && (_isSecondCurrent || other is { Status: ReadStatus.Ok, Changes.Length: > 0 }))
                {
                    return other!;
                }

                if (second.ChangesAfter(cursor) is { } late)
                {
                    return late;
                }

                second = _second = second.Sender == send ? null : Renew(second, spare, cursor, send);
            }

            if (first.Sender != send)
            {
                first = _first = Renew(first, node, cursor, send);
            }
        }
    }

    /// <summary>Keeps a request that still waits at that node. It ends at the next change there, or at its time limit.</summary>
    private static Request Renew(Request? earlier, INodeCalls node, WatchCursor cursor, Func<INodeCalls, ValueTask<WatchAnswer>> send)
    {
        if (earlier is { Answer.IsCompleted: false } && earlier.Node == node)
        {
            return earlier;
        }

        var answer = SendAsync();
        answer.ObserveException();
        return new(node, cursor, send, answer);

        async Task<WatchAnswer> SendAsync() => await send(node).ConfigureAwait(false);
    }

    /// <param name="Sender">Tells the requests of this call from those of earlier calls, which had other cursors.</param>
    private sealed record Request(INodeCalls Node, WatchCursor After, Func<INodeCalls, ValueTask<WatchAnswer>> Sender, Task<WatchAnswer> Answer)
    {
        /// <summary>
        /// Returns the changes of its answer that a later cursor lacks, or null. A first node that lags may answer more often than a
        /// distant second one, all of whose answers are then late.
        /// </summary>
        public WatchAnswer? ChangesAfter(WatchCursor cursor)
        {
            var continues = (cursor.Cluster, cursor.Keyspace, cursor.Position.History) == (After.Cluster, After.Keyspace, After.Position.History)
                && cursor.Position.Revision >= After.Position.Revision;
            return continues && Answer is { IsCompletedSuccessfully: true, Result: { Status: ReadStatus.Ok } answer }
                && ReceivedChanges.From(answer, cursor.Position.Revision) is { Changes.Length: > 0 } changes ? changes : null;
        }
    }
}
