using Quicksilver.Model;

namespace Quicksilver.Replication.Tests;

/// <summary>
/// Goal: pins, pauses and wrong upstreams have their effect on a node behind a relay. Method: the chooser of eu-2, linked to eu-0, with a
/// clock of numbers.
/// </summary>
public sealed class UpstreamChooserTests
{
    private static readonly string[] Candidates = ["eu-0", "eu-1", "hub"];
    private static readonly ClusterUuid Cluster = new(1, 1);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly UpstreamChooser _chooser = new(NodeId.Parse("eu-2"), new(new(), new Random(1)), gateway => gateway != "hub");

    public UpstreamChooserTests()
    {
        _chooser.Order(Candidates, _ => false, TimeSpan.Zero);
        _chooser.OnConnected("eu-0", isHub: false, TimeSpan.Zero);
    }

    private bool? IsHubBetter(ClusterUuid cluster, TimeSpan now)
    {
        var hub = NodeId.Parse("hub");
        var seen = new SourceDescription(hub, cluster, default, default, TimeSpan.Zero, [hub]);
        return _chooser.IsBetter(new("hub", isHub: true, now), seen, Cluster, now);
    }

    [Fact]
    public void The_source_of_a_running_snapshot_is_not_left_for_a_better_one()
    {
        // Without pages it counts as stale.
        var later = 60 * Second;
        _chooser.Snapshot = (NodeId.Parse("eu-0"), IsLinked: true);
        Assert.Empty(_chooser.TakeProbes(Candidates, _ => false, later));
        Assert.False(IsHubBetter(Cluster, later));

        _chooser.Snapshot = null;
        Assert.True(IsHubBetter(Cluster, later));
    }

    [Theory]
    [InlineData("hub", true)]
    [InlineData("eu-1", false)]
    public void The_link_returns_to_the_source_of_an_incomplete_snapshot_although_it_is_the_last_choice(string source, bool moves)
    {
        _chooser.Snapshot = (NodeId.Parse(source), IsLinked: false);
        Assert.Equal(["eu-1", "hub"], _chooser.TakeProbes(Candidates, _ => false, Second));
        Assert.Equal(moves, IsHubBetter(Cluster, Second));
    }

    [Fact]
    public void A_pinned_neighbour_is_tried_also_when_it_is_not_among_the_first_nodes_any_more()
    {
        _chooser.Pin = "eu-3";
        Assert.Equal("eu-3", Assert.Single(_chooser.Order(Candidates, _ => false, Second)));
        _chooser.Pin = null;
        Assert.Equal(Candidates, _chooser.Order(Candidates, _ => false, Second));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_paused_relay_is_left_before_it_counts_as_stalled(bool isPaused)
    {
        _chooser.OnHeard("eu-0", TimeSpan.Zero, default, Second, isPaused);
        Assert.Equal(isPaused, _chooser.TakeProbes(Candidates, _ => false, Second).Count > 0);
        Assert.Equal(isPaused, IsHubBetter(Cluster, Second));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(6, true)]
    [InlineData(60, true)]
    public void The_only_upstream_is_linked_although_it_is_of_another_cluster_once_the_relay_receives_nothing(int seconds, bool moves) =>
        Assert.Equal(moves, IsHubBetter(new(2, 2), seconds * Second));

    [Fact]
    public void An_upstream_that_was_left_to_ask_a_neighbour_is_tried_once_more_when_none_is_left_to_ask()
    {
        _chooser.OnLeft("hub", SourceFault.DivergedLast, Second);
        Assert.Equal(["eu-0", "eu-1"], _chooser.Order(Candidates, _ => false, Second));
        Assert.Equal(["hub"], _chooser.Order(Candidates, gateway => gateway != "hub", Second));
        Assert.Equal(["hub"], _chooser.Order(["hub"], _ => false, Second));

        _chooser.OnConnected("hub", isHub: true, Second);
        _chooser.OnLeft("hub", SourceFault.Diverged, Second);
        Assert.Empty(_chooser.Order(["hub"], _ => false, Second));
    }

    [Fact]
    public void Downstreams_and_distrusted_neighbours_are_not_witnesses()
    {
        Assert.Equal(new SourceStanding(true, 1, 1), _chooser.StandingOf("eu-0", _ => false, Second));
        Assert.Equal(new SourceStanding(false, 1, 2), _chooser.StandingOf("hub", _ => false, Second));
        _chooser.OnLeft("eu-0", SourceFault.Diverged, Second);
        Assert.Equal(new SourceStanding(false, 1, 0), _chooser.StandingOf("hub", gateway => gateway == "eu-1", Second));
    }
}
