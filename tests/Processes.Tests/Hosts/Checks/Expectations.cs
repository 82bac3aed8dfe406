using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// What must work under the present faults. It follows from the state of processes and network, so a new kind of fault needs no new rule.
/// </summary>
/// <param name="Readers">Nodes that must answer local reads: they run, have data, and clients reach them.</param>
/// <param name="Majority">Hub members that run and are connected with another one, if there is one.</param>
/// <param name="Writers">Nodes through which writes must be acknowledged.</param>
/// <param name="Troubled">Nodes for which <c>qs status</c> must fail.</param>
/// <param name="Stranded">
/// Readers in eu that reach no hub member and miss as many of their neighbours as a shard has copies. If eu is sharded, only they may
/// answer that a value is unavailable.
/// </param>
internal sealed record Expectations(
    IReadOnlyList<Host> Readers, IReadOnlyList<Host> Majority, IReadOnlyList<Host> Writers, IReadOnlyList<Host> Troubled, IReadOnlyList<Host> Stranded)
{
    /// <param name="waiting">Nodes that run without usable data.</param>
    public static Expectations Of(HostCluster cluster, IReadOnlySet<Host> waiting)
    {
        bool Connects(Host one, Host other) => cluster.Network.Connects(one.Place, other.Place);
        var running = cluster.Nodes.Where(node => node.IsUp && !waiting.Contains(node)).ToList();
        var members = running.FindAll(node => node.IsHub);
        var majority = members.FindAll(member => cluster.Hubs.Count == 1 || members.Exists(other => other != member && Connects(member, other)));
        var readers = running.FindAll(node => cluster.Network.Connects(node.Place, HostNetwork.Clients));

        // Any member of the majority may lead, so a write is certain only through a node that reaches them all.
        var writers = majority.Count == 0 ? [] : readers.FindAll(node => majority.TrueForAll(member => Connects(node, member)));
        var troubled = cluster.Nodes.Where(node => !readers.Contains(node) || (node.IsHub && !majority.Contains(node)));
        var region = cluster.Nodes.Where(node => node.Region == ShardedRegion.Name).ToList();
        var stranded = readers.Intersect(region).Where(node => !members.Exists(member => Connects(node, member))
            && region.Count(other => other != node && !(running.Contains(other) && Connects(node, other))) >= ShardedRegion.Copies);
        return new(readers, majority, writers, [.. troubled], [.. stranded]);
    }
}
