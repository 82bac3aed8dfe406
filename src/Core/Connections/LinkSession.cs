using Grpc.Core;
using Quicksilver.Core.Protocol;

namespace Quicksilver.Core;

/// <summary>A link that is up: to the node behind one gateway, over one Orleans client, or to a node in this process.</summary>
/// <param name="Node">What can be asked of the node.</param>
/// <param name="Gateway">The gateway's address; for people where there is none.</param>
/// <param name="Lost">
/// Cancelled when the link is known to be lost. Every call must be bound to it: Orleans lets calls in flight hang to their
/// time-out when a gateway dies.
/// </param>
internal sealed record LinkSession(INodeCalls Node, GatewayHello Hello, string Gateway, CancellationToken Lost)
{
    /// <summary>What it is secured with; null without TLS.</summary>
    internal PeerTransport? Transport { get; init; }

    /// <inheritdoc cref="Probe.IsDirect"/>
    internal bool IsDirect { get; init; }

    /// <summary>For other gRPC services of the node; null unless the session is with its HTTP port.</summary>
    internal CallInvoker? Channel { get; init; }

    /// <summary>Asks the node whether it is ready. Not for a node in this process.</summary>
    internal Task<NodeHealth> AskHealthAsync() =>
        Node is GrpcCalls calls ? calls.HealthAsync() : ((IGatewayCalls)Node).HealthAsync();

    /// <inheritdoc/>
    public override string ToString() => Gateway;
}
