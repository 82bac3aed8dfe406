using Orleans.Concurrency;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Grains;

/// <summary>Names and settings of keyspaces. Holds no state.</summary>
[StatelessWorker, Reentrant, GrainType("qs.catalog")]
internal sealed class CatalogGrain(NodeCalls calls) : Grain, ICatalogGrain
{
    /// <inheritdoc/>
    public ValueTask<ResolveAnswer> Resolve(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation) =>
        calls.ResolveAsync(name, requirement, cancellation);

    /// <inheritdoc/>
    public ValueTask<ListKeyspacesAnswer> List(ListKeyspacesRequest request, CancellationToken cancellation) =>
        calls.ListKeyspacesAsync(request, cancellation);

    /// <inheritdoc/>
    public ValueTask<AuditAnswer> Audit(AuditRequest request, CancellationToken cancellation) => calls.AuditAsync(request, cancellation);

    /// <inheritdoc/>
    public ValueTask<CommitManyAnswer> CommitMany(CommitManyRequest request, CancellationToken cancellation) =>
        calls.CommitKeyspacesAsync(request, cancellation);
}
