using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster.Tests;

/// <summary>Goal: what is wrong is said, and nothing where all is in order. Method: a table of clusters.</summary>
public sealed class DiagnosisTests
{
    private static readonly string[] s_members = ["hub-0", "hub-1", "hub-2"];

    private static NodeStatus Hub(int i, RaftRole role = RaftRole.Follower) => new(
        NodeId.Parse($"hub-{i}"), NodeRole.Hub, RegionName.Parse("hub"), $"127.0.0.1:{i}", new(1, 1), new(LogId.Main, new(1, 1), new(5)), default, role, new(1), 0,
        TimeSpan.Zero, role == RaftRole.Leader ? "leading" : "following", [], [], 0, "0.1.0", TimeSpan.FromHours(1), 100L << 30, 0, 0, s_members, [], new(1))
    {
        Condition = role == RaftRole.Leader ? NodeCondition.Leading : NodeCondition.Following,
    };

    private static NodeStatus Replica(string name) => Hub(0) with
    {
        Node = NodeId.Parse(name), Role = NodeRole.Replica, RaftRole = RaftRole.None, State = "pulling", Members = [], Lag = TimeSpan.FromSeconds(1),
        Gateway = $"{name}:1", Condition = NodeCondition.Pulling,
    };

    private static readonly NodeStatus[] s_healthy = [Hub(0, RaftRole.Leader), Hub(1), Hub(2), Replica("eu-0"), Replica("us-0")];

    private static IReadOnlyList<string> Problems(params IEnumerable<NodeStatus> nodes)
    {
        Assert.DoesNotContain(Diagnosis.Of([.. nodes]), problem => problem.Kind == ProblemKind.Unspecified);
        return new Inspection([.. nodes], []).Problems;
    }

    [Fact]
    public void A_cluster_in_order_has_no_problems() => Assert.Empty(Problems(s_healthy));

    [Fact]
    public void Old_replicas_are_named_once_the_hub_takes_bulk_transactions()
    {
        static ChildStatus Child(string name, string gateway) => new(NodeId.Parse(name), RegionName.Parse("eu"), gateway, new(5));
        var leader = Hub(0, RaftRole.Leader) with { OldDownstreams = [Child("eu-0", "a:1"), Child("ap-0", "b:1"), Child("us-0", "c:1")] };
        var upgraded = Replica("us-0") with { SupportedFeatureLevel = FeatureLevels.Supported, OldDownstreams = [Child("shop-0", "")] };
        NodeStatus[] others = [Hub(1), Hub(2), Replica("eu-0") with { Version = "0.7.0" }, upgraded];

        Assert.Empty(Problems([leader with { FeatureLevel = FeatureLevels.Baseline }, .. others]));
        leader = leader with { FeatureLevel = FeatureLevels.BulkTransactions };
        Assert.Collection(
            Problems([leader, .. others]),
            problem => Assert.Matches("^ap-0 runs version 0.7 or older. Upgrade it. .* bulk transaction", problem),
            problem => Assert.Matches("^eu-0 runs version 0.7.0. Upgrade it. ", problem),
            problem => Assert.Matches("^shop-0, an embedded replica that pulls from us-0, runs version 0.7 or older", problem));
        Assert.Equal(HealthLevel.Ok, leader.GetLevel());
    }

    public static TheoryData<NodeCondition> Conditions => [.. Enum.GetValues<NodeCondition>().Except([NodeCondition.Paused])];

    [Theory]
    [MemberData(nameof(Conditions))]
    public void A_lasting_loss_of_replication_degrades_the_cluster_whatever_the_node_says_that_it_does(NodeCondition condition)
    {
        foreach (var node in new[] { Hub(2), Replica("us-0") })
        {
            var lagging = node with { Condition = condition, Lag = TimeSpan.FromSeconds(31) };
            var inspection = new Inspection([.. s_healthy.Where(other => other.Node != node.Node), lagging], []);
            Assert.True(inspection.IsDegraded);
            Assert.Equal(node.Node, inspection.Findings[0].Node);
        }
    }

    [Fact]
    public void A_short_lag_a_pause_and_a_new_node_do_not_degrade_the_cluster()
    {
        var paused = Replica("eu-0") with { Lag = TimeSpan.FromHours(1), Steering = new(null, [], new("ada", DateTimeOffset.MaxValue, null), null) };
        NodeStatus[] nodes =
        [
            paused,
            Replica("eu-1") with { Lag = paused.Lag, Path = [paused.Node] },
            Replica("us-0") with { Lag = TimeSpan.FromSeconds(20), Condition = NodeCondition.Disconnected },
            Replica("us-1") with { Lag = null, Condition = NodeCondition.Bootstrapping, Cluster = default },
        ];
        Assert.False(new Inspection([.. s_healthy[..3], .. nodes], []).IsDegraded);
    }

    [Theory]
    [InlineData(3, 0, 0)]
    [InlineData(3, 1, 3)]
    [InlineData(11, 0, 11)]
    public void Only_a_node_that_may_lack_something_shows_a_lag(int seconds, long revisions, int shown) =>
        Assert.Equal(TimeSpan.FromSeconds(shown), WriteReach.ShownLag(TimeSpan.FromSeconds(seconds), revisions));

    [Theory]
    [InlineData(3, 0, true, 0L)]
    [InlineData(40, 0, true, 3L)]
    [InlineData(40, 7, true, 7L)]
    [InlineData(40, 0, false, null)]
    [InlineData(40, 7, false, 7L)]
    public void A_replica_that_hears_nothing_is_compared_with_the_hub(int seconds, long heard, bool hasHubsHistory, long? shown)
    {
        var position = new LogPosition(LogId.Main, new(1, hasHubsHistory ? 1UL : 2UL), new(2));
        var replica = Replica("eu-0") with { Lag = TimeSpan.FromSeconds(seconds), LagRevisions = heard, Position = position };
        Assert.Equal(shown, WriteReach.ShownBehind(replica, [.. s_healthy[..3], replica]));
    }

    [Theory]
    [InlineData(null, "'qs hub remove hub-2'.*start a new hub node", "'qs hub add hub-2 --endpoint c:32000'", "invite --hub|kubectl")]
    [InlineData("joined", "'qs hub remove hub-2'.*'qs invite --hub'", "--endpoint c:32000'.*'qs invite --hub'", "Hub:Members|kubectl")]
    [InlineData("chart", "pvc/data-hub-2 pod/hub-2", "hub.members.*hub.members", "qs hub (add|remove)|qs invite")]
    public void Advice_about_members_fits_the_setup(string? setup, string ifLost, string ifRemoved, string wrong)
    {
        var hub = s_healthy[..3].Select(node => node with { Setup = setup, RaftEndpoint = "c:32000" }).ToArray();
        var lost = string.Concat(Problems(hub[..2]));
        var removed = string.Concat(Problems(hub.Select(node => node with { Members = s_members[..2] })));
        Assert.Matches(ifLost, lost);
        Assert.Matches(ifRemoved, removed);
        Assert.DoesNotMatch(wrong, lost + removed);
    }

    [Fact]
    public void A_corrupted_member_that_responds_is_repaired_by_force() => Assert.Matches(
        "'qs hub repair hub-2 --force'", Assert.Single(Problems([.. s_healthy[..2], Hub(2) with { Condition = NodeCondition.Corrupted }])));

    [Fact]
    public void Each_thing_that_is_wrong_is_said_once()
    {
        Assert.StartsWith("No hub node is reachable", Assert.Single(Problems(s_healthy[3..])), StringComparison.Ordinal);
        Assert.StartsWith("Hub member hub-2 is not reachable", Assert.Single(Problems(s_healthy.Where(node => node.Node.Value != "hub-2"))), StringComparison.Ordinal);
        Assert.StartsWith("The hub has no leader", Assert.Single(Problems([Hub(0), .. s_healthy[1..]])), StringComparison.Ordinal);
        var two = s_members[..2];
        Assert.Equal(
            ["hub-2 is a hub node but not a member. Run 'qs hub add hub-2 --endpoint HOST:PORT', or stop it.", "The hub has two members and needs both. Add the third ('qs hub list' shows one that is invited)."],
            Problems(s_healthy.Select(node => node.Role == NodeRole.Hub ? node with { Members = two } : node)));
        foreach (var (changed, said) in new (Func<NodeStatus, NodeStatus>, string)[]
        {
            (node => node with { Condition = NodeCondition.Stopped, State = "stopped (Diverged): why" }, "eu-0 is stopped (Diverged): why"),
            (node => node with { Condition = NodeCondition.StorageFailed, State = "storage failed: why" }, "eu-0 has stopped (storage failed: why). Free or replace its disk, then restart it."),
            (node => node with { Condition = NodeCondition.Corrupted, State = "corrupted, repair this member: why" }, "eu-0 is corrupted, repair this member: why"),
            (node => node with { Condition = NodeCondition.Disconnected, State = "disconnected: why" }, "eu-0 does not replicate (disconnected: why)"),
            (node => node with { Condition = NodeCondition.Retrying, State = "retrying: why" }, "eu-0 does not replicate (retrying: why)"),
            (node => node with { Lag = TimeSpan.FromSeconds(70), LagRevisions = 7 }, "eu-0 lags: last caught up 70 s ago, 7 revisions"),
            (node => node with { FreeBytes = 100L << 20 }, "eu-0 has 100 MiB of free disk space."),
            (node => node with { Condition = NodeCondition.Disconnected, State = "disconnected: why", Cluster = default }, "eu-0 does not replicate (disconnected: why). It has no data, and serves no"),
            (node => node with { Cluster = default, NotReady = "why" }, "eu-0 has no data yet, and serves no reads"),
            (node => node with { NotReady = "why" }, "eu-0 is not ready: why."),
            (node => node with { Condition = NodeCondition.DiskFull, State = "disk nearly full: why", FreeBytes = 1 }, "eu-0 takes no new data"),
            (node => node with { ClockSkew = TimeSpan.FromMinutes(-5) }, "The hub's time is 5 min behind the clock of eu-0."),
            (node => node with { Uptime = TimeSpan.FromSeconds(12) }, "eu-0 started 12 s ago."),
            (node => node with { Cluster = new(2, 2) }, "eu-0 and hub-0 belong to different clusters."),
        })
        {
            var problems = Problems(s_healthy.Select(node => node.Node.Value == "eu-0" ? changed(node) : node));
            Assert.Contains(problems, problem => problem.StartsWith(said, StringComparison.Ordinal));
        }
    }

    [Fact]
    public void The_hubs_time_is_blamed_only_if_a_majority_of_its_clocks_differs()
    {
        IEnumerable<NodeStatus> Skewed(int count) => s_healthy.Select((node, i) => node with { ClockSkew = TimeSpan.FromDays(i < count ? 30 : 0) });
        Assert.Empty(Problems(Skewed(0)));
        Assert.StartsWith("The hub's time is 30 d ahead of the clock of hub-0.", Assert.Single(Problems(Skewed(1))), StringComparison.Ordinal);
        Assert.StartsWith("The hub's time is 30 d ahead of the clocks of its members.", Assert.Single(Problems(Skewed(5))), StringComparison.Ordinal);
        Assert.Contains("this machine", Assert.Single(new Inspection(s_healthy, []) { ClockSkew = TimeSpan.FromDays(30) }.Problems), StringComparison.Ordinal);
    }

    [Fact]
    public void Two_nodes_of_one_name_degrade_the_cluster_and_a_shared_gateway_is_named()
    {
        var twins = new Inspection([.. s_healthy, Replica("eu-0") with { Gateway = "other:1" }], []);
        Assert.True(twins.IsDegraded);
        Assert.StartsWith("2 running nodes are named eu-0, at eu-0:1 and other:1.", Assert.Single(twins.Problems), StringComparison.Ordinal);
        var shared = Problems([.. s_healthy, Replica("eu-1") with { Gateway = "eu-0:1" }]);
        Assert.StartsWith("eu-0 and eu-1 announce the same gateway eu-0:1.", Assert.Single(shared), StringComparison.Ordinal);
    }

    [Fact]
    public void Two_clusters_whose_nodes_have_the_same_names_are_told_apart()
    {
        NodeStatus[] all = [.. s_healthy[..3], .. s_healthy[..3].Select(node => node with { Cluster = new(2, 2), Gateway = $"other:{node.Gateway[^1]}" })];
        Assert.Contains(Problems(all), problem => problem.StartsWith("hub-0 at 127.0.0.1:0 and hub-0 at other:0 belong to different clusters.", StringComparison.Ordinal));
    }

    [Fact]
    public void A_hub_from_before_a_restore_is_a_failure_and_not_an_election()
    {
        var restored = Hub(0, RaftRole.Leader) with { Members = ["hub-0"], Position = new(LogId.Main, new HistoryId(1, 1).Restored(DateTimeOffset.UnixEpoch, 7), new(3)) };
        var inspection = new Inspection([restored, Hub(1, RaftRole.Leader) with { Term = new(9) }, Hub(2)], []);
        Assert.True(inspection.IsDegraded);
        Assert.Equal(["hub-1", "hub-2"], inspection.Findings.Select(problem => problem.Node?.Value));
        Assert.All(inspection.Findings, problem => Assert.Equal(HealthLevel.Failed, problem.Level));
        Assert.All(inspection.Problems, problem => Assert.Matches("from before the hub was restored.*dismiss-restore.*move its data", problem));
    }

    [Fact]
    public void No_change_of_members_is_advised_without_a_majority_and_no_delete_for_a_replica()
    {
        var alone = new Inspection([Hub(0, RaftRole.Candidate)], [])
        {
            Starting = [new(NodeId.Parse("hub-2"), "waiting for 'qs hub repair hub-2', because its data was lost or damaged")],
        };
        Assert.All(alone.Findings, problem => Assert.Null(problem.Command));
        Assert.DoesNotContain(alone.Problems, problem => problem.Contains("qs hub remove", StringComparison.Ordinal));
        Assert.Contains(alone.Problems, problem => problem.Contains("make a new hub", StringComparison.Ordinal));

        var full = Replica("eu-1") with { Condition = NodeCondition.DiskFull };
        Assert.Contains("first shorten the change log of its upstream", Assert.Single(Problems([.. s_healthy, full])), StringComparison.Ordinal);

        var member = s_healthy[0] with { Condition = NodeCondition.DiskFull, FreeBytes = 2 << 20 };
        Assert.DoesNotContain(Problems([member, .. s_healthy[1..]]), problem => problem.Contains("Delete keys", StringComparison.Ordinal));
    }

    [Fact]
    public void A_repair_is_offered_only_for_a_member_that_asks_for_one()
    {
        var unreachable = new Inspection(s_healthy[..2], []);
        Assert.Null(Assert.Single(unreachable.Findings).Command);
        Assert.DoesNotContain("repair", unreachable.Problems[0], StringComparison.Ordinal);

        Problem Starting(string step) => Assert.Single((unreachable with { Starting = [new(NodeId.Parse("hub-2"), step)] }).Findings);
        Assert.Null(Starting("copying the data of another hub member").Command);
        var waiting = Starting("waiting for 'qs hub repair hub-2', because its data was lost or damaged");
        Assert.Equal("qs hub repair hub-2", waiting.Command);
        Assert.StartsWith("Hub member hub-2 is starting: waiting for", waiting.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_member_without_a_leader_degrades_the_cluster_and_a_full_disk_does_not()
    {
        Assert.False(new Inspection([.. s_healthy.Select(node => node with { FreeBytes = 1 })], []).IsDegraded);
        Assert.True(new Inspection([Hub(0, RaftRole.Leader), Hub(1), Hub(2, RaftRole.Candidate)], []).IsDegraded);
    }

    [Theory]
    [InlineData("a call failed: Exception while sending message: no route ---> System.IO.IOException: x\n   at Orleans.Runtime", "a call failed: Exception while sending message: no route")]
    [InlineData("Response did not arrive on time in 00:00:06 for message: Request [sys.client/1]->[qs.logsource/hub-0]", "Response did not arrive on time in 00:00:06")]
    [InlineData("refused\r\n   at Orleans.Runtime", "refused")]
    public void A_problem_has_no_stack_trace(string message, string expected) => Assert.Equal(expected, Diagnosis.InShort(message));

    [Fact]
    public void The_level_of_a_node_follows_from_its_condition()
    {
        foreach (var (node, condition, level) in new[]
        {
            (Hub(0, RaftRole.Leader), NodeCondition.Leading, HealthLevel.Ok),
            (Hub(1), NodeCondition.NoLeader, HealthLevel.Attention),
            (Hub(1), NodeCondition.Corrupted, HealthLevel.Failed),
            (Replica("eu-0"), NodeCondition.Disconnected, HealthLevel.Attention),
            (Replica("eu-0"), NodeCondition.DiskFull, HealthLevel.Attention),
        })
        {
            Assert.Equal(level, (node with { State = "any words", Condition = condition }).GetLevel());
        }
    }
}
