using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>A real node behind the connection of another client. It counts the requests beside a table's watch.</summary>
internal sealed class ObservedLink(QuicksilverClient inner) : ILink, INodeCalls
{
    private int _requests;
    private (LinkSession Real, LinkSession Own)? _session;

    public int Requests => Volatile.Read(ref _requests);

    public LinkSession? Current
    {
        get
        {
            lock (inner)
            {
                if (inner.Connection is { } real && !ReferenceEquals(real, _session?.Real))
                {
                    _session = (real, real with { Node = this });
                }

                return _session?.Own;
            }
        }
    }

    private INodeCalls Node => inner.Connection!.Node;

    private INodeCalls Counted
    {
        get
        {
            Interlocked.Increment(ref _requests);
            return Node;
        }
    }

    public QuicksilverClient NewClient() => new(this, new() { Deadline = Eventually.Deadline }, TimeProvider.System);

    public async ValueTask<LinkSession> ConnectAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        await inner.WaitForConnectionAsync(timeout, cancellation);
        return Current!;
    }

    public ValueTask<AnswerContext> PingAsync() => Node.PingAsync();

    public ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation) =>
        Counted.ResolveAsync(name, requirement, cancellation);

    public ValueTask<ListKeyspacesAnswer> ListKeyspacesAsync(ListKeyspacesRequest request, CancellationToken cancellation) =>
        Counted.ListKeyspacesAsync(request, cancellation);

    public ValueTask<GetManyAnswer> GetManyAsync(ShardId shard, GetManyRequest request, CancellationToken cancellation) =>
        Counted.GetManyAsync(shard, request, cancellation);

    public ValueTask<ScanAnswer> ScanAsync(KeyspaceId keyspace, ScanRequest request, CancellationToken cancellation) =>
        Counted.ScanAsync(keyspace, request, cancellation);

    public ValueTask<WatchAnswer> WatchAsync(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation) =>
        (request.MaxWait == TimeSpan.Zero ? Counted : Node).WatchAsync(keyspace, request, cancellation);

    public ValueTask<HistoryAnswer> HistoryAsync(KeyspaceId keyspace, HistoryRequest request, CancellationToken cancellation) =>
        Counted.HistoryAsync(keyspace, request, cancellation);

    public ValueTask<AuditAnswer> AuditAsync(AuditRequest request, CancellationToken cancellation) => throw new NotSupportedException();

    public ValueTask<CommitManyAnswer> CommitAsync(ShardId shard, CommitManyRequest request, CancellationToken cancellation) =>
        throw new NotSupportedException();

    public ValueTask<CommitManyAnswer> CommitKeyspacesAsync(CommitManyRequest request, CancellationToken cancellation) =>
        throw new NotSupportedException();

    public ValueTask DisposeAsync() => default;
}
