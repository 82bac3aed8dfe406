using Orleans.Concurrency;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Grains;

/// <summary>The <see cref="NodeRoster"/> of this node. Holds no state.</summary>
[StatelessWorker, Reentrant, GrainType(IRosterGrain.Type)]
internal sealed class RosterGrain(NodeContext node, NodeRoster roster, JoinedMachines machines) : Grain, IRosterGrain
{
    public async ValueTask<RosterEntry[]> List()
    {
        if (node.Role == NodeRole.Hub)
        {
            // A machine is expected as soon as its join has returned.
            await Task.Run(machines.Enter);
        }

        return [.. machines.Describe(), .. roster.Displaced];
    }

    public async Task<RosterEntry[]> Exchange(ClusterUuid cluster, RosterEntry[] entries)
    {
        if (cluster.IsNone || cluster != node.Store.Progress.Cluster)
        {
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"Node '{node.Node}' has no data of cluster {cluster}.", WriteOutcome.NotCommitted);
        }

        // Off the grain's scheduler: it writes a file.
        await Task.Run(() => roster.Merge(cluster, entries));
        return roster.MissingFrom(entries);
    }
}
