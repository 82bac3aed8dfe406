using Orleans.Serialization.Invocation;

namespace Quicksilver.Hosting;

/// <summary>Silos of version 0.1 pass their membership table on. This silo would take it for its own, and end if it is dead there.</summary>
internal static class GossipFilter
{
    private const string Gossip = "MembershipChangeNotification";

    /// <summary>Invokes a call of another silo, or drops it if it is gossip.</summary>
    public static Task InvokeAsync(IIncomingGrainCallContext context)
    {
        if (context.InterfaceMethod.Name != Gossip)
        {
            return context.Invoke();
        }

        context.Response = Response.Completed;
        return Task.CompletedTask;
    }
}
