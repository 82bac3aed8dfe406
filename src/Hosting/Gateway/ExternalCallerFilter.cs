using Orleans.Runtime;
using Quicksilver.Contracts;
using Quicksilver.Grains;

namespace Quicksilver.Hosting;

/// <summary>
/// Lets callers from outside the cluster reach only interfaces marked <see cref="IExternalContract"/>, and the few of the
/// runtime that every client needs. The other nodes of the hub or region also reach the node service and the copies of shards. Defence in depth: network policy and TLS are the boundary.
/// </summary>
internal sealed class ExternalCallerFilter(PeerGate peers, NodeContext node) : IIncomingGrainCallFilter
{
    private static readonly HashSet<string> RuntimeInterfaces =
    [
        "Orleans.Runtime.IClusterManifestSystemTarget",
        "Orleans.Runtime.IGrainCallCancellationExtension",
        "Orleans.Runtime.IAsyncEnumerableGrainExtension",
    ];

    public Task Invoke(IIncomingGrainCallContext context)
    {
        // "hosted-..." is this cluster's own co-hosted client.
        var external = context.SourceId is { } source && source.IsClient()
            && !source.Key.ToString()!.StartsWith("hosted-", StringComparison.Ordinal);
        if (external && context.InterfaceMethod.DeclaringType is { } type && !IsOpen(type)
            && !((type == typeof(INodeService) || type == typeof(IShardStoreGrain)) && peers.IsAdmitted(context.SourceId!.Value)))
        {
            throw new UnauthorizedAccessException($"{type.Name} cannot be called from outside the cluster.");
        }

        if (external)
        {
            ReleasedCalls.Observe(context, context.SourceId!.Value, node.Released);
        }

        return external ? context.Invoke() : GossipFilter.InvokeAsync(context);
    }

    internal static bool IsOpen(Type type) =>
        typeof(IExternalContract).IsAssignableFrom(type) || RuntimeInterfaces.Contains(type.FullName ?? "");
}
