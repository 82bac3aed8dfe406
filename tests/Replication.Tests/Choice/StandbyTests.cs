using Quicksilver.Model;

namespace Quicksilver.Replication.Tests;

/// <summary>
/// Goal: a node leaves a relay that holds a change back within a fraction of a second, and a region has one standby over the WAN.
/// Method: the decisions alone, on virtual time.
/// </summary>
public sealed class StandbyTests
{
    private static readonly ClusterUuid s_cluster = new(1, 1);
    private static readonly TimeSpan s_soon = TimeSpan.FromSeconds(1);

    private readonly StandbyRace _race = new(NodeId.Parse("eu-2"), NodeId.Parse("eu-0"));

    private static LogPosition At(long revision) => default(LogPosition) with { Revision = new(revision) };

    private static SourceDescription Seen(string path, long revision)
    {
        NodeId[] nodes = [.. path.Split(' ').Select(name => NodeId.Parse(name))];
        return new(nodes[0], s_cluster, At(revision), default, TimeSpan.Zero, nodes);
    }

    [Fact]
    public void A_relay_that_does_not_advance_is_left_after_150_ms()
    {
        Assert.False(_race.OnDescribed(Seen("hub", 2), At(1), s_cluster));

        var steps = Enumerable.Range(1, 20).First(_ => _race.OnStep(At(1)));

        Assert.Equal(TimeSpan.FromMilliseconds(150), steps * StandbyRace.Step);
    }

    [Fact]
    public void A_relay_that_lags_and_advances_is_kept()
    {
        _race.OnDescribed(Seen("hub", 9), At(1), s_cluster);

        Assert.DoesNotContain(true, new[] { 1, 1, 2, 2, 2 }.Select(revision => _race.OnStep(At(revision))));
    }

    [Fact]
    public void A_node_follows_the_successor_at_once_when_that_has_left_the_relay()
    {
        Assert.False(_race.OnDescribed(Seen("eu-1 eu-0 hub", 2), At(1), s_cluster));
        Assert.True(_race.OnDescribed(Seen("eu-1 hub", 2), At(1), s_cluster));
    }

    [Fact]
    public void No_race_starts_with_a_standby_that_is_level_far_ahead_downstream_or_of_another_cluster()
    {
        SourceDescription[] standbys =
        [
            Seen("hub", 1), Seen("hub", 2) with { IsFarAhead = true }, Seen("eu-1 eu-2 eu-0", 2), Seen("hub", 2) with { Cluster = new(2, 2) },
        ];

        Assert.DoesNotContain(standbys, standby => _race.OnDescribed(standby, At(1), s_cluster) || _race.IsRunning);
    }

    [Theory]
    [InlineData("eu-0 hub-0 hub-1 eu-2", "eu-0", "hub-0 hub-1")]
    [InlineData("eu-0 eu-1 hub-0", "eu-0", "eu-1")]
    [InlineData("eu-0 eu-1 hub-0", "eu-1", "")]
    [InlineData("hub-0 hub-1 eu-1", "hub-0", "")]
    public void Only_the_successor_of_the_relay_has_an_upstream_as_its_standby(string candidates, string linked, string expected)
    {
        var chooser = new UpstreamChooser(NodeId.Parse("eu-9"), new(new(), new Random(1)), gateway => gateway.StartsWith('e'));
        chooser.Order(candidates.Split(' '), _ => false, TimeSpan.Zero);
        chooser.OnConnected(linked, isHub: linked.StartsWith('h'), TimeSpan.Zero);

        Assert.Equal(expected, string.Join(' ', chooser.TakeStandbys(_ => false, s_soon)));
        Assert.Empty(chooser.TakeStandbys(_ => false, 2 * s_soon));
    }
}
