using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: one wrong clock does not move the time of a hub of three, and a hub of one remembers that its time was wrong. Method: members with real
/// Raft that start again with a clock 30 days ahead.
/// </summary>
public sealed class ClockWatchTests : IDisposable
{
    private static readonly TimeSpan Month = TimeSpan.FromDays(30);

    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>Returns the time of the new record. The operation id has the leader's time, as that of a client has.</summary>
    private static async Task<LogTime> WriteAsync(HubMembers hub, string keyspace)
    {
        LogTime stamp = default;
        await Eventually.TrueAsync(
            async () =>
            {
                var leader = await hub.LeaderAsync(Stop);
                var outcomes = await leader.Engine!.Sequencer.CommitAsync([new Commands(leader.Engine.Clock.Now).Create(keyspace)], Stop);
                stamp = leader.Store!.Progress.LogTime;
                return outcomes[0].IsSuccess;
            },
            "a write", Stop);
        return stamp;
    }

    [Fact]
    public async Task A_leader_that_started_with_a_clock_ahead_stamps_the_time_of_the_majority()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop);
        await WriteAsync(hub, "before");
        var wrong = await hub.LeaderAsync(Stop);
        var right = hub.Members.First(member => member != wrong);
        await Task.WhenAll(hub.Members.Select(hub.KillAsync));

        // The third member stays down, and the second one does not run for leader.
        (wrong.Time, wrong.HasCard) = (new ShiftedTime { Ahead = Month }, true);
        (right.ElectionTimeout, right.HasCard) = (TimeSpan.FromMinutes(1), true);
        await Task.WhenAll(hub.RestartAsync(wrong, Stop), hub.RestartAsync(right, Stop));
        var stamp = await WriteAsync(hub, "after");
        Assert.Same(wrong, hub.Leader);
        Assert.InRange(stamp.Value, hub.LogTime.Add(-Eventually.Deadline).Value, hub.LogTime.Add(TimeSpan.FromSeconds(1)).Value);
        Assert.Equal(LogTime.None, wrong.Engine!.Clock.SkewedUntil);
    }

    [Fact]
    public async Task A_hub_of_one_remembers_until_when_its_time_was_wrong()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 1, Stop);
        var member = hub.Members[0];
        async Task RestartAsync(TimeSpan ahead)
        {
            await hub.StopAsync(member, Stop);
            member.Time = new ShiftedTime { Ahead = ahead };
            await hub.RestartAsync(member, Stop);
        }

        await RestartAsync(Month);
        var poisoned = await WriteAsync(hub, "ahead");
        Assert.Equal(LogTime.None, member.Engine!.Clock.SkewedUntil);
        await RestartAsync(TimeSpan.Zero);
        await WriteAsync(hub, "right");

        // The wall clock has caught up.
        await RestartAsync(2 * Month);
        Assert.InRange(member.Engine!.Clock.SkewedUntil.Value, poisoned.Value, poisoned.Add(TimeSpan.FromHours(1)).Value);
    }

    [Fact]
    public async Task An_idle_hub_stamps_its_time_once_and_not_right_after_its_start()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 1, Stop);
        var (member, time) = (hub.Members[0], new ShiftedTime { Ahead = Month });
        var written = await WriteAsync(hub, "last");
        await hub.StopAsync(member, Stop);
        member.Time = time;
        await hub.RestartAsync(member, Stop);
        async Task<LogTime> StampAfterAsync(int minutes)
        {
            time.Skipped += TimeSpan.FromMinutes(minutes);
            await (await hub.LeaderAsync(Stop)).Engine!.IdleStamp.StepAsync(Stop);
            return member.Store!.Progress.LogTime;
        }

        await member.Engine!.IdleStamp.DisposeAsync();
        Assert.Equal(written, await StampAfterAsync(0));
        var stamp = await StampAfterAsync(6);
        Assert.True(stamp > written);
        Assert.Equal(stamp, await StampAfterAsync(60));
    }

    [Theory]
    [InlineData(3, new[] { 0, -60, -61 }, -60, -60)]
    [InlineData(3, new[] { 0, 60 }, 0, 60)]
    [InlineData(5, new[] { 0, 1, 2, 90, 90 }, 2, 2)]
    [InlineData(5, new[] { 0, 1, 90 }, 0, 90)]
    public void A_minority_of_clocks_does_not_decide(int members, int[] seconds, int atLeast, int atMost)
    {
        var offsets = seconds.Select(offset => TimeSpan.FromSeconds(offset)).ToList();
        Assert.Equal(new MajorityClock(TimeSpan.FromSeconds(atLeast), TimeSpan.FromSeconds(atMost)), MajorityClock.Of(offsets, members));
        Assert.Null(MajorityClock.Of(offsets.Take(members / 2), members));
    }

    public void Dispose() => _directory.Dispose();
}
