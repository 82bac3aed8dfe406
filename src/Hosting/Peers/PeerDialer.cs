using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Runtime;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>How the <see cref="PeerLink"/> gets to one peer: it finds its gateway, opens a connection, and introduces this node.</summary>
/// <param name="serviceType">The grain type of the node service, which is known once this node's silo is built.</param>
internal sealed class PeerDialer(
    NodeId node, NodeSettings settings, NodeStore store, PeerDirectory directory, Task<GrainType> serviceType, TimeProvider time)
    : IGatewayDialer
{
    private readonly GatewayLinkOptions _options = new() { Gateways = [], Transport = settings.Transport, ConnectTimeout = TimeSpan.FromSeconds(15) };
    private volatile Peer? _peer;
    private volatile string? _startingStep;
    private volatile bool _hasAnswered;

    /// <summary>A connection that is open only once the peer has accepted this node.</summary>
    private sealed class Introduced(PeerDialer dialer, IGatewayConnection connection) : IGatewayConnection
    {
        public async Task<LinkSession> OpenAsync(CancellationToken stop)
        {
            var session = await connection.OpenAsync(stop);
            dialer._peer = await dialer.IntroduceAsync(session, stop);
            return session;
        }

        public void Drop() => connection.Drop();

        public ValueTask DisposeAsync() => connection.DisposeAsync();
    }

    public NodeId Node => node;

    /// <summary>That of the last connection, which may be lost; null while the next one is made.</summary>
    public Peer? Peer => _peer;

    /// <inheritdoc cref="IPeerLinks.StartingStepOf"/>
    public string? StartingStep => _startingStep;

    /// <summary>True if the peer has answered the probe of the latest attempt.</summary>
    public bool HasAnswered => _hasAnswered;

    /// <inheritdoc/>
    public async Task<FoundGateway> FindAsync(IReadOnlyList<string> gateways, CancellationToken stop)
    {
        (_peer, _hasAnswered) = (null, false);
        try
        {
            var probe = await LocateAsync(stop);
            (_startingStep, _hasAnswered) = (probe.Starting, probe.Result == ProbeResult.Quicksilver);
            return _hasAnswered ? new(probe.Endpoint!.ToString(), probe)
                : new(null, Problem: probe.Detail) { IsStarting = probe.Starting is not null };
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The link would pause for a second, and tell no one why.
            return new(null, Problem: e.Message);
        }
    }

    /// <summary>What is at the peer's gateway. Tries its last known address, and then the one that it names now.</summary>
    private async Task<Probe> LocateAsync(CancellationToken stop)
    {
        var known = directory.GatewayOf(node);
        var probe = known is null ? new(ProbeResult.Refused, null, "its gateway is not known") : await ProbeAsync(known, stop);
        if (probe.Result == ProbeResult.Quicksilver)
        {
            return probe;
        }

        if (await directory.LocateAsync(node, stop) is { } named)
        {
            return named == known ? probe : await ProbeAsync(named, stop);
        }

        // A member that waits for its repair names no gateway, and its new pod has another address.
        return probe.Starting is null && known is not null && directory.AtHostOf(node, known) is { } moved
            && await ProbeAsync(moved, stop) is { Starting: not null } starting
            ? starting
            : probe;
    }

    private async Task<Probe> ProbeAsync(string gateway, CancellationToken stop)
    {
        var address = GatewayAddress.Parse(gateway);
        var probe = await GatewayProbe.AskAsync(address.Host, address.Port, _options.ProbeTimeout, time, _options.Transport, stop);
        return probe.Hello is { } hello && (hello.Node, hello.Region) != (node, settings.Region)
            ? new(ProbeResult.SomethingElse, null, $"{gateway} is node {hello.Node} of region {hello.Region}")
            : probe with { Detail = $"{gateway}: {probe.Detail}" };
    }

    /// <summary>Orleans' own log of a connection would only repeat what <see cref="PeerLink"/> reports.</summary>
    public IGatewayConnection Create(FoundGateway found) =>
        new Introduced(this, new GatewayDialer(_options, time, NullLoggerFactory.Instance).Create(found));

    /// <summary>Throws <see cref="InvalidOperationException"/> if the other node does not accept this one as a peer.</summary>
    private async Task<Peer> IntroduceAsync(LinkSession session, CancellationToken stop)
    {
        var own = store.Progress;
        var request = new PeerRequest(settings.NodeId, node, own.Cluster, own.Position.History);
        var answer = await session.Grains.GetGrain<IPeerGrain>(0).Open(request).AsTask().WaitOrAbandonAsync(session, _options.ResponseTimeout, time, stop);
        if (answer.Problem is { } problem)
        {
            if (settings.Role == NodeRole.Hub)
            {
                store.Fence.Hear(answer.Cluster, answer.History, $"hub node {node}", session.Gateway);
            }

            throw new InvalidOperationException($"{session.Gateway}: {problem}");
        }

        // A gateway hands a call for a system target at its own address to its silo.
        var gateway = SiloAddress.New(IPEndPoint.Parse(session.Hello.Gateways[0]), 0);
        var service = session.Grains.GetGrain<INodeService>(SystemTargetGrainId.Create(await serviceType.WaitAsync(stop), gateway).GrainId);
        return new(node, service, session.Grains, session.Lost);
    }
}
