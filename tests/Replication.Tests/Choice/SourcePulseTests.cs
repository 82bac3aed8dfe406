using Quicksilver.Model;

namespace Quicksilver.Replication.Tests;

/// <summary>Goal: a hub member without a leader, or a silent one, is noticed within seconds, and a slow one is not. Method: a clock of numbers.</summary>
public sealed class SourcePulseTests
{
    private static readonly NodeId Self = NodeId.Parse("eu-0");

    private readonly SourcePulse _pulse = new();

    private static TimeSpan At(double seconds) => TimeSpan.FromSeconds(seconds);

    private static SourceDescription Other(double? age, params NodeId[] path) => new(default, default, default, default, age is { } known ? At(known) : null, path);

    /// <summary>A new source sends a page, and is asked half a second later.</summary>
    private void Ask(double now)
    {
        _pulse.OnUp(At(now - 1));
        _pulse.OnPage(TimeSpan.Zero, At(now - 0.5));
        Assert.False(_pulse.TryAsk(At(now - 0.1)));
        Assert.True(_pulse.TryAsk(At(now)));
    }

    [Fact]
    public void A_member_without_a_leader_is_worse_only_than_a_source_that_has_had_one_since()
    {
        Ask(1);
        _pulse.OnAnswer(At(1), At(1));
        Assert.False(_pulse.IsWorseThan(Other(0), Self, At(1)));
        _pulse.OnPage(At(2), At(2));
        Assert.True(_pulse.IsWorseThan(Other(0), Self, At(2)));
        Assert.All([Other(1.6), Other(null), Other(0, Self)], other => Assert.False(_pulse.IsWorseThan(other, Self, At(2))));
    }

    [Fact]
    public void A_member_is_silent_a_second_after_it_was_asked_unless_pages_come()
    {
        Ask(1);
        Assert.Equal((null, At(1)), (_pulse.Trouble(At(1.9)), _pulse.Trouble(At(2))));
        _pulse.OnPage(TimeSpan.Zero, At(2));
        Assert.Null(_pulse.Trouble(At(2.9)));
    }

    [Fact]
    public void A_distant_member_gets_three_round_trips()
    {
        Ask(1);
        _pulse.OnAnswer(TimeSpan.Zero, At(1.75));
        Assert.True(_pulse.TryAsk(At(3)));
        Assert.Equal((null, At(2.5)), (_pulse.Trouble(At(5)), _pulse.Trouble(At(5.5))));
    }

    [Fact]
    public void A_member_that_sends_a_snapshot_is_not_silent()
    {
        _pulse.OnUp(At(0));
        Assert.True(_pulse.TryAsk(At(1)));
        Assert.Null(_pulse.Trouble(At(5)));
    }

    [Fact]
    public void A_replica_that_finds_one_source_after_the_other_silent_waits_longer_each_time()
    {
        foreach (var (now, patience) in new[] { (1, 1), (5, 2), (10, 4), (60, 1) })
        {
            Ask(now);
            Assert.Equal((null, At(patience)), (_pulse.Trouble(At(now + patience - 0.1)), _pulse.Trouble(At(now + patience))));
            _pulse.OnLeft(At(now + patience));
        }
    }
}
