using Quicksilver.Testing.Hosts;

namespace Quicksilver.Cluster.Tests.Hosts;

/// <summary>
/// What must work under the present faults. It follows from the state of processes and network, so a new kind of fault needs no new rule.
/// </summary>
/// <param name="Readers">Nodes that must answer local reads: they run, have data, and clients reach them.</param>
/// <param name="Majority">Hub members that run and are connected with another one.</param>
/// <param name="Writers">Nodes through which writes must be acknowledged.</param>
/// <param name="Troubled">Nodes for which <c>qs status</c> must fail.</param>
internal sealed record Expectations(
    IReadOnlyList<Host> Readers, IReadOnlyList<Host> Majority, IReadOnlyList<Host> Writers, IReadOnlyList<Host> Troubled)
{
    /// <param name="waiting">Nodes that run without usable data.</param>
    public static Expectations Of(HostCluster cluster, IReadOnlySet<Host> waiting)
    {
        bool Connects(Host one, Host other) => cluster.Network.Connects(one.Place, other.Place);
        var running = cluster.Nodes.Where(node => node.IsUp && !waiting.Contains(node)).ToList();
        var members = running.FindAll(node => node.IsHub);
        var majority = members.FindAll(member => members.Exists(other => other != member && Connects(member, other)));
        var readers = running.FindAll(node => cluster.Network.Connects(node.Place, HostNetwork.Clients));

        // Any member of the majority may lead, so a write is certain only through a node that reaches them all.
        var writers = majority.Count == 0 ? [] : readers.FindAll(node => majority.TrueForAll(member => Connects(node, member)));
        var troubled = cluster.Nodes.Where(node => !readers.Contains(node) || (node.IsHub && !majority.Contains(node)));
        return new(readers, majority, writers, [.. troubled]);
    }
}
