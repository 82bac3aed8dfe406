using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>
/// Says that the gateways of a <see cref="ClusterWalk"/> come from a file, and that the user has not named them. Any of them leads into
/// the cluster, and one that does not answer is not a problem: the cluster itself says which nodes it should have.
/// </summary>
/// <param name="onMembers">Is told the gateways of the hub's present members.</param>
internal sealed class RememberedGateways(Action<IReadOnlyList<string>>? onMembers = null)
{
    /// <summary>Only a leader knows the members. If the walk has found two hubs, it is not known which of them will continue.</summary>
    public void Learn(ClusterWalk walk)
    {
        var hubs = walk.Nodes.Where(node => node.Role == NodeRole.Hub).ToList();
        if (onMembers is null || hubs.DistinctBy(node => (node.Cluster, node.Position.History)).Count() != 1
            || hubs.Where(node => node.RaftRole == RaftRole.Leader).MaxBy(node => node.Term.Value) is not { } leader)
        {
            return;
        }

        var gateways = leader.Members.Select(member => hubs.Find(node => node.Node.Value == member)?.Gateway
            ?? walk.Roster.FirstOrDefault(entry => entry.Node.Value == member && entry.Role == NodeRole.Hub)?.Gateway);
        onMembers([.. gateways.OfType<string>()]);
    }
}
