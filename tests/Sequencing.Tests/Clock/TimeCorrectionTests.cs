using System.Text;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: across a correction of the hub's time no write happens twice, and all members continue with one time. Method: entries applied to a
/// real store, at times that the test chooses.
/// </summary>
public sealed class TimeCorrectionTests : IDisposable
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly TempDirectory _directory = new();

    private static CommitOutcome Put(HubStore hub, OperationId id)
    {
        var command = new ByteWriter();
        CommandWriter.WriteTransaction(command, HubStore.Flags, id, [], [Mutation.Put("key", "v"u8.ToArray())]);
        return hub.ApplyOne(command.WrittenMemory);
    }

    /// <summary>Log time jumps by an hour, and is corrected a minute later. Returns the wall clock then.</summary>
    private static LogTime JumpAndCorrect(HubStore hub)
    {
        var wall = hub.Now.Add(TimeSpan.FromMinutes(1));
        hub.Commands.IssuedAt = hub.Now = wall.Add(Hour);
        hub.RaiseTo(FeatureLevels.TimeCorrections);
        hub.ApplyOne(hub.Commands.Create(RolloutNames.Keyspace.Value));
        var put = Mutation.Put(TimeCorrections.RowKey, Encoding.ASCII.GetBytes(TimeCorrections.None.With(wall, Hour).Text!));
        Assert.False(hub.ApplyOne(hub.Commands.Transaction(new(2), [put])).IsSuccess);
        var step = new ByteWriter();
        CommandWriter.WriteTransaction(step, new(2), hub.Commands.NextId(), [], [put], CommandOptions.RolloutStep);
        Assert.True(hub.ApplyOne(step.WrittenMemory).IsSuccess);
        return wall;
    }

    [Fact]
    public void Ids_with_log_time_and_with_the_wall_clock_take_effect_once()
    {
        using var hub = new HubStore(_directory.Sub("hub"));
        var early = new OperationId(hub.Now, 1, 1);
        Assert.True(Put(hub, early).IsSuccess);
        var own = new OperationId(JumpAndCorrect(hub), 1, 2);
        Assert.Equal(CommitOutcome.Expired, Put(hub, early));
        hub.Reopen();
        Assert.True(Put(hub, new(hub.Now, 1, 3)).IsSuccess);

        OperationId[] ids = [own, new OperationId(hub.Now, 1, 4).MarkedAsLogTime()];
        var first = Array.ConvertAll(ids, id => Put(hub, id));
        Assert.All(first, outcome => Assert.True(outcome.IsSuccess));
        for (var minutes = 1; minutes <= 70; minutes++)
        {
            hub.Now = hub.Now.Add(TimeSpan.FromMinutes(1));
            Assert.Equal(minutes <= 5 ? first : CommitOutcome.Expired.Repeat(2), Array.ConvertAll(ids, id => Put(hub, id)));
        }
    }

    [Fact]
    public void An_id_with_the_wall_clock_that_was_forgotten_by_count_is_expired()
    {
        using var hub = new HubStore(_directory.Sub("hub"), OperationWindow.Default with { MaxCount = 2 });
        var wall = JumpAndCorrect(hub);
        var ids = Enumerable.Range(1, 3).Select(i => new OperationId(new(wall.Value + i), 1, 1)).ToList();
        Assert.All(ids, id => Assert.True(Put(hub, id).IsSuccess));
        Assert.Equal(CommitOutcome.Expired, Put(hub, ids[0]));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    public void A_member_that_was_behind_or_further_ahead_takes_the_corrected_time(int hoursAhead)
    {
        using var hub = new HubStore(_directory.Sub("hub"));
        var time = new FakeTimeProvider(DateTimeOffset.FromUnixTimeMilliseconds(hub.Now.Value));
        var clock = new HubLogClock(hub.Store, () => false, time);
        clock.Hear(new(hoursAhead * Hour, hoursAhead * Hour));
        time.Advance(TimeSpan.FromMinutes(30));
        clock.Hear(default);
        JumpAndCorrect(hub);
        clock.TakeCorrections();
        clock.Hear(default);
        var expected = new LogTime((time.GetUtcNow() + Hour).ToUnixTimeMilliseconds());
        Assert.Equal((expected, expected), (clock.Now, new HubLogClock(hub.Store, () => false, time).Now));
    }

    [Theory]
    [InlineData(null, 0, "disagree")]
    [InlineData(60, 60, "60 s behind the clock of this machine")]
    [InlineData(-60, 0, "catches up")]
    public void A_correction_is_refused_with_its_reason(int? skewSeconds, int callerSeconds, string reason)
    {
        var wall = new LogTime(1_000_000);
        var verdict = TimeVerdict.Of(
            skewSeconds is { } skew ? (wall, TimeSpan.FromSeconds(skew)) : null, wall.Add(TimeSpan.FromSeconds(callerSeconds)));
        Assert.Contains(reason, verdict.Refusal, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(900, 900, 900)]
    [InlineData(1_450, 950, 1_000)]
    [InlineData(2_000, 1_500, 1_500)]
    [InlineData(2_700, 2_100, 2_100)]
    public void Two_corrections_convert_the_times_before_between_and_after_them(long log, long wall, long latest)
    {
        var times = TimeCorrections.Parse("1000 500\n2000 100\n");
        Assert.Equal((wall, latest), (times.ToWall(new(log)).Value, times.ToLatestWall(new(log)).Value));
    }

    public void Dispose() => _directory.Dispose();
}
