using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Core.Tests;
using Quicksilver.Model;

namespace Quicksilver.Cluster.Tests;

/// <summary>
/// Goal: a program that needs a keyspace goes on as soon as the keyspace exists, whichever call has created it.
/// Method: the client over a node that gives the answers that the test has listed.
/// </summary>
public sealed class KeyspaceCreationTests : IAsyncDisposable
{
    private readonly Node _node = new();
    private readonly QuicksilverClient _client;

    public KeyspaceCreationTests() =>
        _client = new(new TestLink(TimeProvider.System, node: _node), new() { Deadline = TimeSpan.FromMinutes(1) }, TimeProvider.System);

    public ValueTask DisposeAsync() => _client.DisposeAsync();

    private async Task EnsureAsync(ReadStatus[] lookups, params CommitOutcome[] creations)
    {
        (_node.Lookups, _node.Creations) = (new(lookups), new(creations));
        await _client.EnsureKeyspaceAsync("flags", TestContext.Current.CancellationToken);
        Assert.Equal((0, 0), (_node.Lookups.Count, _node.Creations.Count));
    }

    [Fact]
    public Task A_keyspace_that_exists_is_not_created() => EnsureAsync([ReadStatus.Ok]);

    [Fact]
    public Task A_missing_keyspace_is_created() => EnsureAsync([ReadStatus.KeyspaceNotFound], CommitOutcome.Committed(new(5)));

    [Fact]
    public Task An_unknown_outcome_is_no_error_if_the_keyspace_exists_afterwards() =>
        EnsureAsync([ReadStatus.KeyspaceNotFound, ReadStatus.Ok], CommitOutcome.Unknown, CommitOutcome.Unchanged(new(5)));

    [Theory]
    [InlineData(ReadStatus.KeyspaceNotFound)]
    [InlineData(ReadStatus.Invalid)]
    internal async Task The_outcome_stays_unknown_if_the_keyspace_is_not_found_afterwards(ReadStatus afterwards)
    {
        var e = await Assert.ThrowsAsync<QuicksilverException>(
            () => EnsureAsync([ReadStatus.KeyspaceNotFound, afterwards], CommitOutcome.Unknown, CommitOutcome.Denied("no right")));
        Assert.Equal((QuicksilverErrorCode.OutcomeUnknown, WriteOutcome.Unknown), (e.Code, e.Outcome));
    }

    private sealed class Node : TestNode
    {
        private static readonly AnswerContext Context = new(new(1, 2), new(LogId.Main, new(3, 4), new(10)), new(1_000), null);

        public Queue<ReadStatus> Lookups { get; set; } = [];

        public Queue<CommitOutcome> Creations { get; set; } = [];

        public override ValueTask<AnswerContext> PingAsync() => new(Context);

        public override ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation)
        {
            var status = Lookups.Dequeue();
            return new(new ResolveAnswer(status, Context, status == ReadStatus.Ok ? new(new(1), name, KeyspaceSettings.Default, new(5)) : null, null));
        }

        public override ValueTask<CommitManyAnswer> CommitKeyspacesAsync(CommitManyRequest request, CancellationToken cancellation) =>
            new(new CommitManyAnswer([Creations.Dequeue()], Context));
    }
}
