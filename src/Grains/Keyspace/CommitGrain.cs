using Orleans.Concurrency;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Replica;

namespace Quicksilver.Grains;

/// <summary>Takes the merged commands of the nodes below this one. Holds no state.</summary>
[StatelessWorker, Reentrant, GrainType("qs.commit")]
internal sealed class CommitGrain(CommitHandler commits) : Grain, ICommitGrain
{
    /// <inheritdoc/>
    public ValueTask<CommitManyAnswer> CommitMany(CommitManyRequest request, CancellationToken cancellation) =>
        commits.CommitForRegionAsync(request, cancellation);
}
