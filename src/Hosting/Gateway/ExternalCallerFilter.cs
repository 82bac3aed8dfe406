using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Grains;

namespace Quicksilver.Hosting;

/// <summary>
/// Lets callers from outside the cluster reach only interfaces marked <see cref="IExternalContract"/>, and the few of the
/// runtime that every client needs. The other nodes of the hub or region also reach the node service and the copies of shards.
/// <see cref="GatewayFrames"/> has made sure that the sender of a call is the client of its connection.
/// </summary>
internal sealed class ExternalCallerFilter(GatewayCallers callers, IServiceProvider services) : IIncomingGrainCallFilter
{
    private static readonly HashSet<string> RuntimeInterfaces =
    [
        "Orleans.Runtime.IClusterManifestSystemTarget",
        "Orleans.Runtime.IGrainCallCancellationExtension",
        "Orleans.Runtime.IAsyncEnumerableGrainExtension",
    ];

    // Not in the constructor: Orleans makes its filters before the grain factory that the gate needs.
    private CallGate Gate => field ??= services.GetRequiredService<CallGate>();

    public Task Invoke(IIncomingGrainCallContext context)
    {
        // "hosted-..." is this cluster's own co-hosted client.
        if (context.SourceId is not { } source || !source.IsClient() || source.Key.AsSpan().StartsWith("hosted-"u8))
        {
            return context.Invoke();
        }

        var (caller, type) = (callers.Find(source), context.InterfaceMethod.DeclaringType!);
        if (!IsOpen(type) && !((type == typeof(INodeService) || type == typeof(IShardStoreGrain)) && caller is { IsPeer: true }))
        {
            throw new UnauthorizedAccessException($"{type.Name} cannot be called from outside the cluster.");
        }

        return typeof(IExternalContract).IsAssignableFrom(type) ? Gate.InvokeAsync(context, caller) : context.Invoke();
    }

    internal static bool IsOpen(Type type) =>
        typeof(IExternalContract).IsAssignableFrom(type) || RuntimeInterfaces.Contains(type.FullName ?? "");
}
