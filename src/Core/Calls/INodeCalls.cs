using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// What an application can ask of a node: one behind a gateway, through its grains, or the one in the application's own process. Questions and
/// answers are the same, so that what is made of them is, too. Any thread may call. What Orleans throws of a call that was begun says nothing of
/// its fate; a node in this process throws <see cref="ObjectDisposedException"/> once it is closed.
/// </summary>
internal interface INodeCalls
{
    /// <summary>As <c>IClusterGrain.Ping</c>.</summary>
    ValueTask<AnswerContext> PingAsync();

    /// <summary>As <c>ICatalogGrain.Resolve</c>.</summary>
    ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation = default);

    /// <summary>As <c>ICatalogGrain.List</c>.</summary>
    ValueTask<ListKeyspacesAnswer> ListKeyspacesAsync(ListKeyspacesRequest request, CancellationToken cancellation = default);

    /// <summary>As <c>IShardGrain.GetMany</c>.</summary>
    ValueTask<GetManyAnswer> GetManyAsync(ShardId shard, GetManyRequest request, CancellationToken cancellation = default);

    /// <summary>As <c>IKeyspaceGrain.Scan</c>.</summary>
    ValueTask<ScanAnswer> ScanAsync(KeyspaceId keyspace, ScanRequest request, CancellationToken cancellation = default);

    /// <summary>As <c>IKeyspaceGrain.Watch</c>.</summary>
    ValueTask<WatchAnswer> WatchAsync(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation = default);

    /// <summary>As <c>IKeyspaceGrain.History</c>.</summary>
    ValueTask<HistoryAnswer> HistoryAsync(KeyspaceId keyspace, HistoryRequest request, CancellationToken cancellation = default);

    /// <summary>As <c>ICatalogGrain.Audit</c>.</summary>
    ValueTask<AuditAnswer> AuditAsync(AuditRequest request, CancellationToken cancellation = default);

    /// <summary>As <c>IShardGrain.CommitMany</c>.</summary>
    ValueTask<CommitManyAnswer> CommitAsync(ShardId shard, CommitManyRequest request, CancellationToken cancellation = default);

    /// <summary>As <c>ICatalogGrain.CommitMany</c>.</summary>
    ValueTask<CommitManyAnswer> CommitKeyspacesAsync(CommitManyRequest request, CancellationToken cancellation = default);
}
