using Orleans.Concurrency;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Grains;

/// <summary>Takes administration on behalf of a caller whom a dashboard or another node has authenticated. Holds no state.</summary>
[StatelessWorker, Reentrant, GrainType(IAdminGrain.Type)]
internal sealed class AdminGrain(IAdminCalls calls) : Grain, IAdminGrain
{
    /// <summary>Off the grain's scheduler, because the call can start a link, which outlives this activation.</summary>
    public Task<Payload> Call(CallerIdentity? caller, AdminCall call, CancellationToken cancellation) =>
        Task.Run(() => calls.CallAsync(caller, call, cancellation), cancellation);
}
