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

    /// <summary>The second node, if the last answer was from it.</summary>
    private INodeCalls? _lead;

    public enum RequestKind
    {
        /// <summary>A request that waits for changes at both nodes.</summary>
        Poll,

        /// <summary>A request for a page of a bulk transaction, which a node of another region may answer too.</summary>
        Page,

        /// <summary>Any other request.</summary>
        Read,
    }

    public bool HasSecond => links.Current is { } current && links.SecondForReader(current) is not null;

    /// <summary>
    /// The second node, if an attempt of a request is to go there; null for the first node. The two take turns, because either may have
    /// the value or the log that the other lacks. A request that goes to one node only starts at the node that answered last.
    /// </summary>
    public INodeCalls? SecondFor(RequestKind kind, int attempt)
    {
        var second = links.Current is not { } current ? null
            : kind == RequestKind.Page ? links.SecondForReader(current)
            : links.SpareFor(current)?.Node;
        var leads = kind != RequestKind.Poll && second == _lead;
        return int.IsEvenInteger(attempt) == leads ? second : null;
    }

    /// <summary>Returns the answer of the first node, or that of the second node if it comes sooner and is current or has changes.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<WatchAnswer> AskAsync(INodeCalls node, WatchCursor cursor, Func<INodeCalls, ValueTask<WatchAnswer>> send)
    {
        if (links.Current is not { } current || links.SecondForReader(current) is not { } spare || spare == node)
        {
            return await send(node).ConfigureAwait(false);
        }

        _lead = spare;
        if (_second?.Node == spare && _second.ChangesAfter(cursor) is { } arrived)
        {
            // A bulk transaction whose pages have failed must not be announced again without a request.
            _second = arrived.Rest.Length > 0 ? null : _second;
            return arrived;
        }

        var first = _first = Renew(_first, node, cursor, send);
        var second = _second = Renew(_second, spare, cursor, send);
        while (true)
        {
            await (second is null ? Task.WhenAny(first.Answer) : Task.WhenAny(first.Answer, second.Answer)).ConfigureAwait(false);
            if (first.Answer.IsCompleted && first.Sender == send)
            {
                _lead = null;
                var answer = await first.Answer.ConfigureAwait(false);
                return _isSecondCurrent && answer.Staleness != Staleness.None ? answer with { Staleness = Staleness.None } : answer;
            }

            if (second is { Answer.IsCompleted: true })
            {
                // Only the first node's errors count: it decides whether the watch ends or fails.
                var other = second.Answer.IsCompletedSuccessfully ? await second.Answer.ConfigureAwait(false) : null;
                _isSecondCurrent = other is { Status: ReadStatus.Ok, Staleness: Staleness.None };
                var hasChanges = other is { Status: ReadStatus.Ok, Changes.Length: > 0 } or { Rest.Length: > 0 };
                if (second.Sender == send && (_isSecondCurrent || hasChanges))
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
            if (!continues || !Answer.IsCompletedSuccessfully)
            {
                return null;
            }

            var (answer, after) = (Answer.Result, cursor.Position.Revision);
            return answer switch
            {
                { Rest.Length: > 0 } when after.Next < answer.Oldest => answer,
                { Status: ReadStatus.Ok } when ReceivedChanges.From(answer, after) is { Changes.Length: > 0 } changes => changes,
                _ => null,
            };
        }
    }
}
