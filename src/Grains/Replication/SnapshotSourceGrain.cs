using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Quicksilver.Cluster;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Replication;

namespace Quicksilver.Grains;

/// <summary>Snapshots of this node for those who must begin with one.</summary>
[PlaceOnNode, Reentrant, GrainType("qs.snapshotsource")]
internal sealed class SnapshotSourceGrain(SnapshotSource source) : Grain, ISnapshotSourceGrain, IIncomingGrainCallFilter
{
    /// <inheritdoc/>
    public ValueTask<OpenSnapshotAnswer> Open(OpenSnapshotRequest request) => source.OpenAsync(request, CancellationToken.None);

    /// <inheritdoc/>
    public ValueTask<NextBlockAnswer> Next(NextBlockRequest request, CancellationToken cancellation) => source.NextAsync(request, cancellation);

    /// <inheritdoc/>
    public ValueTask Close(long session) => source.CloseAsync(session, CancellationToken.None);

    Task IIncomingGrainCallFilter.Invoke(IIncomingGrainCallContext context) =>
        NodeForwarding.InvokeAsync(context, ServiceProvider.GetRequiredService<NodeContext>().Node);
}
