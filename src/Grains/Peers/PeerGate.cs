using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Grains;

/// <summary>
/// Decides which clients of the gateway are other nodes of this hub or region. Only those may call the <see cref="INodeService"/>. Safe for concurrent use.
/// </summary>
/// <param name="transport">Null without TLS: then a caller's word is taken.</param>
internal sealed class PeerGate(NodeContext node, PeerTransport? transport)
{
    /// <summary>Admits a caller as a peer, or says why not.</summary>
    /// <param name="caller">Null if its connection has ended.</param>
    public PeerAnswer Open(PeerRequest request, GatewayCaller? caller)
    {
        var problem = ProblemOfIdentity(request, caller?.Certificate) ?? ProblemOfData(request);
        if (problem is null && caller is not null)
        {
            caller.IsPeer = true;
        }

        var own = node.Store.Progress;
        return new(own.Cluster, own.Position.History, problem);
    }

    private string? ProblemOfIdentity(PeerRequest request, PeerName? certificate)
    {
        if (request.To != node.Node || !NodeId.TryParse(request.From.Value, out _))
        {
            return $"it is node {node.Node}";
        }

        // Nodes without a certificate are still among the peers while a cluster is being secured.
        return certificate is null ? (transport is null or { AllowsPlain: true } ? null : "it does not show a certificate")
            : certificate.Region == node.Region && certificate.Name == request.From ? null
            : $"its certificate is for {certificate}";
    }

    private string? ProblemOfData(PeerRequest request)
    {
        var own = node.Store.Progress;
        if (own.Cluster.IsNone || request.Cluster.IsNone)
        {
            return null;
        }

        if (own.Cluster != request.Cluster)
        {
            return $"it belongs to cluster {own.Cluster}";
        }

        // The nodes of a region follow a restore one after the other, and stay peers meanwhile.
        if (node.Role != NodeRole.Hub || own.Position.History == request.History)
        {
            return null;
        }

        node.Store.Fence.Hear(request.Cluster, request.History, $"hub node {request.From}");
        return "only one of the two nodes has the data of the restored hub";
    }
}
