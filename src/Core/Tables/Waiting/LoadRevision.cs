using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Finds the revision that a table of a staged keyspace shows after a load. The node's newest one may be a staged write, and another
/// table that is to catch up with this one would then wait for its rollout.
/// </summary>
internal sealed class LoadRevision(KeyspaceClient keyspace, byte[] prefix, WatchCursor loaded)
{
    private const HistoryFlags Flags = HistoryFlags.Prefix | HistoryFlags.KeysOnly | HistoryFlags.ValuesOnly;

    /// <summary>The node's log, and then the hub's.</summary>
    private const int MaxPages = 2;

    private static readonly TimeSpan s_longestWait = TimeSpan.FromSeconds(3);

    private readonly ReadRequirement _requirement = keyspace.Client.SessionState.Require(ReadOptions.Eventual) with
    {
        Cluster = loaded.Cluster, AtLeast = loaded.Position,
    };

    /// <summary>A revision that is not a staged write, and since which the loaded rows are valid. Null if none is found in time.</summary>
    public async Task<Revision?> FindAsync(TimeSpan startTimeout, CancellationToken stop)
    {
        if (!keyspace.Staging.MayBeStagedAt(loaded.Position) || keyspace.Client.Connection is not { } node)
        {
            return null;
        }

        try
        {
            var limit = TimeSpan.FromTicks(Math.Clamp(startTimeout.Ticks / 4, 0, s_longestWait.Ticks));
            return await SearchAsync(node.Node).WaitOrAbandonAsync(node, limit, keyspace.Client.Requests.Time, stop).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException && !stop.IsCancellationRequested)
        {
            // The rows must be served even if the node or the hub is gone.
            return null;
        }
    }

    private async Task<Revision?> SearchAsync(INodeCalls node)
    {
        var (floor, upTo) = (await FindFloorAsync(node).ConfigureAwait(false), loaded.Position.Revision);
        for (var page = 0; page < MaxPages; page++)
        {
            var request = new HistoryRequest(_requirement, new(prefix), Flags, upTo, floor, Limit: 1) { TakesPages = true };
            var answer = await node.HistoryAsync(loaded.Keyspace, request).ConfigureAwait(false);
            if (answer.Status != ReadStatus.Ok || answer.Context.Position.History != loaded.Position.History)
            {
                return null;
            }

            if (answer.Changes.Length > 0)
            {
                return new Revision(new ByteReader(answer.Changes.Span).ReadVarint());
            }

            if (answer.End != HistoryEnd.More)
            {
                return answer.End is HistoryEnd.Asked or HistoryEnd.Keyspace && floor > Revision.None ? floor : null;
            }

            upTo = answer.Next;
        }

        return null;
    }

    /// <summary>The last order, such as a freeze, or the creation of the copy. The log may not reach back to the last change.</summary>
    private async Task<Revision> FindFloorAsync(INodeCalls node)
    {
        var request = new ScanRequest(_requirement, new(prefix), default, default, 1, default) { Flags = ScanFlags.Rollout };
        var answer = await node.ScanAsync(loaded.Keyspace, request).ConfigureAwait(false);
        var order = answer.Status == ReadStatus.Ok ? RolloutState.Read(answer.Rows.Span)?.Order ?? 0 : 0;
        var created = keyspace.Binding.Known is { } copy && copy.Id == loaded.Keyspace ? copy.CreatedAt.Value : 0;
        return new(Math.Max(created, order <= loaded.Position.Revision.Value ? order : 0));
    }
}
