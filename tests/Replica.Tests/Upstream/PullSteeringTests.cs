using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;

namespace Quicksilver.Replica.Tests;

/// <summary>Goal: a pause and a pin end by themselves, and are shown while they matter. Method: the engine with fake time, and statuses made by hand.</summary>
public sealed class PullSteeringTests : IDisposable
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly FakeTimeProvider _time = new(new(2030, 1, 1, 12, 0, 0, TimeSpan.Zero));
    private readonly PullSteering _steering;

    public PullSteeringTests() => _steering = new(() => ["a:1", "b:1", "child:1"], gateway => gateway == "child:1", _time, NullLogger<PullSteering>.Instance);

    private NodeStatus Status(NodeCondition condition, string? source, int lagSeconds = 1) => new(
        NodeId.Parse("eu-0"), NodeRole.Replica, RegionName.Parse("eu"), "eu-0:1", new(1, 1), default, default, RaftRole.None, default, 0, TimeSpan.FromSeconds(lagSeconds),
        "as it is", [], [], 0, "0.2.0", TimeSpan.FromHours(1), 100L << 30, 0, 0, [], [], default)
    {
        Condition = condition, Steering = new(source, _steering.Candidates, _steering.Paused, _steering.Pinned),
    };

    [Fact]
    public void A_pause_ends_by_itself_and_wakes_the_pull()
    {
        var told = new List<bool>();
        _steering.PauseChanged += told.Add;
        Assert.Null(_steering.Pause(Minute, "ada"));
        Assert.Equal(new("ada", _time.GetUtcNow() + Minute, null), _steering.Paused);

        _time.Advance(Minute - TimeSpan.FromTicks(1));
        Assert.NotNull(_steering.Paused);
        Assert.Equal([true], told);
        _time.Advance(TimeSpan.FromTicks(1));
        Assert.Null(_steering.Paused);
        Assert.Equal([true, false], told);
    }

    [Fact]
    public void A_later_pause_replaces_the_end_of_an_earlier_one()
    {
        _steering.Pause(Minute, "ada");
        _steering.Pause(3 * Minute, "bob\n");
        _time.Advance(2 * Minute);
        Assert.Equal("bob ", _steering.Paused?.By);
        _steering.Pause(Minute / 2, "ada");
        _time.Advance(Minute / 2);
        Assert.Null(_steering.Paused);
    }

    [Theory]
    [InlineData(-0.001)]
    [InlineData(0)]
    [InlineData((4 * 3_600) + 1)]
    public void A_duration_without_an_end_or_beyond_the_limit_is_rejected(double seconds)
    {
        Assert.Contains("1s to 4h", _steering.Pause(TimeSpan.FromSeconds(seconds), "ada"), StringComparison.Ordinal);
        Assert.Contains("1s to 4h", _steering.Pin("a:1", TimeSpan.FromSeconds(seconds), "ada"), StringComparison.Ordinal);
        Assert.Null(_steering.Paused ?? _steering.Pinned);
    }

    [Fact]
    public void A_pause_explains_lag_until_the_node_has_caught_up_and_at_most_as_long_again()
    {
        Assert.False(_steering.Explains(Minute));
        _steering.Pause(10 * Minute, "ada");
        Assert.True(_steering.Explains(Minute));
        _time.Advance(10 * Minute);
        _time.Advance(9 * Minute);
        Assert.True(_steering.Explains(19 * Minute));
        Assert.False(_steering.Explains(2 * Minute));
        _time.Advance(Minute);
        Assert.False(_steering.Explains(20 * Minute));
    }

    [Fact]
    public void A_pin_takes_only_a_candidate_that_is_not_a_downstream_and_ends_by_itself()
    {
        var told = new List<string?>();
        _steering.PinChanged += told.Add;
        Assert.Contains("a:1, b:1", _steering.Pin("other:1", Minute, "ada"), StringComparison.Ordinal);
        Assert.Contains("loop", _steering.Pin("child:1", Minute, "ada"), StringComparison.Ordinal);
        Assert.Empty(told);

        Assert.Null(_steering.Pin("B:1", Minute, "ada"));
        Assert.Equal(["b:1"], told);
        _time.Advance(Minute);
        Assert.Equal(["b:1", null], told);
    }

    [Fact]
    public void A_pause_is_one_problem_and_a_pin_is_a_problem_if_its_source_does_not_deliver()
    {
        _steering.Pin("b:1", Minute, "bob");
        Assert.Empty(Diagnosis.OfNodes([Status(NodeCondition.Pulling, "b:1")]));
        foreach (var stranded in new[] { Status(NodeCondition.Disconnected, null), Status(NodeCondition.Retrying, "b:1"), Status(NodeCondition.Pulling, "b:1", 60) })
        {
            var first = Diagnosis.OfNodes([stranded])[0];
            Assert.StartsWith("eu-0 is pinned to b:1 by bob until 12:01:00 UTC", first.Text, StringComparison.Ordinal);
            Assert.Equal("qs replication source --auto --node eu-0", first.Command);
        }

        _steering.Pause(2 * Minute, "ada");
        var paused = Assert.Single(Diagnosis.OfNodes([Status(NodeCondition.Paused, "b:1", 60)]));
        Assert.StartsWith("eu-0 is paused by ada until 12:02:00 UTC", paused.Text, StringComparison.Ordinal);
        Assert.Equal("qs replication resume --node eu-0", paused.Command);
    }

    public void Dispose() => _steering.Dispose();
}
