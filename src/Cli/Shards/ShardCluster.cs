using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Shards;

/// <summary>A region and its table, reached from any gateway of the cluster.</summary>
/// <param name="client">Owned by the caller.</param>
/// <param name="connection">Owned by the caller.</param>
/// <param name="timeout">As <see cref="ClusterInspector.Timeout"/>.</param>
internal sealed class ShardCluster(RegionName region, IQuicksilverClient client, AdminConnection connection, TimeSpan timeout, TimeProvider time)
    : IShardCluster
{
    /// <summary>To a node of the region, so that a look at its nodes does not visit all regions.</summary>
    private LinkSession? _session;

    /// <summary>The rows of all regions, as the gateway of a client has them.</summary>
    public static async Task<Dictionary<RegionName, ShardRow>> ListAsync(IQuicksilverClient client, CancellationToken cancellation)
    {
        var rows = new Dictionary<RegionName, ShardRow>();
        try
        {
            await foreach (var row in client.Keyspace(ShardTable.Keyspace.Value).ScanAsync(cancellation: cancellation).ConfigureAwait(false))
            {
                if (RegionName.TryParse(row.Key.ToString(), out var name))
                {
                    rows[name] = ShardRow.Of(row.Entry);
                }
            }
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.KeyspaceNotFound)
        {
            // No region was ever sharded.
        }

        return rows;
    }

    public async Task<ShardSurvey> SurveyAsync(CancellationToken cancellation)
    {
        var walk = await connection.WalkAsync(timeout, null, cancellation).ConfigureAwait(false);
        _session = walk.Sessions.Select(asked => asked.Session).FirstOrDefault(session => session.Hello.Region == region);
        var roster = walk.Roster.Where(entry => entry.Region == region).ToList();
        var nodes = walk.Roster.Where(entry => !entry.IsRetired).Select(entry => (entry.Node, entry.Region));
        var owners =
            from row in await ListAsync(client, cancellation).ConfigureAwait(false)
            from owner in row.Value.Table.Current.Nodes.Concat(row.Value.Table.Next?.Nodes ?? [])
            select (Node: owner, Region: row.Key);
        return new(region, walk.Nodes, [.. roster.Select(entry => entry.Node)])
        {
            Expected = [.. roster.Where(entry => entry.IsExpected).Select(entry => entry.Node)],
            Elsewhere = nodes.Concat(owners).Where(name => name.Region != region).ToLookup(name => name.Node, name => name.Region),
        };
    }

    public async Task<IReadOnlyList<NodeStatus>> NodesAsync(CancellationToken cancellation)
    {
        try
        {
            if (_session is { } session)
            {
                var status = session.Grains.GetGrain<IClusterGrain>(0).Status();
                return (await status.WaitOrAbandonAsync(session, ClusterWalk.AnswerTimeout, time, cancellation).ConfigureAwait(false)).Nodes;
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            // That node has gone. The survey finds another one.
        }

        return [.. (await SurveyAsync(cancellation).ConfigureAwait(false)).Nodes];
    }

    public async Task<ShardRow> ReadAsync(CancellationToken cancellation)
    {
        try
        {
            return ShardRow.Of(await client.Keyspace(ShardTable.Keyspace.Value).GetAsync(region.Value, ReadOptions.Linearizable, cancellation).ConfigureAwait(false));
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.KeyspaceNotFound)
        {
            return ShardRow.Of(null);
        }
    }

    public async Task WriteAsync(ShardRow expected, ShardTable? table, CancellationToken cancellation)
    {
        var name = ShardTable.Keyspace.Value;
        if (expected.Revision == Revision.None)
        {
            await client.EnsureKeyspaceAsync(name, cancellation).ConfigureAwait(false);
        }

        var (rows, options) = (client.Keyspace(name), new WriteOptions { IfRevision = expected.Revision, IfHistory = expected.History });
        var write = table is null ? rows.DeleteAsync(region.Value, options, cancellation) : rows.PutAsync(region.Value, table.ToBytes(), options, cancellation);
        await write.ConfigureAwait(false);
    }
}
