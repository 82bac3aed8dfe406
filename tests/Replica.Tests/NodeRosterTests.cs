using CsCheck;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>Goal: all nodes come to know the same nodes, and keep them. Method: rosters in directories, merged in random orders.</summary>
public sealed class NodeRosterTests : IDisposable
{
    private static readonly ClusterUuid s_cluster = new(1, 1);

    private readonly TempDirectory _directory = new();

    private static RosterEntry Entry(string name, long version = 1, bool isRetired = false, int port = 1) =>
        new(NodeId.Parse(name), RegionName.Parse(name.Split('-')[0]), NodeRole.Replica, $"{name}.example:{port}", $"10.0.0.1:{port}", version, isRetired);

    private NodeRoster Open(string name, ClusterUuid? cluster = null)
    {
        var roster = new NodeRoster(Directory.CreateDirectory(_directory.Sub(name)).FullName, Entry(name));
        roster.Load(cluster ?? s_cluster);
        return roster;
    }

    [Fact]
    public void A_full_roster_forgets_a_retired_node_for_a_new_one_and_otherwise_warns()
    {
        using var log = new LogLines();
        var roster = new NodeRoster(_directory.Path, Entry("us-0")) { Logger = log };
        roster.Merge(s_cluster, Enumerable.Range(1, NodeRoster.MaxEntries - 1).Select(i => Entry($"eu-{i}", isRetired: i == 7)));
        roster.Merge(s_cluster, [Entry("ap-0"), Entry("eu-7", isRetired: true)]);
        Assert.Equal((Entry("ap-0"), NodeRoster.MaxEntries), (roster.Entries[0], roster.Entries.Count));
        Assert.Empty(log.Lines);

        roster.Merge(s_cluster, [Entry("ap-1"), Entry("ap-2")]);
        Assert.Contains("ap-1 is not reported if it goes missing", Assert.Single(log.Lines), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void A_node_without_an_address_stays_in_the_hub_and_is_expected_once_it_runs(long version, bool isRetired)
    {
        var hub = new NodeRoster(_directory.Path, Entry("hub-0") with { Role = NodeRole.Hub });
        hub.Merge(s_cluster, [Entry("eu-0", version, isRetired).WithoutAddress(), Entry("eu-1").WithoutAddress()]);
        var node = Open("eu-0");
        hub.Merge(s_cluster, node.Entries);
        node.Merge(s_cluster, hub.MissingFrom(node.Entries));
        hub.Merge(s_cluster, node.Entries);

        Assert.Equal(Entry("eu-0", isRetired ? version + 1 : version), Assert.Single(node.Entries));
        Assert.Equal([node.Entries[0], Entry("eu-1").WithoutAddress()], hub.Entries.Where(entry => entry.IsExpected));
        Assert.Empty(hub.Displaced);
    }

    [Fact]
    public void The_order_of_merges_does_not_change_the_result() =>
        Gen.Select(Gen.Int[0, 1].Select(i => $"eu-{i}"), Gen.Long[1, 2], Gen.Bool, Gen.Int[1, 2], Entry).Array[0, 8]
            .SelectMany(entries => Gen.Shuffle(entries.Concat(entries).ToArray()).Select(shuffled => (entries, shuffled)))
            .Sample(
                (entries, shuffled) =>
                {
                    var (first, second) = (new NodeRoster(_directory.Path, Entry("us-0")), new NodeRoster(_directory.Path, Entry("us-0")));
                    first.Merge(s_cluster, entries);
                    second.Merge(s_cluster, shuffled);
                    Assert.Equal(first.Entries, second.Entries);
                },
                iter: 30, threads: 1);

    [Fact]
    public void An_entry_that_lost_to_another_gateway_of_its_name_is_remembered_for_two_minutes()
    {
        var time = new FakeTimeProvider();
        var roster = new NodeRoster(_directory.Path, Entry("us-0")) { Time = time };
        roster.Merge(s_cluster, [Entry("eu-0"), Entry("eu-0", version: 2)]);
        Assert.Empty(roster.Displaced);
        roster.Merge(s_cluster, [Entry("eu-0", version: 3, port: 2), Entry("us-0", version: 2, port: 2)]);
        Assert.Equal([Entry("eu-0", version: 2), Entry("us-0", version: 2, port: 2)], roster.Displaced);
        time.Advance(TimeSpan.FromMinutes(2));
        Assert.Empty(roster.Displaced);
    }

    [Fact]
    public void A_roster_outlives_its_process_and_is_not_used_for_another_cluster()
    {
        Open("eu-0").Merge(s_cluster, [Entry("eu-1", 3), Entry("us-0", isRetired: true)]);
        Assert.Equal([Entry("eu-0"), Entry("eu-1", 3), Entry("us-0", isRetired: true)], Open("eu-0").Entries);
        Assert.Equal([Entry("eu-0")], Open("eu-0", new(2, 2)).Entries);
    }

    [Fact]
    public void A_node_that_runs_takes_back_its_retirement_and_corrects_its_address()
    {
        var (hub, node) = (Open("hub-0"), Open("eu-0"));
        foreach (var wrong in new[] { Entry("eu-0", isRetired: true), Entry("eu-0", version: 7, port: 9) })
        {
            hub.Merge(s_cluster, [wrong]);
            node.Merge(s_cluster, hub.MissingFrom(node.Entries));
            hub.Merge(s_cluster, node.Entries);
            Assert.Equal(Entry("eu-0", wrong.Version + 1), hub.Entries[0]);
        }
    }

    [Fact]
    public void A_region_is_told_of_its_own_nodes_only()
    {
        var hub = Open("hub-0");
        hub.Merge(s_cluster, [Entry("eu-0"), Entry("eu-1"), Entry("us-0")]);
        Assert.Equal([Entry("eu-1")], hub.MissingFrom([Entry("eu-0")]));
    }

    [Fact]
    public void Entries_that_are_not_valid_and_lines_that_are_corrupted_are_left_out()
    {
        var roster = Open("eu-0");
        roster.Merge(s_cluster, [null, Entry("eu-1") with { Gateway = "a b\n:1" }, Entry("eu-2", version: 0), Entry("eu-0", long.MaxValue, isRetired: true), Entry("eu-3")]);
        File.AppendAllText(Path.Combine(_directory.Sub("eu-0"), NodeRoster.FileName), "eu-4 eu replica\n\0\0\0");
        Assert.Equal([Entry("eu-0"), Entry("eu-3")], Open("eu-0").Entries);
    }

    public void Dispose() => _directory.Dispose();
}
