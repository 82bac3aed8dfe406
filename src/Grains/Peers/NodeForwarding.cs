using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime;
using Orleans.Serialization.Invocation;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Grains;

/// <summary>
/// Passes a call for the grain of another node on to that node. Every gateway answers for all nodes of its hub or region, but the silo behind it has only its own
/// node's grains. The local activation with the other node's name does nothing else.
/// </summary>
internal static class NodeForwarding
{
    /// <summary>To be the call filter of a grain with <see cref="PlaceOnNodeAttribute"/>.</summary>
    public static Task InvokeAsync(IIncomingGrainCallContext call, NodeId self) =>
        call.TargetId.Key.ToString() is var name && name != self.Value && call.InterfaceMethod.DeclaringType is { } contract
        && typeof(IExternalContract).IsAssignableFrom(contract)
            ? ForwardAsync(call, contract, NodeId.Parse(name))
            : call.Invoke();

    private static async Task ForwardAsync(IIncomingGrainCallContext call, Type contract, NodeId node)
    {
        var links = call.TargetContext.ActivationServices.GetRequiredService<IPeerLinks>();
        if (await links.ConnectAsync(node) is not { } peer)
        {
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"Node '{node}' does not respond.", WriteOutcome.NotCommitted);
        }

        call.Request.SetTarget(new Target(peer.Grains.GetGrain(contract, node.Value)));
        call.Response = await call.Request.Invoke().AsTask().WaitAsync(peer.Lost);
    }

    private sealed class Target(object grain) : ITargetHolder
    {
        public object? GetTarget() => grain;

        public object? GetComponent(Type componentType) => null;
    }
}
