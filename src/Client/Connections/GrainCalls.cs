using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Asks the node behind a gateway, through its grains.</summary>
internal sealed class GrainCalls(IGrainFactory grains) : IGatewayCalls
{
    private readonly GrainReferences<IShardGrain> _shards = new(grains);
    private readonly GrainReferences<IKeyspaceGrain> _keyspaces = new(grains);

    /// <summary>The grains of the node's cluster.</summary>
    public IGrainFactory Grains => grains;

    /// <inheritdoc/>
    public ValueTask<AnswerContext> PingAsync() => grains.GetGrain<IClusterGrain>(0).Ping();

    /// <inheritdoc/>
    public Task<NodeHealth> HealthAsync() => grains.GetGrain<IClusterGrain>(0).Health().AsTask();

    /// <inheritdoc/>
    public Task<string?> ReportAsync(KeyspaceName keyspace, ReaderReport report) =>
        grains.GetGrain<IReportGrain>(0).Take(keyspace, report).AsTask();

    /// <inheritdoc/>
    public ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation) =>
        grains.GetGrain<ICatalogGrain>(0).Resolve(name, requirement, cancellation);

    /// <inheritdoc/>
    public ValueTask<ListKeyspacesAnswer> ListKeyspacesAsync(ListKeyspacesRequest request, CancellationToken cancellation) =>
        grains.GetGrain<ICatalogGrain>(0).List(request, cancellation);

    /// <inheritdoc/>
    public ValueTask<GetManyAnswer> GetManyAsync(ShardId shard, GetManyRequest request, CancellationToken cancellation) =>
        _shards[shard.ToGrainKey()].GetMany(request, cancellation);

    /// <inheritdoc/>
    public ValueTask<ScanAnswer> ScanAsync(KeyspaceId keyspace, ScanRequest request, CancellationToken cancellation) =>
        _keyspaces[keyspace.Value].Scan(request, cancellation);

    /// <inheritdoc/>
    public ValueTask<WatchAnswer> WatchAsync(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation) =>
        _keyspaces[keyspace.Value].Watch(request, cancellation);

    /// <inheritdoc/>
    public ValueTask<HistoryAnswer> HistoryAsync(KeyspaceId keyspace, HistoryRequest request, CancellationToken cancellation) =>
        _keyspaces[keyspace.Value].History(request, cancellation);

    /// <inheritdoc/>
    public ValueTask<AuditAnswer> AuditAsync(AuditRequest request, CancellationToken cancellation) =>
        grains.GetGrain<ICatalogGrain>(0).Audit(request, cancellation);

    /// <inheritdoc/>
    public ValueTask<CommitManyAnswer> CommitAsync(ShardId shard, CommitManyRequest request, CancellationToken cancellation) =>
        _shards[shard.ToGrainKey()].CommitMany(request, cancellation);

    /// <inheritdoc/>
    public ValueTask<CommitManyAnswer> CommitKeyspacesAsync(CommitManyRequest request, CancellationToken cancellation) =>
        grains.GetGrain<ICatalogGrain>(0).CommitMany(request, cancellation);
}
