using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: the nodes of a region find each other, serve whatever else is down, and are missed when they are gone. Method: a live cluster whose region eu has a
/// second node.
/// </summary>
public sealed class RegionPeersTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static async Task<LiveCluster> StartAsync()
    {
        var cluster = await LiveCluster.StartAsync(Stop);
        cluster.Add("eu-1", like: "eu");
        await cluster.StartAsync("eu-1", Stop);
        await using var client = cluster.Connect("hub");
        await client.Catalog.CreateAsync("flags", cancellation: Stop);
        await client.Keyspace("flags").PutAsync("k", "v", cancellation: Stop);
        await Eventually.TrueAsync(() => cluster["eu-1"].Status.Path is [{ Value: "eu" }, ..], "eu-1 that replicates from eu", Stop);
        await cluster.LevelAsync("eu-1", Stop);
        foreach (var (node, names) in new[] { ("hub", "eu eu-1 hub us"), ("eu", "eu eu-1"), ("eu-1", "eu eu-1") })
        {
            await Eventually.TrueAsync(() => RosterOf(cluster[node]) == names, $"'{names}' in the roster of {node}", Stop, found: () => RosterOf(cluster[node]));
        }

        return cluster;
    }

    private static string RosterOf(NodeHost node) =>
        string.Join(' ', node.Services.GetRequiredService<NodeRoster>().Entries.Where(entry => !entry.IsRetired).Select(entry => entry.Node));

    /// <summary>The names of the nodes that one node tells of, once there are as many as expected.</summary>
    private static async Task SurveyAsync(NodeHost node, params string[] expected)
    {
        var found = "";
        await Eventually.TrueAsync(
            async () =>
            {
                var (nodes, silent) = await node.Services.GetRequiredService<NodeSurvey>().AskAsync();
                found = string.Join(' ', nodes.Select(status => $"{status.Node}@{status.Gateway}").Concat(silent));
                return found == string.Join(' ', expected);
            },
            $"the nodes {string.Join(' ', expected)}", Stop, found: () => found);
    }

    [Fact(Explicit = true)]
    public async Task A_new_region_copies_once_and_its_nodes_find_each_other_at_new_addresses()
    {
        string[] region = ["ap-0", "ap-1", "ap-2"];
        await using var cluster = await LiveCluster.StartAsync(Stop);
        await using var names = new TcpProxy(Ports.Free());
        foreach (var node in region)
        {
            cluster.Add(node, like: "eu");
            cluster.Change(node, settings => settings with
            {
                Region = RegionName.Parse("ap"), AdvertisedGateway = node == "ap-0" ? names.Address : null,
                Sources = new() { ReturnAfter = TimeSpan.FromSeconds(1), FirstReturnAfter = TimeSpan.FromSeconds(1) },
            });
        }

        await using var client = cluster.Connect("hub");
        await client.Catalog.CreateAsync("flags", cancellation: Stop);
        await client.Keyspace("flags").PutAsync("k", new byte[100_000], cancellation: Stop);
        await Task.WhenAll(cluster.LevelAsync("eu", Stop), cluster.LevelAsync("us", Stop));
        var hub = cluster["hub"].Services.GetRequiredService<Replication.LogSource>();
        var before = hub.Bytes.Raw;
        await RestartAsync();
        await SourcesAsync("hub ap-0 ap-0");
        await Task.WhenAll(region.Select(node => cluster.LevelAsync(node, Stop)));
        Assert.InRange(hub.Bytes.Raw - before, 100_000, 150_000);

        // The hub tells the nodes where the others are now; without it, the advertised name of ap-0 does.
        await RestartAsync();
        await SourcesAsync("hub ap-0 ap-0");
        await cluster.StopAsync("hub");
        await RestartAsync();
        await SurveyAsync(cluster["ap-0"], [.. region.Select(node => $"{node}@{cluster.Gateway(node)}")]);
        await cluster.StartAsync("hub", Stop);
        await SourcesAsync("hub ap-0 ap-0");

        async Task RestartAsync()
        {
            await Task.WhenAll(region.Where(cluster.IsRunning).Select(cluster.StopAsync));
            Array.ForEach(region, node => cluster.Change(node, old => old with { Ports = new(Ports.Free(), Ports.Free(), Ports.Free()) }));
            names.Target = cluster.SettingsOf("ap-0").Ports.Gateway;
            await Task.WhenAll(region.Select(node => Task.Run(() => cluster.StartAsync(node, Stop))));
        }

        string Sources() => string.Join(' ', region.Select(node => cluster[node].Status.Path.FirstOrDefault().Value));
        Task SourcesAsync(string expected) => Eventually.TrueAsync(() => Sources() == expected, expected, Stop, found: Sources);
    }

    [Fact]
    public async Task A_region_that_restarts_without_the_hub_serves_and_its_nodes_find_each_other()
    {
        await using var cluster = await StartAsync();
        foreach (var node in new[] { "us", "eu-1", "eu", "hub" })
        {
            await cluster.StopAsync(node);
        }

        foreach (var node in new[] { "eu-1", "eu" })
        {
            await cluster.StartAsync(node, Stop);
            await using var client = cluster.Connect(node);
            Assert.Equal("v", (await client.Keyspace("flags").GetAsync("k", cancellation: Stop))!.Text);
        }

        await SurveyAsync(cluster["eu-1"], $"eu@{cluster.Gateway("eu")}", $"eu-1@{cluster.Gateway("eu-1")}");

        // Without the hub, whichever asks first replicates from the other.
        await Eventually.TrueAsync(
            () => cluster["eu-1"].Status.Path is [{ Value: "eu" }, ..] || cluster["eu"].Status.Path is [{ Value: "eu-1" }, ..], "one that replicates from the other", Stop);

        // One gateway answers for the grains of both.
        await using var link = new GatewayLink(new() { Gateways = [cluster.Gateway("eu-1")], ResponseTimeout = Eventually.Deadline }, TimeProvider.System, NullLoggerFactory.Instance);
        link.Start();
        var grains = (await link.ConnectAsync(Eventually.Deadline, Stop)).Grains;
        Assert.Equal("eu", (await grains.GetGrain<INodeGrain>("eu").Status()).Node.Value);
        Assert.Equal("eu", (await grains.GetGrain<ILogSourceGrain>("eu").Describe()).Node.Value);
    }

    [Fact(Explicit = true)]
    public async Task A_node_that_is_gone_is_a_problem_also_after_a_restart_of_the_hub_until_it_is_retired()
    {
        await using var cluster = await StartAsync();
        Assert.Equal("qs: 'eu-1' is running. Stop it first.\n", (await cluster.QsAsync("hub", "node", "retire", "eu-1")).Errors);
        foreach (var node in new[] { "us", "eu-1", "hub" })
        {
            await cluster.StopAsync(node);
        }

        await cluster.StartAsync("hub", Stop);
        await using var reader = new OverviewReader([cluster.Gateway("hub")], TimeProvider.System, NullLoggerFactory.Instance);
        await OverviewAsync(reader, "eu: Attention, 1 silent", "us: not Ok, 1 silent");
        var status = await cluster.QsAsync("hub", "status");
        Assert.Equal(ExitCodes.Unavailable, status.ExitCode);
        Assert.Contains("'qs node retire eu-1'", status.Errors, StringComparison.Ordinal);
        Assert.Contains("'qs node retire us'", status.Errors, StringComparison.Ordinal);

        Assert.Equal("us was retired.\n", (await cluster.QsAsync("hub", "node", "retire", "us")).Output);
        Assert.Equal("eu-1 was retired.\n", (await cluster.QsAsync("hub", "node", "retire", "eu-1")).Output);
        Assert.Contains("No node 'eu-2' is known", (await cluster.QsAsync("hub", "node", "retire", "eu-2")).Errors, StringComparison.Ordinal);
        Assert.Contains("qs hub remove hub", (await cluster.QsAsync("hub", "node", "retire", "hub")).Errors, StringComparison.Ordinal);
        await OverviewAsync(reader, "eu: Ok, 0 silent");
        await Eventually.TrueAsync(async () => (status = await cluster.QsAsync("hub", "status")).ExitCode == 0, "a status without a missing node", Stop, found: () => status.Errors);

        await cluster.StartAsync("us", Stop);
        await Eventually.TrueAsync(() => RosterOf(cluster["hub"]) == "eu hub us", "us in the roster again", Stop);
    }

    private static async Task OverviewAsync(OverviewReader reader, params string[] regions)
    {
        string[] found = [];
        await Eventually.TrueAsync(
            async () =>
            {
                found = [.. from region in (await reader.LookAsync(Stop)).Regions
                            orderby region.Region.Value
                            select $"{region.Region}: {(region is { Nodes: 0, Level: > HealthLevel.Ok } ? "not Ok" : region.Level)}, {region.SilentNodes} silent"];
                return found.SequenceEqual(regions);
            },
            string.Join("; ", regions), Stop, found: () => string.Join("; ", found));
    }
}
