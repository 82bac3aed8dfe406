using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster.Tests;

/// <summary>Goal: a walk names each node that should be there and is not, with the true reason. Method: answers of gateways that disagree.</summary>
public sealed class AbsentNodesTests
{
    private readonly AbsentNodes _absent = new();

    private static RosterEntry Entry(string name, long version = 1, bool isRetired = false) => new(
        NodeId.Parse(name), RegionName.Parse(name.Split('-')[0]), name.StartsWith("hub", StringComparison.Ordinal) ? NodeRole.Hub : NodeRole.Replica,
        $"{name}:1", $"{name}:1", version, isRetired);

    private static NodeStatus Found(string name, RaftRole role = RaftRole.None) => new(
        NodeId.Parse(name), NodeRole.Hub, RegionName.Parse("hub"), $"{name}:1", default, default, default, role, default, 0, TimeSpan.Zero, "", [], [], 0, "",
        TimeSpan.Zero, null, 0, 0, [], [], default);

    [Fact]
    public void A_node_of_the_roster_that_was_not_found_is_missing_unless_its_newest_entry_is_retired()
    {
        _absent.AddRoster([Entry("eu-0"), Entry("eu-1"), Entry("us-0", isRetired: true), Entry("hub-9")]);
        _absent.AddRoster([Entry("eu-1", isRetired: true), Entry("us-0", version: 2)]);
        _absent.AddSilent(["eu-1"], [], "eu-0");

        var missing = Assert.Single(_absent.Describe([Found("eu-0")]));
        Assert.Equal("us-0", missing.Address);
        Assert.Contains("'qs node retire us-0'", missing.Why, StringComparison.Ordinal);
        Assert.Equal(["us-0:1"], _absent.GatewaysToTry([Found("eu-0")]));
    }

    [Fact]
    public void Only_nodes_without_a_status_are_unseen_and_each_is_named_once()
    {
        _absent.AddRoster([Entry("eu-0"), Entry("eu-1"), Entry("us-0")]);
        _absent.AddSilent(["eu-0"], [], "eu-1");
        NodeStatus[] found = [Found("eu-0"), Found("eu-1")];
        Unreachable[] unreachable = [new("us-0:1", "no answer"), new("unknown:1", "no answer"), .. _absent.Describe(found)];

        Assert.Contains(unreachable, one => one.Address == "eu-0");
        Assert.Equal(["unknown:1", "us-0"], _absent.SelectUnseen(unreachable, found));
    }

    [Fact]
    public void A_second_gateway_of_a_name_is_asked_and_a_gateway_of_two_names_is_reported()
    {
        _absent.AddRoster([Entry("eu-0", version: 2), Entry("eu-0") with { Gateway = "twin:1" }, Entry("us-0") with { Gateway = "eu-0:1" }]);
        Assert.Contains("twin:1", _absent.GatewaysToTry([Found("eu-0")]));
        Assert.StartsWith("announces the gateway eu-0:1, as eu-0 does", Assert.Single(_absent.Describe([Found("eu-0")])).Why, StringComparison.Ordinal);
    }

    [Fact]
    public void Members_that_a_partitioned_member_cannot_reach_are_asked_directly_and_not_called_down()
    {
        _absent.AddRoster([Entry("hub-0"), Entry("hub-1"), Entry("hub-2")]);
        _absent.AddSilent(["hub-1", "hub-2"], [new(NodeId.Parse("hub-2"), "copying")], "hub-0");
        Assert.Equal(["hub-1:1", "hub-2:1"], _absent.GatewaysToTry([Found("hub-0", RaftRole.Candidate)]));

        NodeStatus[] found = [Found("hub-0", RaftRole.Candidate), Found("hub-1", RaftRole.Leader)];
        Assert.Empty(_absent.GatewaysToTry(found));
        Assert.Equal(
            [
                new("hub-1", $"runs, but hub-0 cannot reach its gateway port at {Entry("hub-1").LocalGateway}") { ReportedBy = "hub-0" },
                new Unreachable("hub-2", "is starting: copying"),
            ],
            _absent.Describe(found));
    }
}
