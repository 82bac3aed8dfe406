using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: a write whose answer is lost is sent again early and holds up no other, and is never said to have failed while a copy may still be committed.
/// Method: the executor over a node that answers each call when the test says; time is the test's.
/// </summary>
public sealed class LostAnswerTests : IAsyncDisposable
{
    private static readonly CommitOutcome Committed = CommitOutcome.Committed(new(5));
    private static readonly CommitOutcome Failed = CommitOutcome.ConditionFailed(0, new(7));

    private readonly PausedTime _time = new() { LosesAnswers = true };
    private readonly HeldNode _node = new();
    private readonly TestLink _link;
    private readonly RequestExecutor _requests;
    private readonly CommitExecutor _commits;
    private readonly DateTimeOffset _start;

    public LostAnswerTests()
    {
        _link = new(_time, node: _node);
        _requests = new(_link, new(), _time);
        _commits = new(_requests, _link, null, new(_time), new());
        _start = _time.GetUtcNow();
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private async Task<CommitOutcome> CommitAsync(byte content)
    {
        var bytes = new ByteWriter();
        bytes.WriteByte(content);
        return (await _commits.SendAsync(new("flags", bytes), new(new(1_000), 1, content), isKnownId: false, _requests.Begin(), Stop)).Outcome;
    }

    /// <summary>Lets the pauses pass that end within some seconds of the start, until something is so.</summary>
    private Task UntilAsync(Func<bool> condition, double seconds) => Eventually.TrueAsync(
        () =>
        {
            if (!condition())
            {
                _time.EndPause(_start.AddSeconds(seconds));
            }

            return condition();
        },
        $"the next step within {seconds} s", Stop);

    private async Task<Task<CommitOutcome>> SendTwiceAsync()
    {
        var commit = CommitAsync(1);
        await UntilAsync(() => _node.Count == 2, 3);
        Assert.Equal(_node[0].Commands, _node[1].Commands);
        return commit;
    }

    [Fact]
    public async Task A_write_whose_answer_is_lost_is_sent_again_within_three_seconds()
    {
        var commit = await SendTwiceAsync();
        _node[1].Answer(Committed);
        Assert.Equal(Committed, await commit);
    }

    [Fact]
    public async Task A_write_behind_one_whose_answer_is_lost_is_sent_within_a_second()
    {
        var (lost, behind) = (CommitAsync(1), CommitAsync(2));
        await UntilAsync(() => _node.Count == 2, 1);
        _node[1].Answer(Committed);
        Assert.Equal((Committed, false), (await behind, lost.IsCompleted));
    }

    [Fact]
    public async Task A_write_is_not_sent_again_after_its_deadline()
    {
        var calls = 0;
        var lost = new TaskCompletionSource<CommitManyAnswer>();
        var merger = new CommitMerger(_ => ++calls == 1 ? lost.Task : Task.FromResult(new CommitManyAnswer([Failed], default))) { Time = _time };
        var commit = merger.CommitAsync([new byte[] { 1 }], new Deadline(_time, TimeSpan.FromSeconds(1)), Stop);
        _time.Advance(TimeSpan.FromSeconds(3));
        lost.SetResult(new([Committed], default));
        Assert.Equal((Committed, 1), ((await commit).Outcomes[0], calls));
    }

    [Fact]
    public async Task A_refusal_of_the_copy_is_unknown_if_the_first_call_stays_unanswered()
    {
        var commit = await SendTwiceAsync();
        _node[1].Answer(Failed);
        await UntilAsync(() => _node.Count == 3, 5);
        _node[2].Answer(Failed);
        Assert.Equal(WriteOutcome.Unknown, (await Assert.ThrowsAsync<QuicksilverException>(() => commit)).Outcome);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, true)]
    [InlineData(0, false)]
    [InlineData(1, false)]
    public async Task A_slow_write_is_refused_only_if_both_copies_are(int sooner, bool isOtherCommitted)
    {
        var commit = await SendTwiceAsync();
        _node[sooner].Answer(Failed);
        _node[1 - sooner].Answer(isOtherCommitted ? Committed : Failed);
        Assert.Equal(isOtherCommitted ? Committed : Failed, await commit);
    }

    [Fact]
    public async Task A_copy_that_could_not_be_sent_does_not_make_the_first_call_a_failure()
    {
        var commit = await SendTwiceAsync();
        _node[1].Done.SetException(new QuicksilverException(QuicksilverErrorCode.AccessDenied, "No.", WriteOutcome.NotCommitted));
        _node[0].Answer(Committed);
        Assert.Equal(Committed, await commit);
    }

    [Fact]
    public void Pauses_between_tries_differ_and_are_never_shorter_than_a_node_asked_for()
    {
        TimeSpan[] Pauses(TimeSpan? atLeast) => [.. Enumerable.Range(0, 200).Select(_ => new Backoff(Backoff.Max).Next(atLeast, TimeSpan.MaxValue)!.Value)];
        var (own, asked) = (Pauses(null), Pauses(TimeSpan.FromSeconds(1)));
        Assert.All(own, pause => Assert.InRange(pause, Backoff.Max / 2, Backoff.Max));
        Assert.All(asked, pause => Assert.InRange(pause.TotalSeconds, 1, 1.25));
        Assert.True(own.Distinct().Count() > 20 && asked.Distinct().Count() > 20);
    }

    public ValueTask DisposeAsync() => _link.DisposeAsync();

    private sealed record Call(byte[] Commands, TaskCompletionSource<CommitManyAnswer> Done)
    {
        public void Answer(CommitOutcome outcome) => Done.SetResult(new([outcome], default));
    }

    private sealed class HeldNode : TestNode
    {
        private readonly System.Collections.Concurrent.ConcurrentQueue<Call> _calls = new();

        public int Count => _calls.Count;

        public Call this[int index] => _calls.ElementAt(index);

        public override ValueTask<CommitManyAnswer> CommitKeyspacesAsync(CommitManyRequest request, CancellationToken cancellation)
        {
            var call = new Call(request.Commands.Span.ToArray(), new());
            _calls.Enqueue(call);
            return new(call.Done.Task);
        }
    }
}
