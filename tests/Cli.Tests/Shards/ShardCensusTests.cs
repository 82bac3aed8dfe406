using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using static Quicksilver.Cli.Tests.FakeRegion;

namespace Quicksilver.Cli.Tests;

/// <summary>Goal: missing copies and unfinished moves are reported, and nothing in a healthy region. Method: the status of a region in memory.</summary>
public sealed class ShardCensusTests
{
    private static readonly ShardLayout Layout = new(Subscription.All, [Ids("eu-0,eu-1"), Ids("eu-1,eu-2"), Ids("eu-2,eu-0")]);

    private readonly FakeRegion _region = new();

    public ShardCensusTests() => _region.Write(new(Layout));

    /// <summary>Checks that <c>qs status</c> and the overview report the same.</summary>
    private IReadOnlyList<Problem> Problems()
    {
        var found = new Inspection(_region.All, []).Findings;
        Assert.Equal(found.Select(problem => problem.Text).Order(), OverviewSummary.OfRegion(Eu, _region.All[1..], [], null).Problems.Select(problem => problem.Text).Order());
        return found;
    }

    [Fact]
    public void Too_few_copies_are_a_warning_and_none_a_failure()
    {
        Assert.Empty(Problems());
        Assert.All(_region.All, node => Assert.Equal(HealthLevel.Ok, node.GetLevel()));
        _region.Changes["eu-0"] = node => node with { Shards = node.Shards! with { Complete = [0] } };
        Assert.Contains("fewer than 2 complete copies of 1 of 3 shards", Assert.Single(Problems()).Text, StringComparison.Ordinal);
        Assert.False(new Inspection(_region.All, []).IsDegraded);
        _region.Changes["eu-2"] = _ => null;
        Assert.True(new Inspection(_region.All, []).IsDegraded);
        Assert.Equal([HealthLevel.Failed, HealthLevel.Attention, HealthLevel.Attention], Problems().Select(problem => problem.Level));
        Assert.Contains("no complete copy of 1 of 3 shards", Problems()[0].Text, StringComparison.Ordinal);
        _region.Write(new(new ShardLayout(Subscription.All, Layout.Owners, isCacheOnly: true)));
        _region.Changes["eu-0"] = node => node with { Shards = node.Shards! with { IsCacheOnly = true } };
        Assert.Equal("eu-2", Assert.Single(Problems()).Node?.Value);
    }

    [Fact]
    public void Node_that_has_not_seen_the_last_step_counts_unless_it_lags()
    {
        NodeStatus Behind(NodeStatus node) => node with
        {
            Position = new(LogId.Main, node.Position.History, new(5)), Shards = new(new(5), 0, 0, [], [], true) { IsMoving = true },
        };
        _region.Changes["eu-0"] = Behind;
        Assert.Empty(Problems());
        _region.Changes["eu-0"] = node => Behind(node) with { Lag = TimeSpan.FromMinutes(1) };
        Assert.Contains(Problems(), problem => problem.Text.Contains("fewer than 2 complete copies", StringComparison.Ordinal));
    }

    [Fact]
    public void Move_is_reported_with_its_command_and_the_problem_of_a_node()
    {
        _region.Write(new(Layout, ShardLayout.Unsharded));
        var unfinished = Assert.Single(Problems());
        Assert.Equal("qs region shard resume eu", unfinished.Command);
        Assert.Contains("an unfinished move", unfinished.Text, StringComparison.Ordinal);
        _region.Changes["eu-4"] = node => node with { Shards = node.Shards! with { IsSettled = false, Problem = "it has no room" } };
        Assert.Equal(["eu-4: it has no room", "Region eu is moving shards"], Problems().Select(problem => problem.Text.Split('.')[0]));
    }
}
