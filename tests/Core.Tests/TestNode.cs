using Quicksilver.Model;

namespace Quicksilver.Core.Tests;

/// <summary>A node that answers nothing but what a test lets it answer.</summary>
internal abstract class TestNode : INodeCalls
{
    public virtual ValueTask<AnswerContext> PingAsync() => throw new NotSupportedException();

    public virtual ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation) => throw new NotSupportedException();

    public virtual ValueTask<ListKeyspacesAnswer> ListKeyspacesAsync(ListKeyspacesRequest request, CancellationToken cancellation) => throw new NotSupportedException();

    public virtual ValueTask<GetManyAnswer> GetManyAsync(ShardId shard, GetManyRequest request, CancellationToken cancellation) => throw new NotSupportedException();

    public virtual ValueTask<ScanAnswer> ScanAsync(KeyspaceId keyspace, ScanRequest request, CancellationToken cancellation) => throw new NotSupportedException();

    public virtual ValueTask<WatchAnswer> WatchAsync(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation) => throw new NotSupportedException();

    public virtual ValueTask<HistoryAnswer> HistoryAsync(KeyspaceId keyspace, HistoryRequest request, CancellationToken cancellation) => throw new NotSupportedException();

    public virtual ValueTask<AuditAnswer> AuditAsync(AuditRequest request, CancellationToken cancellation) => throw new NotSupportedException();

    public virtual ValueTask<CommitManyAnswer> CommitAsync(ShardId shard, CommitManyRequest request, CancellationToken cancellation) => throw new NotSupportedException();

    public virtual ValueTask<CommitManyAnswer> CommitKeyspacesAsync(CommitManyRequest request, CancellationToken cancellation) => throw new NotSupportedException();
}
