using Quicksilver.Model;

namespace Quicksilver.Replication.Tests;

/// <summary>Goal: as many nodes of a region as are to pull from outside, and the rest from them, whoever runs. Method: the order by hand.</summary>
public sealed class RelayTopologyTests
{
    private static readonly string[] Upstreams = ["hub-a", "hub-b"];

    private static string Of(string self, string running, int relays = 1, bool isEmpty = false) => string.Join(' ', RelayTopology.Of(
        NodeId.Parse(self), running.Split(' ', StringSplitOptions.RemoveEmptyEntries).Reverse().Select(name => new KnownPeer(NodeId.Parse(name), $"at-{name}")),
        _ => true, Upstreams, relays, isEmpty, []));

    /// <summary>In a region of the nodes 0 to 9. Returns the sources, and the nodes that it keeps links to.</summary>
    private static (string Sources, string Links) AmongTen(int self, string down = "", string useless = "", string owners = "", int relays = 1)
    {
        var links = "";
        var known = "9876543210".Select(name => new KnownPeer(NodeId.Parse($"n{name}"), $"{name}", CanServe: !useless.Contains(name)));
        var sources = RelayTopology.Of(
            NodeId.Parse($"n{self}"), known, IsLinked, ["H"], relays, isEmpty: false, [.. owners.Select(name => NodeId.Parse($"n{name}"))]);
        return (string.Concat(sources), links);

        bool IsLinked(NodeId node)
        {
            links += node.Value[1];
            return !down.Contains(node.Value[1]);
        }
    }

    [Fact]
    public void Links_to_the_first_nodes_say_which_of_them_run()
    {
        Assert.Equal(("H12", "12"), AmongTen(0));
        Assert.Equal(("0H2", "02"), AmongTen(1));
        Assert.Equal(("01H", "01"), AmongTen(9));
        Assert.Equal(("H23", "023"), AmongTen(1, down: "0"));
        Assert.Equal(("12H", "012"), AmongTen(9, down: "0"));
        Assert.Equal(["012H", "102H"], new[] { AmongTen(8, relays: 2).Sources, AmongTen(9, relays: 2).Sources });
        Assert.Equal(("H12", "12"), AmongTen(0, relays: 64));
    }

    [Fact]
    public void Nodes_that_cannot_reach_each_other_have_only_their_upstreams() =>
        Assert.All(Enumerable.Range(0, 10), self => Assert.Equal("H", AmongTen(self, down: "0123456789").Sources));

    [Fact]
    public void A_node_without_data_or_with_too_few_keyspaces_is_not_a_relay()
    {
        Assert.Equal("H23", AmongTen(1, useless: "0").Sources);
        Assert.Equal("12H", AmongTen(9, useless: "0").Sources);
        Assert.Equal(("H", "0123"), AmongTen(9, useless: "0123456789"));
    }

    [Fact]
    public void Owners_are_relays_before_edges_and_every_node_of_a_sharded_region_is_a_last_resort() =>
        Assert.Equal(("57H1234689", "57"), AmongTen(0, owners: "57"));

    [Fact]
    public void A_node_alone_pulls_from_outside()
    {
        Assert.Equal("hub-a hub-b", Of("eu-3", ""));
        Assert.Equal("hub-a hub-b", Of("eu-3", "eu-3", isEmpty: true));
    }

    [Fact]
    public void The_first_by_name_is_the_relay_and_the_others_pull_from_it()
    {
        Assert.Equal("hub-a hub-b at-eu-1 at-eu-2", Of("eu-0", "eu-1 eu-2"));
        Assert.Equal("at-eu-0 hub-a hub-b at-eu-2", Of("eu-1", "eu-0 eu-2"));
        Assert.Equal("at-eu-0 at-eu-1 hub-a hub-b", Of("eu-2", "eu-0 eu-1"));

        // The relay is gone, and the next one takes over.
        Assert.Equal("hub-a hub-b at-eu-2", Of("eu-1", "eu-2"));
        Assert.Equal("at-eu-1 hub-a hub-b", Of("eu-2", "eu-1"));
    }

    [Fact]
    public void Two_relays_are_shared_among_the_others()
    {
        Assert.Equal("hub-a hub-b at-eu-0 at-eu-2", Of("eu-1", "eu-0 eu-2 eu-3", relays: 2));
        Assert.Equal("at-eu-0 at-eu-1 hub-a hub-b at-eu-3", Of("eu-2", "eu-0 eu-1 eu-3", relays: 2));
        Assert.Equal("at-eu-1 at-eu-0 at-eu-2 hub-a hub-b", Of("eu-3", "eu-0 eu-1 eu-2", relays: 2));
        Assert.Equal("hub-a hub-b", Of("eu-0", "", relays: 2));
    }

    [Fact]
    public void A_newcomer_takes_its_copy_from_a_neighbour_also_where_it_will_be_the_relay() =>
        Assert.Equal("at-eu-1 at-eu-2 hub-a hub-b", Of("eu-0", "eu-1 eu-2", isEmpty: true));
}
