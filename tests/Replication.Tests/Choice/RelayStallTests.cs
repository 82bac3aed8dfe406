using Quicksilver.Model;

namespace Quicksilver.Replication.Tests;

/// <summary>
/// Goal: a node leaves a relay that receives nothing within seconds, and stays with one that is idle or slow. Method: the chooser of eu-2,
/// driven as its link does; the sources say what the test makes them say.
/// </summary>
public sealed class RelayStallTests
{
    private static readonly string[] Candidates = ["eu-0", "eu-1", "hub", "eu-3"];
    private static readonly ClusterUuid Cluster = new(1, 1);

    private readonly List<string> _probed = [];

    /// <param name="age">Seconds; null if it is not known.</param>
    private static SourceDescription Seen(string path, double? age, long revision = 1)
    {
        NodeId[] nodes = [.. path.Split(' ').Select(name => NodeId.Parse(name))];
        var position = default(LogPosition) with { Revision = new(revision) };
        return new(nodes[0], Cluster, position, default, age is null ? null : TimeSpan.FromSeconds(age.Value), nodes);
    }

    /// <summary>Where eu-2 goes from eu-0 and at which second; null if it stays for 25 s. Each source is a function of the second.</summary>
    /// <param name="hub">Returns null while it is unreachable.</param>
    private (string, int)? Run(
        Func<double, SourceDescription> relay, Func<double, SourceDescription> successor, Func<double, SourceDescription?>? hub = null)
    {
        var chooser = new UpstreamChooser(NodeId.Parse("eu-2"), new(new(), new Random(1)), gateway => gateway != "hub");
        chooser.Order(Candidates, _ => false, TimeSpan.Zero);
        chooser.OnConnected("eu-0", isHub: false, TimeSpan.Zero);
        for (var now = TimeSpan.Zero; now.TotalSeconds < 25; now += chooser.Period)
        {
            Ask(isUrgent: false, now);
            foreach (var other in chooser.TakeProbes(Candidates, _ => false, now))
            {
                _probed.Add(other);
                var look = new SourceLook(other, other == "hub", now);
                var describe = other == "hub" ? hub ?? (_ => Seen("hub", 0)) : successor;
                bool? isBetter;
                while ((isBetter = describe(now.TotalSeconds) is { } seen ? chooser.IsBetter(look, seen, Cluster, now) : false) is null)
                {
                    now += UpstreamChooser.Tick;
                    Ask(isUrgent: true, now);
                }

                if (isBetter == true)
                {
                    return (other, (int)now.TotalSeconds);
                }
            }
        }

        return null;

        void Ask(bool isUrgent, TimeSpan now)
        {
            if (chooser.TryAsk(isUrgent, now))
            {
                chooser.OnAsked(relay(now.TotalSeconds), now);
            }
        }
    }

    [Fact]
    public void A_node_follows_the_successor_of_a_relay_that_is_cut_off() => Assert.Equal(
        ("eu-1", 7), Run(now => Seen("eu-0 hub", now), now => now < 7 ? Seen("eu-1 eu-0 hub", now) : Seen("eu-1 hub", 0)));

    [Fact]
    public void A_node_goes_to_the_hub_if_the_successor_is_cut_off_too_or_pulls_from_it()
    {
        Assert.Equal(("hub", 8), Run(now => Seen("eu-0 hub", now), now => Seen("eu-1 eu-0 hub", now)));
        Assert.Equal(("hub", 8), Run(now => Seen("eu-0 hub", now), _ => Seen("eu-1 eu-2", 0)));
    }

    [Fact]
    public void A_relay_that_has_not_reached_the_hub_since_its_start_is_left() =>
        Assert.Equal("eu-1", Run(_ => Seen("eu-0", null), _ => Seen("eu-1 hub", 0))?.Item1);

    [Fact]
    public void A_relay_that_is_idle_or_lags_and_advances_is_kept()
    {
        Assert.Null(Run(now => Seen("eu-0 hub", 1 + (now % 3)), _ => Seen("eu-1 hub", 0)));
        Assert.Null(Run(now => Seen("eu-0 us-0 hub", 1 + (now % 6)), _ => Seen("eu-1 hub", 0)));
        Assert.Null(Run(now => Seen("eu-0 hub", now, revision: 1 + (long)now), _ => Seen("eu-1 hub", 0, revision: 1_000)));
        Assert.Empty(_probed);
    }

    [Fact]
    public void An_outage_of_the_hub_moves_no_node_and_only_the_successor_and_the_hub_are_probed()
    {
        // The hub is back after 14 s, and the first long poll of the relay ends 3 s later.
        SourceDescription Relay(double now) => Seen(now < 14 ? "eu-0" : "eu-0 hub", now < 17 ? now : (now - 17) % 3);
        Assert.Null(Run(Relay, now => Seen("eu-1 eu-0", now), now => now < 14 ? null : Seen("hub", 0)));
        Assert.Equal(["eu-1", "hub"], _probed.Distinct());
    }
}
