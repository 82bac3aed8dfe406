using Orleans.Concurrency;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Names and settings of keyspaces (key: 0). Runs on every silo and holds no state.</summary>
[Alias("qs.ICatalog")]
internal interface ICatalogGrain : IGrainWithIntegerKey, IExternalContract
{
    /// <summary>The keyspace behind a name.</summary>
    [Alias("Resolve"), AlwaysInterleave]
    ValueTask<ResolveAnswer> Resolve(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation = default);

    /// <summary>Keyspaces in name order, a page at a time.</summary>
    [Alias("List"), AlwaysInterleave]
    ValueTask<ListKeyspacesAnswer> List(ListKeyspacesRequest request, CancellationToken cancellation = default);

    /// <summary>
    /// Who changed what, the newest first. Looks at a bounded part of the change log: an answer may have nothing and still say where to
    /// go on, at any node.
    /// </summary>
    [Alias("Audit"), AlwaysInterleave]
    ValueTask<AuditAnswer> Audit(AuditRequest request, CancellationToken cancellation = default);

    /// <summary>Commits commands that create, update or delete keyspaces. Exceptions as in <see cref="IShardGrain.CommitMany"/>.</summary>
    [Alias("CommitMany"), AlwaysInterleave, ResponseTimeout("00:00:10")]
    ValueTask<CommitManyAnswer> CommitMany(CommitManyRequest request, CancellationToken cancellation = default);
}
