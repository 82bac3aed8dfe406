using Orleans.Concurrency;
using Orleans.Runtime;
using Quicksilver.Cluster;

namespace Quicksilver.Grains;

/// <summary>Hands the first call of a peer to the <see cref="PeerGate"/>. Holds no state.</summary>
[StatelessWorker, Reentrant, GrainType("qs.peer")]
internal sealed class PeerGrain(PeerGate gate, GatewayCallers callers) : Grain, IPeerGrain, IIncomingGrainCallFilter
{
    /// <summary>Only a call filter is told who calls.</summary>
    private static readonly AsyncLocal<GrainId> s_caller = new();

    public ValueTask<PeerAnswer> Open(PeerRequest request) => new(gate.Open(request, callers.Find(s_caller.Value)));

    async Task IIncomingGrainCallFilter.Invoke(IIncomingGrainCallContext context)
    {
        s_caller.Value = context.SourceId ?? default;
        await context.Invoke();
    }
}
