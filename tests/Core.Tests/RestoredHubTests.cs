using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: a session moves to the history of a restored hub and never back, also among nodes that answer whatever history a request names.
/// Method: the client over a node that answers each call from the history that the test has listed for it.
/// </summary>
public sealed class RestoredHubTests : IAsyncDisposable
{
    private static readonly ClusterUuid Cluster = new(1, 2);
    private static readonly HistoryId Old = new(3, 4);
    private static readonly HistoryId New = Old.Restored(DateTimeOffset.UnixEpoch.AddYears(50), 1);

    private readonly Node _node = new();
    private readonly QuicksilverClient _client;

    public RestoredHubTests() => _client = new(new TestLink(TimeProvider.System, node: _node), new() { Deadline = TimeSpan.FromMinutes(1) }, TimeProvider.System);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static LogPosition At(HistoryId history, long revision) => new(LogId.Main, history, new(revision));

    private static AnswerContext Context(HistoryId history) => new(Cluster, At(history, 10), new(1_000), null);

    private void Arrange(HistoryId session, params HistoryId[] answers)
    {
        _client.Session = new(Cluster, At(session, session == Old ? 100 : 5));
        _node.Histories = new(answers);
    }

    [Fact]
    public void A_session_moves_to_a_later_history_and_never_back()
    {
        var session = new Session(TimeProvider.System);
        session.Learn(Context(Old), At(Old, 100));
        Assert.False(session.Follow(Context(New) with { Cluster = new(9, 9) }));
        Assert.True(session.Follow(Context(New)));
        session.Learn(Context(Old), At(Old, 101));
        session.Learn(Context(Old), default);
        Assert.Equal(At(New, 0), session.Token!.Value.Position);
        session.Token = new(Cluster, At(Old, 100));
        session.Learn(Context(New), At(New, 7));
        Assert.Equal(At(New, 7), session.Token!.Value.Position);
    }

    [Fact]
    public async Task A_session_from_before_the_restore_continues_and_an_explicit_position_fails()
    {
        Arrange(Old, New);
        Assert.NotNull(await _client.Catalog.FindAsync("flags", cancellation: Stop));
        Assert.Equal(At(New, 10), _client.Session!.Value.Position);

        Arrange(Old, New);
        var e = await Assert.ThrowsAsync<QuicksilverException>(async () => await _client.Catalog.FindAsync("flags", ReadOptions.AtLeast(At(Old, 50)), Stop));
        Assert.Equal(QuicksilverErrorCode.ForeignPosition, e.Code);
    }

    [Theory]
    [InlineData(ReadConsistency.Session, 3)]
    [InlineData(ReadConsistency.Linearizable, 3)]
    [InlineData(ReadConsistency.Eventual, 1)]
    public async Task Only_an_eventual_read_takes_an_answer_from_before_the_restore(ReadConsistency consistency, int calls)
    {
        Arrange(New, Old, Old, New);
        await _client.Catalog.FindAsync("flags", new() { Consistency = consistency }, Stop);
        Assert.Equal((calls, New), (_node.Calls, _client.Session!.Value.Position.History));
    }

    [Fact]
    public async Task A_write_that_a_hub_from_before_the_restore_commits_is_sent_again()
    {
        Arrange(New, Old, New);
        await _client.Catalog.CreateAsync("flags", cancellation: Stop);
        Assert.Equal([New, New], _node.Named);
        Assert.Equal(At(New, 10), _client.Session!.Value.Position);
    }

    [Fact]
    public async Task A_write_from_before_the_restore_continues_in_the_new_history()
    {
        Arrange(Old, New);
        await _client.Catalog.CreateAsync("flags", cancellation: Stop);
        Assert.Equal([Old, New], _node.Named);
    }

    [Fact]
    public async Task A_condition_from_before_the_restore_fails_although_the_first_node_has_not_heard_of_it()
    {
        Arrange(Old, Old, New);
        var result = await _client.Keyspace("flags").PutAsync("k", "v", new() { IfRevision = new(7), IfHistory = HistoryId.Original }, Stop);
        Assert.Equal(CommitStatus.ConditionFailed, result.Status);
        Assert.Equal([HistoryId.Original], _node.Named);
    }

    public ValueTask DisposeAsync() => _client.DisposeAsync();

    /// <summary>Of the old history it answers whatever history a request names.</summary>
    private sealed class Node : TestNode
    {
        /// <summary>The last one stands for all that follow.</summary>
        public Queue<HistoryId> Histories { get; set; } = [];

        public List<HistoryId> Named { get; } = [];

        public int Calls { get; private set; }

        private HistoryId Next()
        {
            Calls++;
            return Histories.Count > 1 ? Histories.Dequeue() : Histories.Peek();
        }

        public override ValueTask<AnswerContext> PingAsync() => new(Context(Histories.Peek()));

        public override ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation)
        {
            var own = Next();
            var isForeign = requirement is { Consistency: ReadConsistency.Session, AtLeast.Revision.Value: > 0 } && requirement.AtLeast.History != own;
            return new(new ResolveAnswer(
                isForeign ? ReadStatus.ForeignPosition : ReadStatus.Ok, Context(own), new(new(1), name, KeyspaceSettings.Default, new(1)), null));
        }

        public override ValueTask<CommitManyAnswer> CommitAsync(ShardId shard, CommitManyRequest request, CancellationToken cancellation) =>
            CommitKeyspacesAsync(request, cancellation);

        public override ValueTask<CommitManyAnswer> CommitKeyspacesAsync(CommitManyRequest request, CancellationToken cancellation)
        {
            var own = Next();
            Named.Add(request.History);
            return new(new CommitManyAnswer([own.Replaces(request.History) ? CommitOutcome.Unavailable : CommitOutcome.Committed(new(10))], Context(own)));
        }
    }
}
