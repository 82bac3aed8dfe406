using Microsoft.Extensions.Time.Testing;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Replica.Tests;

/// <summary>Nodes as a client sees them: a test acts before each request, and selects the store that answers. Pages and answers of watches are small.</summary>
internal sealed class SteeredNode(NodeStore store) : INodeCalls, ILink, IHubReader
{
    public int PageRows { get; set; } = 2;

    public int AnswerBytes { get; set; } = 1;

    /// <summary>Selects the store for a page; null for the first one.</summary>
    public Func<ScanRequest, NodeStore?>? OnScan { get; set; }

    /// <summary>Selects the store for a request of a watch; null for the first one.</summary>
    public Func<WatchRequest, NodeStore?>? OnWatch { get; set; }

    /// <summary>Takes the commands of writes.</summary>
    public Func<IReadOnlyList<ReadOnlyMemory<byte>>, CommitOutcome[]>? OnCommit { get; set; }

    public LinkSession? Current => new(this, new("", "", NodeId.Parse("n-0"), RegionName.Parse("eu"), NodeRole.Hub, []), "test", CancellationToken.None);

    public QuicksilverClient Connect(string? principal = null, TimeProvider? time = null) => new(
        this, new QuicksilverClientOptions { MergeCommits = false, MergeReads = false }, time ?? TimeProvider.System,
        session: new(TimeProvider.System) { OnBehalf = principal });

    private static NodeContext ContextOf(NodeStore of) =>
        new(NodeId.Parse("n-0"), NodeRole.Hub, RegionName.Parse("eu"), "eu:1", [], of, new HubLogClock(of, () => true, new FakeTimeProvider()));

    private NodeCalls At(NodeStore? selected) => new NodeAnswers(ContextOf(selected ?? store), null!, this, new(), TimeProvider.System, CancellationToken.None).Calls;

    public ValueTask<ScanAnswer> ScanAsync(KeyspaceId keyspace, ScanRequest request, CancellationToken cancellation) =>
        At(OnScan?.Invoke(request)).ScanAsync(keyspace, request with { Limit = PageRows }, cancellation);

    public ValueTask<WatchAnswer> WatchAsync(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation) => At(OnWatch?.Invoke(request)).WatchAsync(
        keyspace, request with { MaxBytes = AnswerBytes, MaxWait = TimeSpan.Zero }, cancellation);

    public ValueTask<CommitManyAnswer> CommitAsync(ShardId shard, CommitManyRequest request, CancellationToken cancellation) =>
        new(new CommitManyAnswer(OnCommit!(CommandBatch.Unpack(request.Commands)), ContextOf(store).Answer(store.Progress)));

    public ValueTask<AnswerContext> PingAsync() => At(null).PingAsync();

    public ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation) =>
        At(null).ResolveAsync(name, requirement, cancellation);

    public ValueTask<GetManyAnswer> GetManyAsync(ShardId shard, GetManyRequest request, CancellationToken cancellation) => At(null).GetManyAsync(shard, request, cancellation);

    public ValueTask<ListKeyspacesAnswer> ListKeyspacesAsync(ListKeyspacesRequest request, CancellationToken cancellation) => throw new NotSupportedException();

    public ValueTask<HistoryAnswer> HistoryAsync(KeyspaceId keyspace, HistoryRequest request, CancellationToken cancellation) => throw new NotSupportedException();

    public ValueTask<AuditAnswer> AuditAsync(AuditRequest request, CancellationToken cancellation) => throw new NotSupportedException();

    public ValueTask<CommitManyAnswer> CommitKeyspacesAsync(CommitManyRequest request, CancellationToken cancellation) => throw new NotSupportedException();

    public ValueTask<LinkSession> ConnectAsync(TimeSpan timeout, CancellationToken cancellation) => new(Current!);

    public ValueTask<Revision?> ReadBarrierAsync(CancellationToken cancellation) => new(store.Progress.Position.Revision);

    public ValueTask<TAnswer?> ForwardAsync<TAnswer>(Func<IGrainFactory, CancellationToken, ValueTask<TAnswer>> call, CancellationToken cancellation)
        where TAnswer : class => new((TAnswer?)null);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
