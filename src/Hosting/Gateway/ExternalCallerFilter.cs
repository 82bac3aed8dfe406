using Orleans.Runtime;
using Orleans.Serialization.Invocation;
using Quicksilver.Contracts;
using Quicksilver.Grains;

namespace Quicksilver.Hosting;

/// <summary>
/// Lets callers from outside the cluster reach only interfaces marked <see cref="IExternalContract"/>, and the few of the
/// runtime that every client needs. The other nodes of the hub or region also reach the node service and the copies of shards. Defence in depth: network policy and TLS are the boundary.
/// </summary>
internal sealed class ExternalCallerFilter(PeerGate peers) : IIncomingGrainCallFilter
{
    private static readonly HashSet<string> RuntimeInterfaces =
    [
        "Orleans.Runtime.IClusterManifestSystemTarget",
        "Orleans.Runtime.IGrainCallCancellationExtension",
        "Orleans.Runtime.IAsyncEnumerableGrainExtension",
    ];

    /// <summary>By this call, silos of version 0.1 pass their membership table on. This silo would take it for its own, and end if it is dead there.</summary>
    private const string Gossip = "MembershipChangeNotification";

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

        if (!external && context.InterfaceMethod.Name == Gossip)
        {
            context.Response = Response.Completed;
            return Task.CompletedTask;
        }

        return context.Invoke();
    }

    internal static bool IsOpen(Type type) =>
        typeof(IExternalContract).IsAssignableFrom(type) || RuntimeInterfaces.Contains(type.FullName ?? "");
}
