using Orleans.Concurrency;
using Quicksilver.Cluster;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Replication;

namespace Quicksilver.Grains;

[PlaceOnNode, Reentrant, GrainType(ILogHeadGrain.Type)]
internal sealed class LogHeadGrain(NodeContext node, LogSource source) : Grain, ILogHeadGrain, IIncomingGrainCallFilter
{
    public ValueTask<SourceDescription> After(Revision revision, CancellationToken cancellation) =>
        source.DescribeAfterAsync(revision, cancellation);

    Task IIncomingGrainCallFilter.Invoke(IIncomingGrainCallContext context) => NodeForwarding.InvokeAsync(context, node.Node);
}
