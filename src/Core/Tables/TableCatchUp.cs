using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Lets the test of an application wait until a table has what its node has. It does not wait for a rollout, even if the node's latest
/// revision is a staged write. It polls, so that the table's changes need not signal it. Safe for concurrent use.
/// </summary>
internal sealed class TableCatchUp(KeyspaceClient keyspace, ReportingHost host, string name, string prefix) : IHostTable
{
    private static readonly TimeSpan s_pollPeriod = TimeSpan.FromMilliseconds(20);

    private readonly Lock _gate = new();
    private WatchCursor _served;

    public string? Problem { get; set; }

    public WatchCursor Served
    {
        get
        {
            lock (_gate)
            {
                return _served;
            }
        }

        set
        {
            lock (_gate)
            {
                _served = value;
            }
        }
    }

    /// <summary>Null if the keyspace does not belong to the client of a host.</summary>
    public static TableCatchUp? Open(IKeyspace keyspace, string name, string prefix)
    {
        if (keyspace is not KeyspaceClient { Client.Host: { } host } own)
        {
            return null;
        }

        var table = new TableCatchUp(own, host, name, prefix);
        host.Add(table);
        return table;
    }

    public void Close() => host.Remove(this);

    public async Task CatchUpAsync(long revision, TimeSpan timeout, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(timeout);
        try
        {
            await PollAsync(new(revision), limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            var goal = revision > 0 ? $"revision {revision}" : "its node";
            throw new TimeoutException($"Table '{name}' has not caught up with {goal} within {timeout.TotalSeconds} s. {Problem}".TrimEnd());
        }
    }

    private async Task PollAsync(Revision revision, CancellationToken limit)
    {
        WatchCursor? goal = null;
        WatchCursor outdated = default;
        bool Suffices(WatchCursor cursor) =>
            goal is { } node && cursor.Keyspace == node.Keyspace && cursor.Position.Covers(node.Position) && cursor.Position.Revision >= revision;

        while (!keyspace.Client.HasNoCluster && host.Tables.Contains(this))
        {
            var served = Served;
            if (goal?.Keyspace != served.Keyspace || goal?.Position.History != served.Position.History)
            {
                // A node that lacks the revision may still get the keyspace with it.
                var hasRevision = (keyspace.Client.Session?.Position.Revision ?? Revision.None) >= revision;
                var (first, error) = await PeekAsync(null, limit).ConfigureAwait(false);
                if (hasRevision && error is QuicksilverErrorCode.KeyspaceNotFound or QuicksilverErrorCode.KeyspaceNotHeld
                    or QuicksilverErrorCode.AccessDenied)
                {
                    // The node has nothing for this table.
                    return;
                }

                goal = first?.Cursor;
            }

            if (Suffices(served))
            {
                return;
            }

            // A table hears only after seconds of revisions that do not change its keys.
            var next = served == outdated ? null : (await PeekAsync(served, limit).ConfigureAwait(false)).First;
            if (next is WatchEvent.Progress && Suffices(next.Cursor))
            {
                return;
            }

            outdated = next is WatchEvent.Changed ? served : outdated;

            // The application's clock may be a fake that stands still.
            await Task.Delay(s_pollPeriod, TimeProvider.System, limit).ConfigureAwait(false);
        }
    }

    /// <summary>The first event of a watch, which comes at once. Null after a failure, which the table meets too.</summary>
    private async Task<(WatchEvent? First, QuicksilverErrorCode? Error)> PeekAsync(WatchCursor? after, CancellationToken limit)
    {
        try
        {
            var watch = new WatchOptions { PrefixText = prefix, From = after, WithLargeValues = false, IsOfTable = true };
            return (await keyspace.WatchAsync(watch, limit).FirstOrDefaultAsync(limit).ConfigureAwait(false), null);
        }
        catch (Exception e) when (e is QuicksilverException or ObjectDisposedException)
        {
            return (null, (e as QuicksilverException)?.Code);
        }
    }
}
