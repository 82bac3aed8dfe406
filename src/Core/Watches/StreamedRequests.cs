using System.Runtime.CompilerServices;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Answers the waiting requests of one watch from a <see cref="WatchStream"/> at each of its nodes, so that a change
/// costs no request. Retries and the choice of a node stay with the caller. Safe for concurrent use.
/// </summary>
internal sealed class StreamedRequests(TimeProvider time) : IDisposable
{
    /// <summary>A watch uses at most two nodes at a time, so a third stream is of a node that it has left.</summary>
    private const int MaxUnused = 2;

    private readonly Lock _gate = new();

    // Invariant: a stream has one consumer, although a request that its caller has abandoned may still wait.
    private readonly List<WatchStream> _inUse = [];
    private readonly List<WatchStream> _unused = [];
    private bool _isDisposed;

    /// <summary>Works like <see cref="INodeCalls.WatchAsync"/>. All requests must be for the same keys, and have a cursor.</summary>
    /// <param name="cancellation">Ends a request without a stream. The disposal ends the streams.</param>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<WatchAnswer> AskAsync(
        GrpcCalls node, KeyspaceId keyspace, Core.WatchRequest request, CancellationToken cancellation)
    {
        var cursor = request.After!.Value;
        var stream = Take(node, cursor, out var isNew);
        WatchAnswer? answer = null;
        try
        {
            if (!isNew || stream.TryStart(keyspace, request))
            {
                answer = await stream.NextAsync(cursor.Revision).ConfigureAwait(false);
            }
        }
        finally
        {
            Release(stream, isKept: answer is not null && !stream.IsOver)?.Cancel();
        }

        return answer ?? await node.WatchAsync(keyspace, request, cancellation).ConfigureAwait(false);
    }

    /// <summary>Returns the watch's only stream if that is at this node and continues the cursor, or null.</summary>
    public WatchStream? FindOnly(INodeCalls? node, LogPosition cursor)
    {
        lock (_gate)
        {
            return _inUse is [] && _unused is [var only] && only.Node == node && only.Continues(cursor) ? only : null;
        }
    }

    public void Dispose()
    {
        List<WatchStream> all;
        lock (_gate)
        {
            (_isDisposed, all) = (true, [.. _inUse, .. _unused]);
        }

        all.ForEach(stream => stream.Cancel());
    }

    private WatchStream Take(GrpcCalls node, LogPosition cursor, out bool isNew)
    {
        WatchStream stream;
        WatchStream? earlier = null;
        lock (_gate)
        {
            if (_isDisposed)
            {
                throw new OperationCanceledException();
            }

            for (var i = _unused.Count - 1; i >= 0 && earlier is null; i--)
            {
                if (_unused[i].Node == node)
                {
                    earlier = _unused[i];
                    _unused.RemoveAt(i);
                }
            }

            stream = earlier?.Continues(cursor) == true ? earlier : new(node, cursor, time);
            _inUse.Add(stream);
        }

        isNew = stream != earlier;
        if (isNew)
        {
            earlier?.Cancel();
        }

        return stream;
    }

    /// <summary>Returns the stream that is no longer needed, if there is one.</summary>
    private WatchStream? Release(WatchStream stream, bool isKept)
    {
        lock (_gate)
        {
            _inUse.Remove(stream);
            if (!isKept)
            {
                return stream;
            }

            _unused.Add(stream);
            if (_unused.Count <= MaxUnused)
            {
                return null;
            }

            var oldest = _unused[0];
            _unused.RemoveAt(0);
            return oldest;
        }
    }
}
