using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;
using ReadBlocks = Quicksilver.Core.ReadBlocks;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: an undo that ends early says truly what it has done, and its plan is made in a time that grows with the changes only. Method: a client of a node that
/// answers writes and questions about the past as the test says. What a plan must contain is in <c>PastTests</c>.
/// </summary>
public sealed class UndoTests : IAsyncDisposable
{
    private static readonly AnswerContext s_now = new(new(1, 2), new(LogId.Main, new(3, 4), new(9)), new(500), null);

    private readonly PausedTime _time = new();
    private readonly Node _node = new();
    private readonly QuicksilverClient _client;

    public UndoTests()
    {
        _client = new(new TestLink(_time, node: _node), new(), _time);
        _client.SessionState.Learn(s_now, default);
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private IKeyspaceHistory History => _client.Keyspace("flags").History;

    private sealed class Node : TestNode
    {
        private int _commits;

        /// <summary>Of each commit in turn; the last stands for all that follow.</summary>
        public Func<Task<CommitOutcome>>[] Outcomes { get; set => (field, _commits) = (value, 0); } = [];

        /// <summary>What has changed up to a revision, the newest first: all in one answer.</summary>
        public Func<Revision?, Payload> Changes { get; set; } = static _ => default;

        public override ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation) =>
            new(new ResolveAnswer(ReadStatus.Ok, s_now, new(new(7), name, new(), new(1)), null));

        public override async ValueTask<CommitManyAnswer> CommitAsync(ShardId shard, CommitManyRequest request, CancellationToken cancellation) =>
            new([await Outcomes[Math.Min(_commits++, Outcomes.Length - 1)]()], s_now);

        /// <summary>The keyspace has no limits on deletes.</summary>
        public override ValueTask<ScanAnswer> ScanAsync(KeyspaceId keyspace, ScanRequest request, CancellationToken cancellation) =>
            new(new ScanAnswer(ReadStatus.Ok, s_now, new(default(DeleteAllowance).ToBytes()), default, null));

        public override async ValueTask<HistoryAnswer> HistoryAsync(KeyspaceId keyspace, HistoryRequest request, CancellationToken cancellation)
        {
            await Task.Yield();
            return new(ReadStatus.Ok, s_now, Changes(request.UpTo), default, new(9), default, HistoryEnd.Asked, new(1), null);
        }
    }

    private static Func<Task<CommitOutcome>> Answer(CommitOutcome outcome) => () => Task.FromResult(outcome);

    /// <summary>Undoes so many new keys at a hub without bulk transactions, which takes a transaction for each thousand.</summary>
    private async Task<UndoResult> UndoAsync(int keys, CancellationToken cancellation, params Func<Task<CommitOutcome>>[] outcomes)
    {
        _node.Outcomes = keys > Limits.MaxConditions ? [Answer(BulkCommit.NeedsLevel), .. outcomes] : outcomes;
        var plan = new UndoPlan(new(5), new(9), [.. Enumerable.Range(0, keys).Select(i => new UndoStep($"k{i}", new(8), IsThere: true, null))], [], [], new(1));
        var deadline = _time.GetUtcNow() + QuicksilverClientOptions.DefaultDeadline;
        var undo = History.UndoAsync(plan, inParts: false, cancellation).AsTask();
        await Eventually.TrueAsync(
            () =>
            {
                _time.EndPause(deadline);
                return undo.IsCompleted;
            },
            "the end of the undo", Stop);
        return await undo;
    }

    [Fact]
    public async Task What_ends_an_undo_after_a_part_of_it_says_how_much_was_done()
    {
        var committed = Answer(CommitOutcome.Committed(new(10)));
        var refused = await Assert.ThrowsAsync<QuicksilverException>(() => UndoAsync(Limits.MaxConditions + 1, Stop, committed, Answer(CommitOutcome.Denied("no right"))));
        Assert.Equal((QuicksilverErrorCode.AccessDenied, WriteOutcome.Committed, (OperationId?)null), (refused.Code, refused.Outcome, refused.OperationId));
        Assert.Contains($"{Limits.MaxConditions} keys, at revision 10", refused.Message, StringComparison.Ordinal);
        Assert.Contains("no right", refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("Nothing was changed", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_ends_an_undo_at_its_beginning_has_changed_nothing()
    {
        var refused = await Assert.ThrowsAsync<QuicksilverException>(() => UndoAsync(Limits.MaxConditions + 1, Stop, Answer(CommitOutcome.Denied("no right"))));
        Assert.Equal(WriteOutcome.NotCommitted, refused.Outcome);
        Assert.Contains("Nothing was changed", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_undo_of_unknown_outcome_is_to_be_planned_again()
    {
        // Nobody can name its operation id.
        foreach (var before in new[] { 0, 1 })
        {
            var outcomes = Enumerable.Repeat(Answer(CommitOutcome.Committed(new(10))), before).Append(Answer(CommitOutcome.Unknown)).ToArray();
            var unknown = await Assert.ThrowsAsync<QuicksilverException>(() => UndoAsync((before * Limits.MaxConditions) + 1, Stop, outcomes));
            Assert.Equal((QuicksilverErrorCode.OutcomeUnknown, WriteOutcome.Unknown), (unknown.Code, unknown.Outcome));
            Assert.Contains("Plan the undo again", unknown.Message, StringComparison.Ordinal);
            Assert.DoesNotContain("WriteOptions.OperationId", unknown.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_caller_that_cancels_an_undo_after_a_part_of_it_hears_so()
    {
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        var cancelled = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => UndoAsync(Limits.MaxConditions + 1, enough.Token, Answer(CommitOutcome.Committed(new(10))), async () =>
        {
            await enough.CancelAsync();
            return CommitOutcome.Unavailable;
        }));
        var inner = Assert.IsType<QuicksilverException>(cancelled.InnerException);
        Assert.Contains($"{Limits.MaxConditions} keys, at revision 10", inner.Message, StringComparison.Ordinal);
        Assert.NotEqual(WriteOutcome.NotCommitted, inner.Outcome);
    }

    [Fact]
    public async Task An_undo_above_the_bulk_limit_is_written_in_batches_only_if_the_caller_asks()
    {
        _node.Outcomes = [Answer(CommitOutcome.Committed(new(10)))];
        var steps = Enumerable.Range(0, Limits.MaxBulkMutations + 1).Select(i => new UndoStep($"k{i}", new(8), IsThere: true, null));
        var plan = new UndoPlan(new(5), new(9), [.. steps], [], [], new(1));
        var refused = await Assert.ThrowsAsync<QuicksilverException>(() => History.UndoAsync(plan, cancellation: Stop).AsTask());
        Assert.Equal((QuicksilverErrorCode.InvalidRequest, WriteOutcome.NotCommitted), (refused.Code, refused.Outcome));
        Assert.Contains("--in-parts", refused.Message, StringComparison.Ordinal);

        var undone = await History.UndoAsync(plan, inParts: true, Stop);
        Assert.Equal((plan.Steps.Count, 251), (undone.Keys, undone.Transactions));
    }

    [Fact]
    public async Task Many_deleted_prefixes_cost_no_more_than_as_many_keys()
    {
        const int Each = 45_000;
        var (newer, older) = (new ByteWriter(), new ByteWriter());
        for (var i = 0; i < Each; i++)
        {
            // Since the revision all keys of one customer were deleted, and another customer was put; before it, the other way round.
            Write(newer, (4 * Each) - i, $"gone/{i:00000}/", RowState.PrefixDeleted);
            Write(older, (2 * Each) - i, $"gone/{i:00000}/k", RowState.Found);
        }

        for (var i = 0; i < Each; i++)
        {
            Write(newer, (3 * Each) - i, $"new/{i:00000}/k", RowState.Found);
            Write(older, Each - i, $"new/{i:00000}/", RowState.PrefixDeleted);
        }

        _node.Changes = upTo => new(upTo is null ? newer.WrittenMemory : older.WrittenMemory);

        // Comparing each with each takes longer than this by far, and would hold up this thread.
        var plan = await Task.Run(() => History.PlanUndoAsync(default, new(2 * Each), Stop).AsTask(), Stop).WaitAsync(TimeSpan.FromMinutes(1), Stop);
        Assert.Equal((2 * Each, 0, 0), (plan.Steps.Count, plan.Lost.Count, plan.LostPrefixes.Count));
        Assert.All(plan.Steps, step => Assert.Equal(step.Key.ToString().StartsWith("gone", StringComparison.Ordinal), step.Version is not null));

        static void Write(ByteWriter log, int revision, string key, RowState state)
        {
            log.WriteVarint(revision);
            log.WriteVarint(1);
            log.WriteBytes(System.Text.Encoding.ASCII.GetBytes(key));
            if (state == RowState.Found)
            {
                ReadBlocks.WriteFound(log, new(new(revision), default, default, default));
            }
            else
            {
                ReadBlocks.WriteWithout(log, state);
            }
        }
    }

    public ValueTask DisposeAsync() => _client.DisposeAsync();
}
