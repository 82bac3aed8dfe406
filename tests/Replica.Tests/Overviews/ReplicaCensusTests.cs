using Microsoft.Extensions.Time.Testing;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: the feature level is raised only if every replica is known to apply it, and a refusal names each obstacle with its fix. Method:
/// reports pass through the books of a relay and of the hub on fake time, and the census is asked as often as <c>qs</c> retries.
/// </summary>
public sealed class ReplicaCensusTests
{
    private static readonly TimeSpan Retry = TimeSpan.FromSeconds(1);

    private readonly FakeTimeProvider _time = new();
    private readonly ReplicaCensus _census;
    private readonly OverviewBook _book;
    private RosterEntry[] _roster = [Entry("eu-0"), Entry("us-0")];
    private NodeStatus _hub = Node("hub-0") with { Role = NodeRole.Hub, RaftRole = RaftRole.Leader };

    public ReplicaCensusTests() => (_census, _book) = (new(_time), new(RegionName.Parse("hub"), isHub: true, _time));

    private static RegionName RegionOf(string node) => RegionName.Parse(node.Split('-')[0]);

    private static RosterEntry Entry(string node) =>
        new(NodeId.Parse(node), RegionOf(node), NodeRole.Replica, "a:1", "a:1", 1, IsRetired: false);

    private static NodeStatus Node(string name, params ChildStatus[] old) => new(
        NodeId.Parse(name), NodeRole.Replica, RegionOf(name), $"{name}:1", new(1, 1), default, default, RaftRole.None, new(1), 0,
        TimeSpan.Zero, "pulling", [], [], 0, "0.8.0", TimeSpan.FromHours(1), 100L << 30, 0, 0, [], [], new(1))
    {
        SupportedFeatureLevel = FeatureLevels.Supported, OldDownstreams = old,
    };

    private static NodeStatus Old(string name) => Node(name) with { SupportedFeatureLevel = 0, Version = "0.7.0" };

    private static ChildStatus Embedded(string name) => new(NodeId.Parse(name), RegionOf(name), "", new(1));

    /// <summary>Each node is a region, and reports through the one before it.</summary>
    private void Report(params NodeStatus[] chain)
    {
        _time.Advance(Retry);
        RegionOverview[] below = [];
        foreach (var node in Enumerable.Reverse(chain))
        {
            var book = new OverviewBook(node.Region, isHub: false, _time);
            book.OnNodesWanted();
            book.OnSurvey([node], []);
            book.OnReport(new(default, default, default, below));
            below = book.ToReport();
        }

        _book.OnReport(new(default, default, default, below));
    }

    private HubChangeAnswer Ask()
    {
        _time.Advance(Retry);
        _book.OnSurvey([_hub], []);
        var known = _census.Begin(_roster);
        return _census.Judge(_roster, [_hub], _book.Look(default, region => !known.Contains(region)).Regions);
    }

    private HubChangeAnswer AskWith(params NodeStatus[] chain)
    {
        Assert.Equal(HubAnswerStatus.Unavailable, Ask().Status);
        Report(chain);
        return Ask();
    }

    private static string[] Obstacles(HubChangeAnswer answer)
    {
        Assert.Equal(HubAnswerStatus.Refused, answer.Status);
        return answer.Problem!.Split('\n')[1..];
    }

    [Fact]
    public void A_hub_without_replicas_is_upgraded_at_once()
    {
        _roster = [];
        Assert.Equal(HubAnswerStatus.Ok, Ask().Status);
    }

    [Fact]
    public void Old_nodes_and_embedded_replicas_are_named_also_behind_a_relay()
    {
        _hub = _hub with { OldDownstreams = [Embedded("cart-0")] };
        Assert.Collection(
            Obstacles(AskWith(Node("eu-0"), Old("us-0"), Node("ap-0", Embedded("shop-0")))),
            line => Assert.Matches("^cart-0, an embedded replica that pulls from hub-0, runs version 0.7", line),
            line => Assert.Matches("^shop-0, an embedded replica that pulls from ap-0, runs version 0.7", line),
            line => Assert.Equal("us-0 runs version 0.7.0. Upgrade it.", line));
    }

    [Fact]
    public void A_report_from_before_the_command_neither_permits_nor_prevents_the_upgrade()
    {
        Report(Node("eu-0"), Node("us-0"));
        Assert.Single(Obstacles(AskWith(Node("eu-0"), Old("us-0"))));
        Assert.Equal(HubAnswerStatus.Ok, AskWith(Node("eu-0"), Node("us-0")).Status);
    }

    [Fact]
    public void An_interrupted_command_leaves_nothing_for_the_next_one()
    {
        Assert.Equal(HubAnswerStatus.Unavailable, AskWith(Old("eu-0")).Status);
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(HubAnswerStatus.Unavailable, AskWith(Node("us-0")).Status);
        Assert.Equal(HubAnswerStatus.Ok, AskWith(Node("eu-0")).Status);
    }

    [Fact]
    public void A_silent_node_prevents_the_upgrade_until_it_is_retired()
    {
        var (answer, since) = (AskWith(Node("eu-0")), _time.GetTimestamp());
        while (answer.Status == HubAnswerStatus.Unavailable && _time.GetElapsedTime(since) < ReplicaCensus.Patience)
        {
            Report(Node("eu-0"));
            answer = Ask();
        }

        Assert.Equal(ReplicaCensus.Patience, _time.GetElapsedTime(since));
        Assert.Matches("^us-0 does not report.*gone for good, run 'qs node retire us-0'", Assert.Single(Obstacles(answer)));

        _roster = [.. _roster, Entry("us-0") with { IsRetired = true }];
        Assert.Equal(HubAnswerStatus.Ok, AskWith(Node("eu-0")).Status);
    }
}
