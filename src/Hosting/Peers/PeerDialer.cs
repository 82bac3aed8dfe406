using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Runtime;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>The steps of connecting to a peer: find its gateway, open a connection, and introduce this node. Safe for concurrent use.</summary>
/// <param name="serviceType">The grain type of the node service, which is known once this node's silo is built.</param>
internal sealed class PeerDialer(NodeSettings settings, NodeStore store, PeerDirectory directory, Task<GrainType> serviceType, TimeProvider time)
{
    private readonly GatewayLinkOptions _options = new() { Gateways = [], Transport = settings.Transport, ConnectTimeout = TimeSpan.FromSeconds(15) };

    /// <summary>False for a node of version 0.1, which is called over the silo port.</summary>
    public bool NeedsLink(NodeId node) => !directory.IsOlder(node);

    /// <summary>What is at the peer's gateway. Tries its last known address, and then the one that it names now.</summary>
    public async Task<Probe> FindAsync(NodeId node, CancellationToken stop)
    {
        var known = NeedsLink(node) ? directory.GatewayOf(node) : null;
        var probe = known is null ? new(ProbeResult.Refused, null, "its gateway is not known") : await ProbeAsync(node, known, stop);
        return probe.Result != ProbeResult.Quicksilver && await directory.LocateAsync(node, stop) is { } named && named != known
            ? await ProbeAsync(node, named, stop)
            : probe;
    }

    private async Task<Probe> ProbeAsync(NodeId node, string gateway, CancellationToken stop)
    {
        var address = GatewayAddress.Parse(gateway);
        var probe = await GatewayProbe.AskAsync(address.Host, address.Port, _options.ProbeTimeout, time, _options.Transport, stop);
        return probe.Hello is { } hello && (hello.Node, hello.Region) != (node, settings.Region)
            ? new(ProbeResult.SomethingElse, null, $"{gateway} is node {hello.Node} of region {hello.Region}")
            : probe with { Detail = $"{gateway}: {probe.Detail}" };
    }

    /// <summary>Orleans' own log of a connection would only repeat what <see cref="PeerLink"/> reports.</summary>
    public IGatewayConnection Create(Probe found) => new GatewayDialer(_options, time, NullLoggerFactory.Instance).Create(new(found.Endpoint!.ToString(), found));

    /// <summary>Throws <see cref="InvalidOperationException"/> if the other node does not accept this one as a peer.</summary>
    public async Task<Peer> IntroduceAsync(LinkSession session, CancellationToken stop)
    {
        var (node, own) = (session.Hello.Node, store.Progress);
        var request = new PeerRequest(settings.NodeId, node, own.Cluster, own.Position.History, session.Prove(settings.NodeId));
        var answer = await session.Grains.GetGrain<IPeerGrain>(0).Open(request).AsTask().WaitOrAbandonAsync(session, _options.ResponseTimeout, time, stop);
        if (answer.Problem is { } problem)
        {
            if (settings.Role == NodeRole.Hub)
            {
                store.Fence.Hear(answer.Cluster, answer.History);
            }

            throw new InvalidOperationException($"{session.Gateway}: {problem}");
        }

        // A gateway hands a call for a system target at its own address to its silo.
        var gateway = SiloAddress.New(IPEndPoint.Parse(session.Hello.Gateways[0]), 0);
        var service = session.Grains.GetGrain<INodeService>(SystemTargetGrainId.Create(await serviceType.WaitAsync(stop), gateway).GrainId);
        return new(node, service, session.Grains, session.Lost);
    }
}
