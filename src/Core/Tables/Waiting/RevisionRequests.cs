using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Asks a node how far the rows of a table are valid, because a watch hears only seconds later of revisions that change none of them.
/// Invariant: all waiters share one request, and none is sent while nobody waits. Safe for concurrent use.
/// </summary>
internal sealed class RevisionRequests(IAwaitedTable table, KeyspaceClient keyspace, byte[] prefix, CancellationToken stop)
{
    /// <summary>After a failure, and at a node that gets no revisions.</summary>
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(250);

    /// <summary>A table that has stopped at a limit never gets the change that a node has announced.</summary>
    private static readonly TimeSpan s_watchTime = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private Task _round = Task.CompletedTask;
    private LinkSession? _node;

    /// <summary>The last position for which a node was asked to wait.</summary>
    private LogPosition _awaited;

    private TimeProvider Time => keyspace.Client.Requests.Time;

    /// <summary>Starts a round, or joins the one that runs. When it ends, another one may bring the table further. Never throws.</summary>
    /// <param name="node">Null while there is no connection.</param>
    public Task JoinAsync(LinkSession? node)
    {
        lock (_gate)
        {
            if (_round.IsCompleted || !ReferenceEquals(node, _node))
            {
                (_node, _round) = (node, Detached.Run(() => RunAsync(node)));
            }

            return _round;
        }
    }

    private async Task RunAsync(LinkSession? node)
    {
        try
        {
            if (node is not null && await TryAsync(node).ConfigureAwait(false))
            {
                return;
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The table's watch reports failures, and brings the revision even if these requests never succeed.
        }

        await Task.Delay(s_pause, Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>False if the next round must not start at once.</summary>
    private async Task<bool> TryAsync(LinkSession node)
    {
        var cursor = table.Progress.Cursor;
        var answer = await AskAsync(node, cursor, after: cursor.Position).ConfigureAwait(false);
        if (answer.Status != ReadStatus.Ok || answer.FindMove(keyspace.Name.Value, cursor.Keyspace) is not null)
        {
            return false;
        }

        keyspace.Staging.Learn(answer.Context);
        var to = answer.Changes.Length == 0 ? answer.To.Revision : new(new ByteReader(answer.Changes.Span).ReadVarint() - 1);
        table.Advance(cursor, to);
        if (answer.Changes.Length > 0)
        {
            // Only the watch applies changes.
            var now = table.Progress;
            await (now.Position.Revision == to ? now.Next : Task.CompletedTask).WaitAsync(s_watchTime, Time, stop).ConfigureAwait(false);
            return true;
        }

        if (to > cursor.Position.Revision)
        {
            return true;
        }

        // The node waits for the next revision and not for a waiter's, so a distant revision delays no other waiter.
        var next = cursor.Position with { Revision = cursor.Position.Revision.Next };
        if (answer.Staleness == Staleness.Paused || IsRepeated(next))
        {
            return false;
        }

        await AskAsync(node, cursor with { Position = next }, after: null).ConfigureAwait(false);
        return true;
    }

    /// <summary>True for each second wait for one position: a node that cannot get it may let the hub answer at once.</summary>
    private bool IsRepeated(LogPosition position)
    {
        lock (_gate)
        {
            _awaited = _awaited == position ? default : position;
            return _awaited == default;
        }
    }

    /// <param name="after">Null makes the node wait until it has <paramref name="least"/>. Otherwise it answers at once.</param>
    private ValueTask<WatchAnswer> AskAsync(LinkSession node, WatchCursor least, LogPosition? after)
    {
        var requirement = keyspace.Client.SessionState.Require(after is null ? ReadOptions.Session : ReadOptions.Eventual) with
        {
            Cluster = least.Cluster, AtLeast = least.Position, AllowStaleWhenCutOff = false,
        };
        var request = new WatchRequest(requirement, new(prefix), after, MaxBytes: 1, TimeSpan.Zero) { Name = keyspace.Name.Value };
        var limit = keyspace.Client.Requests.Begin().Left;
        return node.Node.WatchAsync(least.Keyspace, request, CancellationToken.None).AsTask().WaitOrAbandonAsync(node, limit, Time, stop);
    }
}
