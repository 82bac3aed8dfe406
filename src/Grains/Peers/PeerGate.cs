using System.Collections.Concurrent;
using Orleans.Runtime;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Grains;

/// <summary>
/// Decides which clients of the gateway are other nodes of this hub or region. Only those may call the <see cref="INodeService"/>. Safe for concurrent use.
/// </summary>
/// <param name="transport">Null without TLS: then a caller's word is taken.</param>
internal sealed class PeerGate(NodeContext node, PeerTransport? transport, TimeProvider time)
{
    /// <summary>More nodes than a region has.</summary>
    private const int MaxPeers = 10_000;

    /// <summary>More than one, because the request of a connection that a peer has given up can arrive after that of its next one.</summary>
    private const int ClientsPerPeer = 4;

    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, Queue<GrainId>> _clientsOf = [];
    private readonly ConcurrentDictionary<GrainId, bool> _admitted = new();

    public bool IsAdmitted(GrainId client) => _admitted.ContainsKey(client);

    /// <summary>Admits an Orleans client as a peer, in place of the oldest client of that peer, or says why not.</summary>
    public PeerAnswer Open(PeerRequest request, GrainId client)
    {
        var problem = ProblemOfIdentity(request) ?? ProblemOfData(request) ?? Admit(request.From, client);
        var own = node.Store.Progress;
        return new(own.Cluster, own.Position.History, problem);
    }

    private string? ProblemOfIdentity(PeerRequest request)
    {
        if (request.To != node.Node || !NodeId.TryParse(request.From.Value, out _))
        {
            return $"it is node {node.Node}";
        }

        // Nodes without a certificate are still among the peers while a cluster is being secured.
        return transport is null or { AllowsPlain: true }
            ? null
            : PeerProof.ProblemOf(request.Proof, transport.Current, node.Node, request.From, node.Region, time.GetUtcNow());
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

    private string? Admit(NodeId peer, GrainId client)
    {
        lock (_gate)
        {
            if (!_clientsOf.TryGetValue(peer, out var clients))
            {
                if (_clientsOf.Count >= MaxPeers)
                {
                    return $"it has {MaxPeers} peers already";
                }

                _clientsOf[peer] = clients = new();
            }

            if (clients.Count == ClientsPerPeer)
            {
                _admitted.TryRemove(clients.Dequeue(), out _);
            }

            clients.Enqueue(client);
            _admitted[client] = true;
            return null;
        }
    }
}
