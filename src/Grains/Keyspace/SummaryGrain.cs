using Orleans.Concurrency;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Replica;

namespace Quicksilver.Grains;

/// <summary>The <see cref="SummaryHandler"/> of this node. Holds no state.</summary>
[StatelessWorker, Reentrant, GrainType(ISummaryGrain.Type)]
internal sealed class SummaryGrain(NodeCalls calls) : Grain, ISummaryGrain
{
    /// <summary>It scans, so it leaves the grain's scheduler.</summary>
    public ValueTask<SummaryAnswer> List(SummaryRequest request, ReadRequirement requirement, CancellationToken cancellation) =>
        new(Task.Run(() => calls.Summaries.ListAsync(request, requirement, cancellation).AsTask(), cancellation));
}
