using Quicksilver.Operator;
using static Quicksilver.Cli.Tests.PlannerInput;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: the operators of a spread hub never take its majority together, and each names what the others lack. Method: the planners of one
/// release get the states of all members.
/// </summary>
public sealed class SpreadPlannerTests
{
    private static readonly string[] Three = ["hub-0", "hub-eu-0", "hub-us-0"];
    private static readonly string[] Five = [.. Three, "hub-1", "hub-2"];

    [Theory]
    [InlineData("old ready")]
    [InlineData("old unready")]
    public void A_member_stops_only_with_the_turn_and_while_the_foreign_ones_are_well(string state)
    {
        var (hub, view) = (Release("hub", Three, state), Running(Three, Three) with { HasTurn = true });
        Assert.Equal("replacing hub-0", Only(view, hub));
        Assert.IsType<Step.TakeTurn>(Assert.Single(Plan(view with { HasTurn = false }, hub)));
        ClusterView[] unsafeViews =
        [
            Silent(view, "hub-us-0", isStarting: false),
            Silent(view, "hub-us-0", isStarting: true),
            Change(view, "hub-us-0", member => member with { IsWell = false }),
            Change(view, "hub-us-0", member => member with { Uptime = MinReady / 2 }),
            view with { Members = Three[..2] },
        ];
        Assert.All(unsafeViews, one => Assert.IsType<Step.Wait>(Assert.Single(Plan(one, hub))));
    }

    [Fact]
    public void A_member_is_replaced_to_learn_the_new_address_of_one_that_runs_there()
    {
        var hub = Release("hub", Three, "old ready").With(0, pod => pod with { KnownAddresses = [] });
        var view = Running(Three, Three) with { HasTurn = true };
        Assert.Equal("replacing hub-0", Only(Silent(view, "hub-us-0", isStarting: true), hub));
        Assert.StartsWith("waiting for hub-us-0", Only(Silent(view, "hub-us-0", isStarting: false), hub), StringComparison.Ordinal);
    }

    [Fact]
    public void A_conversion_adds_members_when_all_know_them_and_removes_members_when_those_have_joined()
    {
        string[] first = ["hub-0", "hub-1", "hub-2"];
        var before = Running(first, first) with { HasTurn = true };
        var joining = Release("hub-eu", Five, "unready");
        Assert.Equal("replacing hub-2", Only(before, Release("hub", Five, "old ready", "old ready", "old ready")));
        Assert.Equal("waiting for hub-0 to run with a hub.spread that has hub-eu-0", Plan(before, joining)[0].Text);
        Assert.Equal("running qs hub add hub-eu-0 --endpoint hub-eu-0.hub-eu:32000", Plan(Running(first, Five), joining)[0].Text);

        var (lowered, five) = (Release("hub", Three, "old ready", "old ready", "old ready"), Running(Five, Five) with { HasTurn = true });
        Assert.Equal([typeof(Step.Refuse), typeof(Step.Wait)], Plan(before, lowered).Select(step => step.GetType()));
        Assert.Equal("running qs hub remove hub-2 --force", Plan(five, lowered)[0].Text);
        Assert.All(Plan(Silent(five, "hub-us-0", isStarting: false), lowered), step => Assert.IsType<Step.Wait>(step));
        Assert.StartsWith("waiting for hub-1 to leave", Only(five, Release("hub-eu", Three, "old ready")), StringComparison.Ordinal);
        Assert.Equal("scaling hub to 1", Plan(Running(Three, Five), lowered)[0].Text);
    }

    [Fact]
    public void A_member_is_replaced_for_a_new_one_of_its_own_release_that_waits_for_that()
    {
        var hub = Release("hub", [.. Three, "hub-1", "hub-eu-1"], "old ready", "unready");
        Assert.Equal("replacing hub-0", Plan(Running(Three, Three) with { HasTurn = true }, hub)[^1].Text);
    }

    [Fact]
    public void A_new_release_takes_the_majority_for_lost_only_if_other_members_report_that()
    {
        var (hub, view) = (Release("hub", Three).Spec, Silent(Running(Three[1..], Three), "hub-us-0", isStarting: false));
        Assert.False(SpreadRules.HasLostMajority(hub, view));
        Assert.False(SpreadRules.HasLostMajority(hub, Silent(view, "hub-eu-0", isStarting: false)));
        Assert.True(SpreadRules.HasLostMajority(hub, Silent(view, "hub-eu-0", isStarting: true)));
        Assert.True(SpreadRules.HasLostMajority(hub, Change(view, "hub-eu-0", member => member with { IsWell = false })));
    }

    [Fact]
    public void Values_that_have_lost_the_spread_replace_no_member() =>
        Assert.StartsWith("waiting for hub-eu-0 to leave", Only(Running(Three, Three), Hub(1, "old ready")), StringComparison.Ordinal);

    [Fact]
    public void Only_its_own_release_repairs_a_member_and_only_beside_healthy_ones()
    {
        var view = Silent(Running(Three, Three), "hub-eu-0", isStarting: true) with { AwaitingRepair = ["hub-eu-0"] };
        var broken = Release("hub-eu", Three, "unready");
        Assert.Equal("running qs hub repair hub-eu-0", HubPlanner.Next(broken, view, Nothing)!.Text);
        Assert.Null(HubPlanner.Next(Release("hub", Three, "ready"), view, Nothing));
        Assert.IsType<Step.Wait>(HubPlanner.Next(broken, Silent(view, "hub-us-0", isStarting: false), Nothing));
    }

    [Fact]
    public void The_status_names_a_member_that_is_silent_or_has_another_list()
    {
        var view = Running(Three, Three);
        string Status(ClusterView seen) => string.Concat(Planner.Review([Release("hub", Three, "ready")], seen).Select(step => step.Text));
        Assert.Empty(Status(view));
        Assert.Equal("hub-us-0 is silent", Status(Silent(view, "hub-us-0", isStarting: false)));
        Assert.StartsWith("hub-eu-0 runs with another list", Status(Change(view, "hub-eu-0", member => member with { Configured = Five })));
        Assert.StartsWith("hub-ap-0 is a member, but is not in hub.spread", Status(view with { Members = [.. Three, "hub-ap-0"] }));
    }

    private static NodeSet Release(string name, string[] list, params string[] pods)
    {
        var spec = new SetSpec(name, "hub", SetRole.Hub) { Spread = list.ToDictionary(member => member, member => $"address of {member}") };
        var set = Set(spec with { Size = list.Count(member => spec.OrdinalOf(member) is not null) }, pods);
        return set with { Pods = [.. set.Pods.Select(pod => pod with { KnownAddresses = [.. spec.Spread.Values] })] };
    }

    private static ClusterView Running(string[] members, string[] configured) => new()
    {
        Leader = "hub-0",
        Members = members,
        HubNodes = members.ToDictionary(name => name, _ => new MemberView(IsWell: true, MinReady, configured)),
    };

    private static ClusterView Change(ClusterView view, string name, Func<MemberView, MemberView> change) =>
        view with { HubNodes = new Dictionary<string, MemberView>(view.HubNodes) { [name] = change(view.HubNodes[name]) } };

    private static ClusterView Silent(ClusterView view, string name, bool isStarting) => view with
    {
        HubNodes = view.HubNodes.Where(member => member.Key != name).ToDictionary(),
        Silent = new Dictionary<string, Silence>(view.Silent) { [name] = new($"{name} is silent", isStarting) },
    };
}
