using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a relay does not spread or hide wrong data. Method: the rules on the status of a neighbour, and a live region of two nodes.
/// </summary>
public sealed class RegionRelaysTests
{
    private static readonly ClusterUuid Own = new(1, 1);

    private static readonly NodeStatus Healthy = new(
        NodeId.Parse("eu-0"), NodeRole.Replica, RegionName.Parse("eu"), "eu-0:1", Own, default, default, RaftRole.None, default, 0, null,
        "pulling", [], [], 0, "", default, null, 0, 0, [], [], default) { Condition = NodeCondition.Pulling };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(NodeCondition.Pulling, true)]
    [InlineData(NodeCondition.Disconnected, true)]
    [InlineData(NodeCondition.Stopped, false)]
    [InlineData(NodeCondition.Corrupted, false)]
    [InlineData(NodeCondition.StorageFailed, false)]
    public void A_neighbour_whose_data_may_be_wrong_is_passed_over(NodeCondition condition, bool serves) =>
        Assert.Equal(serves, RegionRelays.CanServe(Healthy with { Condition = condition }, Subscription.All, Own));

    [Fact]
    public void A_neighbour_must_be_of_the_cluster_if_that_is_known()
    {
        Assert.False(RegionRelays.CanServe(Healthy, Subscription.All, new(2, 2)));
        Assert.True(RegionRelays.CanServe(Healthy, Subscription.All, default));
    }

    [Fact]
    public void A_new_node_waits_only_for_a_copy_that_has_all_its_keyspaces()
    {
        var empty = Healthy with { Cluster = default };
        Assert.True(RegionRelays.IsWorthWaitingFor(empty, Subscription.All));
        Assert.False(RegionRelays.IsWorthWaitingFor(empty with { Keyspaces = ["flags"] }, Subscription.All));
    }

    [Fact(Explicit = true)]
    public async Task A_diverged_region_stops_and_an_emptied_node_copies_from_the_hub()
    {
        using var directory = new TempDirectory();
        await using var cluster = await LiveCluster.StartAsync(Stop);
        await cluster.StopAsync("us");
        cluster.Add("eu-1", like: "eu");
        await using var advertised = new TcpProxy(cluster.SettingsOf("eu-1").Ports.Gateway);
        cluster.Change("eu-1", settings => settings with { AdvertisedGateway = advertised.Address });
        await cluster.StartAsync("eu-1", Stop);
        await UntilAsync("eu-1", status => status.Path is [{ Value: "eu" }, ..], "pulling from eu");

        // The relay knows its downstream by the local gateway too.
        var local = cluster.SettingsOf("eu-1").OwnGateway;
        var steering = cluster["eu"].Services.GetRequiredService<NodeContext>().Steering!;
        await UntilAsync("eu", _ => steering.Candidates.Contains(local), "with eu-1 as a candidate");
        Assert.Contains("replication loop", steering.Pin(local, TimeSpan.FromHours(1), "test"), StringComparison.Ordinal);

        var (data, old) = (cluster.SettingsOf("hub").DataDirectory, directory.Sub("old"));
        await RestartAsync("hub", () => FileTree.Copy(data, old));
        await WriteAsync("lost", 1);
        await cluster.LevelAsync("eu-1", Stop);
        await RestartAsync("hub", () =>
        {
            Directory.Delete(data, recursive: true);
            FileTree.Copy(old, data);
        });
        await WriteAsync("other", 10);
        await UntilAsync("eu", HasDiverged, "stopped");
        await UntilAsync("eu-1", HasDiverged, "stopped");

        await RestartAsync("eu-1", () => Directory.Delete(cluster.SettingsOf("eu-1").DataDirectory, recursive: true));
        await UntilAsync("eu-1", status => status.Chain == cluster["hub"].Status.Chain, "with the data of the hub");

        static bool HasDiverged(NodeStatus status) => status.State.StartsWith("stopped (Diverged)", StringComparison.Ordinal);

        Task UntilAsync(string node, Func<NodeStatus, bool> test, string what) =>
            Eventually.TrueAsync(() => test(cluster[node].Status), $"{node} {what}", Stop, found: () => cluster[node].Status.State);

        async Task RestartAsync(string node, Action meanwhile)
        {
            await cluster.StopAsync(node);
            meanwhile();
            await cluster.StartAsync(node, Stop);
        }

        async Task WriteAsync(string keyspace, int keys)
        {
            await using var client = cluster.Connect("hub");
            await client.Catalog.CreateAsync(keyspace, cancellation: Stop);
            for (var i = 0; i < keys; i++)
            {
                await client.Keyspace(keyspace).PutAsync($"k{i}", "v", cancellation: Stop);
            }
        }
    }
}
