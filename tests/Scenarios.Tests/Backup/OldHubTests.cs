using System.Net;
using Quicksilver.Contracts;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a hub that returns after it was replaced takes no writes. Method: a hub of three stops, and is restored elsewhere under the name
/// of its first member. The region knows only one old member, as its last upstream.
/// </summary>
public sealed class OldHubTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_region_fences_all_members_of_a_returning_hub_and_writes_only_to_the_new_one()
    {
        using var directory = new TempDirectory();
        await using var cluster = LiveCluster.Create(hubs: 3, proxied: false, node => node);
        var name = cluster.SettingsOf("hub-0").NodeId;
        cluster.Add("new", like: "hub-0");
        cluster.Change("new", node => node with { NodeId = name, HubMembers = [new(name, new(IPAddress.Loopback, Ports.Free()))] });
        cluster.Change("eu", node => node with { Upstreams = [cluster.Gateway("new"), cluster.Gateway("hub-0")] });
        await Task.WhenAll(cluster.Hubs.Select(hub => cluster.StartAsync(hub, Stop)));
        var leader = await cluster.LeaderAsync(Stop);
        Assert.Equal(0, (await cluster.QsAsync(leader, "keyspace", "create", "flags")).ExitCode);
        Assert.Equal(0, (await cluster.QsAsync(leader, "backup", directory.Sub("backup"))).ExitCode);
        await Task.WhenAll(cluster.Hubs.Select(cluster.StopAsync));
        Assert.Equal(0, (await QsRun.StartAsync("restore", directory.Sub("backup"), cluster.SettingsOf("new").DataDirectory)).ExitCode);
        await cluster.StartAsync("new", Stop);
        await cluster.StartAsync("eu", Stop);
        await Eventually.TrueAsync(() => cluster["eu"].Status.Position.History.IsRestored, "the new history in the region", Stop);

        await Task.WhenAll(cluster.Hubs.Select(hub => cluster.StartAsync(hub, Stop)));
        await Eventually.TrueAsync(
            () =>
            {
                cluster["eu"].Store.Loops.Running.Single(loop => loop.Kind == LoopKind.OldHub).Wake();
                return cluster.Hubs.All(hub => cluster[hub].Status.Condition == NodeCondition.Fenced);
            },
            "three fenced members", Stop, found: () => string.Join("; ", cluster.Hubs.Select(hub => cluster[hub].Status.State)));

        // A region that prefers all old members gets past them.
        await cluster.StopAsync("eu");
        cluster.Change("eu", node => node with { Upstreams = [.. cluster.Hubs.Append("new").Select(cluster.Gateway)] });
        await cluster.StartAsync("eu", Stop);
        Assert.Equal(0, (await cluster.QsAsync("eu", "put", "flags", "k", "v")).ExitCode);
        Assert.Equal("v", (await cluster.QsAsync("new", "get", "flags", "k")).Output.Trim());
        await Eventually.TrueAsync(() => cluster["eu"].Status.Position == cluster["new"].Status.Position, "the write in the region", Stop);
    }
}
