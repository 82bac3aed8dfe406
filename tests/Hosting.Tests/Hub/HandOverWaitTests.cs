using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: a write waits for the next leader, but only briefly, and is never sent twice if it may have happened. Method: scripted attempts and a fake clock.</summary>
public sealed class HandOverWaitTests
{
    private readonly FakeTimeProvider _time = new();
    private TimeSpan _leaderless;
    private int _attempts;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_write_is_repeated_until_a_leader_takes_it()
    {
        var answer = await CommitAsync(attempt => attempt < 2 ? [CommitOutcome.Unavailable] : [CommitOutcome.Unknown]);
        Assert.Equal((2, CommitKind.Unknown), (_attempts, answer.Outcomes[0].Kind));
    }

    [Fact]
    public async Task A_write_is_not_repeated_if_a_part_may_have_happened_or_the_refusal_has_another_cause()
    {
        await CommitAsync(_ => [CommitOutcome.Unavailable, CommitOutcome.Unknown]);
        await CommitAsync(_ => [CommitOutcome.UnavailableBecause("the disk is full")]);
        Assert.Equal(2, _attempts);
    }

    [Fact]
    public async Task The_wait_has_a_limit_and_a_member_that_is_cut_off_does_not_wait()
    {
        var start = _time.GetTimestamp();
        Assert.Equal(CommitKind.Unavailable, (await CommitAsync(_ => [CommitOutcome.Unavailable])).Outcomes[0].Kind);
        Assert.True(_time.GetElapsedTime(start) >= HandOverWait.Limit);

        (_attempts, _leaderless) = (0, HandOverWait.LongestElection);
        await CommitAsync(_ => [CommitOutcome.Unavailable]);
        Assert.Equal(1, _attempts);
    }

    [Fact]
    public async Task A_node_that_stops_waits_for_a_write_in_progress_up_to_a_limit()
    {
        var wait = new HandOverWait(() => _leaderless, _time);
        var answer = new TaskCompletionSource<CommitManyAnswer>();
        var write = wait.CommitAsync((task, _) => new(task), answer.Task, Stop).AsTask();
        var start = _time.GetTimestamp();
        await RunClockAsync(wait.DrainAsync(Stop), HandOverWait.Quiet);
        Assert.True(_time.GetElapsedTime(start) >= HandOverWait.DrainLimit);

        answer.SetResult(new([CommitOutcome.Unknown], default));
        await write;
        var idle = wait.DrainAsync(Stop);
        _time.Advance(HandOverWait.Quiet);
        await idle.WaitAsync(Eventually.Deadline, Stop);
    }

    private async Task<CommitManyAnswer> CommitAsync(Func<int, CommitOutcome[]> outcomes)
    {
        var answer = new HandOverWait(() => _leaderless, _time).CommitAsync((script, _) => new(new CommitManyAnswer(script(++_attempts), default)), outcomes, Stop).AsTask();
        await RunClockAsync(answer, HandOverWait.Limit / 10);
        return await answer;
    }

    private Task RunClockAsync(Task until, TimeSpan step) => Eventually.TrueAsync(
        () =>
        {
            _time.Advance(until.IsCompleted ? TimeSpan.Zero : step);
            return until.IsCompleted;
        },
        "the end of the wait", Stop);
}
