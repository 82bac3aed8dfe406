using Quicksilver.Operator;
using static Quicksilver.Cli.Tests.PlannerInput;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: the operator never takes the hub's majority or the last copy of a shard, and a bad change can be taken back. Method: its planners
/// get the states of pods and nodes.
/// </summary>
public sealed class PlannerTests
{
    [Fact]
    public void A_running_member_is_replaced_only_if_all_others_are_ready_or_none_is()
    {
        string[] states = ["ready", "fresh", "unready", "stopped", "old ready", "old fresh", "old unready", "old stopped"];
        var replaced = 0;
        foreach (var three in from a in states from b in states from c in states select new[] { a, b, c })
        {
            var hub = Hub(3, three);
            foreach (var step in Plan(View(3), hub).OfType<Step.Replace>())
            {
                replaced++;
                var others = hub.Pods.Where(pod => pod != step.Pod).ToList();
                var isSafe = !step.Pod.IsRunning || others.TrueForAll(pod => pod.ReadyFor >= MinReady) || !hub.Pods.Any(pod => pod.IsReady);
                Assert.True(step.Pod.IsOutdated && isSafe, $"{step.Text} of {string.Join(", ", three)}");
            }
        }

        Assert.True(replaced > 100, $"{replaced}");
    }

    [Fact]
    public void Regions_are_replaced_first_and_the_leader_last()
    {
        var view = View(3) with { Leader = "hub-2" };
        Assert.Equal("replacing eu-1", Only(view, Hub(3, "old ready", "old ready", "old ready"), Region("old ready", "old ready")));
        Assert.Equal("replacing hub-1", Only(view, Hub(3, "old ready", "old ready", "old ready"), Region("ready", "ready")));
        Assert.Equal("replacing hub-0", Only(view, Hub(3, "old ready", "ready", "old ready"), Region("ready", "ready")));
        Assert.Empty(Plan(view, Hub(3, "ready", "ready", "fresh"), Region("ready", "ready")));
    }

    [Fact]
    public void No_pod_is_replaced_in_a_cluster_that_is_too_old()
    {
        var view = View(3) with { UpgradeObstacle = "it is too old." };
        Assert.Equal(
            "No pod is replaced, because it is too old.",
            Only(view, Hub(3, "old ready", "old ready", "old ready"), Region("old ready", "old stopped")));
        Assert.Empty(Plan(view, Hub(3, "ready", "ready", "ready"), Region("ready", "ready")));
    }

    [Fact]
    public void A_change_that_breaks_one_pod_reaches_no_other_and_can_be_taken_back()
    {
        var hub = Hub(3, "old ready", "old ready", "old ready");
        Assert.StartsWith("waiting for eu-1 to be ready", Only(View(3), hub, Region("old ready", "stopped")), StringComparison.Ordinal);
        Assert.Equal("replacing eu-1", Only(View(3), Hub(3, "ready", "ready", "ready"), Region("ready", "old stopped")));
        Assert.Equal(3, Plan(new(), Hub(3, "old unready", "old unready", "old stopped")).OfType<Step.Replace>().Count());
    }

    [Fact]
    public void No_pod_is_replaced_while_an_upgrade_is_half_applied() => Assert.Equal(
        "waiting for the change of the StatefulSet eu",
        Only(View(3), Hub(3, "old ready", "old ready", "old ready"), Region("ready") with { IsCurrent = false }));

    [Fact]
    public void A_hub_grows_member_by_member_before_any_pod_is_replaced()
    {
        Assert.Equal("scaling hub to 5", Plan(View(3), Hub(5, "old ready", "old ready", "old ready"))[0].Text);
        var steps = Plan(View(4), Hub(5, "old ready", "old ready", "old ready", "ready", "unready"));
        Assert.Equal("running qs hub add hub-4 --endpoint hub-4.hub:32000", steps[0].Text);
        Assert.Empty(steps.OfType<Step.Replace>());
    }

    [Fact]
    public void A_member_loses_its_vote_before_its_pod_and_a_hub_is_not_reduced_to_one()
    {
        var five = Enumerable.Repeat("old ready", 5).ToArray();
        Assert.Equal([typeof(Step.Run), typeof(Step.Wait)], Plan(View(5), Hub(3, five)).Select(step => step.GetType()));
        Assert.Equal("running qs hub remove hub-3 --force", Plan(View(4), Hub(3, five))[0].Text);
        Assert.Equal("scaling hub to 3", Plan(View(3), Hub(3, five))[0].Text);
        Assert.All(Plan(new(), Hub(3, five)), step => Assert.IsType<Step.Wait>(step));
        Assert.All(Plan(View(5), Hub(3, ["unready", .. five[1..]])), step => Assert.IsType<Step.Wait>(step));
        Assert.Equal([typeof(Step.Refuse), typeof(Step.Wait)], Plan(View(3), Hub(1, five[..3])).Select(step => step.GetType()));
    }

    [Fact]
    public void A_member_without_its_data_is_repaired_once_and_only_beside_ready_ones()
    {
        var view = View(3) with { AwaitingRepair = ["hub-1"] };
        var hub = Hub(3, "ready", "unready", "ready");
        var repair = Assert.IsType<Step.Run>(HubPlanner.Next(hub, view, Nothing));
        Assert.Equal("hub repair hub-1", repair.Line);
        Assert.IsType<Step.Refuse>(HubPlanner.Next(hub, view, new HashSet<string> { repair.Key! }));
        Assert.IsType<Step.Wait>(HubPlanner.Next(Hub(3, "ready", "unready", "stopped"), view, Nothing));
    }

    [Fact]
    public void An_owner_gives_up_its_shards_before_its_pod_and_stops_only_while_all_copies_exist()
    {
        ClusterView With(ShardView shards) => View(3) with { Regions = new Dictionary<string, ShardView> { ["eu"] = shards } };
        var (two, three) = (new[] { "own-0", "own-1" }, new[] { "own-0", "own-1", "own-2" });
        var owners = Set(new("own", "eu", SetRole.Owners) { Size = 2 }, "old ready", "old ready", "old ready");
        var set = Assert.IsType<Step.Run>(OwnerPlanner.Next(owners, [], With(new(three, null, true)), Nothing));
        Assert.Equal("region shard set eu --owners own-0,own-1", set.Line);
        Assert.EndsWith("--new", OwnerPlanner.Next(owners, [], View(3), Nothing)!.Text, StringComparison.Ordinal);

        HashSet<string> done = [set.Key!];
        Assert.Equal("running qs region shard resume eu", OwnerPlanner.Next(owners, [], With(new(three, two, true)), done)!.Text);
        Assert.Equal("running qs region shard cancel eu", OwnerPlanner.Next(owners, [], With(new(two, three, true)), done)!.Text);
        Assert.IsType<Step.Wait>(OwnerPlanner.Next(owners, [], View(3), done));
        Assert.Equal(new Step.Scale("own", 2), OwnerPlanner.Next(owners, [], With(new(two, null, true)), done));

        Assert.IsType<Step.Replace>(Assert.Single(RolloutPlanner.Next([owners], With(new(two, null, HasAllCopies: true)))));
        Assert.IsType<Step.Wait>(Assert.Single(RolloutPlanner.Next([owners], With(new(two, null, HasAllCopies: false)))));
    }

    [Fact]
    public void The_last_owners_go_only_after_ready_edges_have_all_values_or_these_fetch_them_after_a_rollback()
    {
        var view = new ClusterView { Regions = new Dictionary<string, ShardView> { ["eu"] = new(["own-0", "own-1"], null, true) } };
        var owners = Set(new("own", "eu", SetRole.Owners), "ready", "ready");
        Assert.All(Plan(view, owners, Region("ready", "unready")), step => Assert.IsType<Step.Wait>(step));
        Assert.Equal("running qs region shard off eu", Only(view, owners, Region("ready")));
        Assert.Equal("running qs region shard off eu", Assert.Single(Planner.Next([Region("ready")], view, ["own"], Nothing)).Text);
        Assert.Empty(Plan(view, Region("ready")));
    }

    [Fact]
    public void Only_nodes_that_were_scaled_away_are_retired()
    {
        var region = Region("ready", "ready");
        List<Step> PlanWithout(string node) => Planner.Next([region], new() { Absent = [node] }, ["us"], Nothing);
        Assert.Equal("running qs node retire eu-2 --keep-certificate", Assert.Single(PlanWithout("eu-2")).Text);
        Assert.Equal("running qs node retire us-0 --keep-certificate", Assert.Single(PlanWithout("us-0")).Text);
        Assert.All(new[] { "eu-1", "eu-west-2", "eu-02", "ap-5" }, node => Assert.Empty(PlanWithout(node)));
    }

    [Fact]
    public void A_pod_that_is_ready_between_crashes_stops_the_change_and_is_the_first_to_get_the_next_one()
    {
        var crash = new Crash("no memory", TimeSpan.FromMinutes(2), MayRepeat: true);
        string Next(NodeSet region, int minutesSinceChange) =>
            Assert.Single(RolloutPlanner.Next([region], new(), TimeSpan.FromMinutes(minutesSinceChange))).Text;
        var changing = Region("old ready", "ready").With(1, pod => pod with { Crash = crash });
        Assert.StartsWith("eu-1 has crashed (no memory), so the change goes no further", Next(changing, 3), StringComparison.Ordinal);
        Assert.Equal("replacing eu-0", Next(changing, 1));
        Assert.Equal("replacing eu-0", Next(Region("old stopped", "ready").With(1, pod => pod with { Crash = crash }), 3));
        Assert.Equal("replacing eu-0", Next(Region("old ready", "old ready").With(0, pod => pod with { Crash = crash }), 3));
        Assert.Contains("no memory", Next(Region("ready").With(0, pod => pod with { Crash = crash }), 3), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1024, 128, false)]
    [InlineData(null, 128, false)]
    [InlineData(1024, 512, true)]
    [InlineData(200, 200, true)]
    public void A_limit_that_is_lowered_below_the_memory_of_an_idle_node_reaches_no_pod(int? before, int after, bool isReplaced)
    {
        var region = Region("old ready").With(0, pod => pod with { MemoryLimit = before << 20 }) with { MemoryLimit = after << 20 };
        Assert.Equal(isReplaced, Assert.Single(Plan(View(3), region)) is Step.Replace);
    }

    [Fact]
    public void Members_may_share_a_machine_until_they_have_been_apart()
    {
        List<Step> On(string machines, string? mark, Machines rule = Machines.Auto)
        {
            var spec = new SetSpec("hub", "hub", SetRole.Hub) { Size = machines.Length, Machines = rule };
            var pods = machines.Select((machine, at) => new Pod(spec.NodeAt(at), "") { Machine = $"{machine}", AloneMark = mark });
            return [.. MachinePlanner.Next(new(spec, spec.Size, [.. pods]))];
        }

        Assert.IsType<Step.Warn>(Assert.Single(On("aaa", null)));
        Assert.Empty(On("aaa", null, Machines.Shared));
        Assert.Empty(On("a", null));
        Assert.Equal(["3", "3", "3"], On("abc", null).Cast<Step.Mark>().Select(step => step.Value));
        Assert.Empty(On("abc", "3"));
        Assert.StartsWith("hub-0 and hub-2 share the machine a", Assert.IsType<Step.Report>(Assert.Single(On("aba", "3"))).Text);
        Assert.IsType<Step.Report>(Assert.Single(On("aba", null, Machines.Separate)));

        // Five members may need to share the three machines.
        Assert.Equal(5, On("abcab", "3").Count(step => step is Step.Mark { Value: null }));
    }

    [Theory]
    [InlineData("aa", true)]
    [InlineData("aaa", true)]
    [InlineData("a", false)]
    [InlineData("ab", false)]
    [InlineData("aab", false)]
    public void Region_whose_replicas_all_share_one_machine_gets_a_warning(string machines, bool warns)
    {
        var spec = new SetSpec("eu", "eu", SetRole.Replicas);
        var pods = machines.Select((machine, at) => new Pod(spec.NodeAt(at), "") { Machine = $"{machine}" });

        var steps = MachinePlanner.Next(new(spec, machines.Length, [.. pods])).Cast<Step.Warn>().ToList();

        Assert.Equal(warns ? 1 : 0, steps.Count);
        Assert.All(steps, step => Assert.StartsWith("All pods of eu run on the machine a", step.Text, StringComparison.Ordinal));
    }

    [Fact]
    public void Members_that_have_been_apart_are_kept_apart_after_all_their_pods_were_replaced()
    {
        var spec = new SetSpec("hub", "hub", SetRole.Hub) { Size = 3, Machines = Machines.Auto };
        Pod[] pods = [new("hub-0", "0") { Machine = "a" }, new("hub-1", "1") { Machine = "a" }, new("hub-2", "2")];

        var steps = MachinePlanner.Next(new(spec, 3, pods) { RememberedMark = "3" }).ToList();

        Assert.Equal(pods, steps.OfType<Step.Mark>().Where(step => step.Value == "3").Select(step => step.Pod));
        Assert.StartsWith("hub-0 and hub-1 share the machine a", Assert.Single(steps.OfType<Step.Report>()).Text, StringComparison.Ordinal);
    }
}
