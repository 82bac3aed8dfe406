using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: one question tells of the hub and of all regions, wherever it is asked. Method: a reader at a running cluster.</summary>
public sealed class OverviewTests(SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => shared.Cluster;

    [Fact]
    public async Task The_hub_and_all_regions_are_seen_from_any_gateway()
    {
        foreach (var from in new[] { "hub", "eu" })
        {
            await using var reader = new OverviewReader([Cluster.Gateway(from)], TimeProvider.System, NullLoggerFactory.Instance);

            // From a region it finds the hub. Each region reports by itself, and soon where somebody looks.
            var overview = await Eventually.AnswerAsync(
                () => reader.LookAsync(Stop), "reports of two regions", Stop,
                seen => seen.Regions.Length == 2 && seen.Regions.All(region => region is { Lag: not null, Nodes: 1 }));
            Assert.Equal(("hub", "hub"), (overview.Hub!.Region.Value, overview.Hub.Leader?.Value));
            Assert.Equal(["eu", "us"], overview.Regions.Select(region => region.Region.Value).Order());
            Assert.All(overview.Regions, region => Assert.Equal("hub", region.Upstream?.Value));

            foreach (var region in new[] { "hub", "us" })
            {
                var status = await Eventually.AnswerAsync(() => reader.NodesAsync(RegionName.Parse(region), Stop), $"the node of {region}", Stop, status => status.Nodes.Length == 1);
                Assert.Equal(region, status.Nodes[0].Node.Value);
            }

            await using var client = reader.Connect(RegionName.Parse("us"), Eventually.Deadline);
            Assert.Null(await client.Catalog.FindAsync("overview-none", cancellation: Stop));
            Assert.Equal(QuicksilverErrorCode.InvalidRequest, (await Assert.ThrowsAsync<QuicksilverException>(() => reader.NodesAsync(RegionName.Parse("nowhere"), Stop))).Code);
        }
    }

    [Fact]
    public async Task The_hub_tells_of_the_nodes_of_many_regions_what_they_would_say_themselves()
    {
        var asked = new ClusterInspector([Cluster.Gateway("hub")], TimeProvider.System, NullLoggerFactory.Instance) { Timeout = Eventually.Deadline };
        var told = new ClusterInspector([Cluster.Gateway("hub")], TimeProvider.System, NullLoggerFactory.Instance) { Timeout = Eventually.Deadline, FewRegions = 1 };

        // Again where a node could not answer its cluster in time: then nobody tells of it.
        await Eventually.AnswerAsync(
            async () => (Asked: await ShownAsync(asked, hasUpstreams: true), Told: await ShownAsync(told, hasUpstreams: false)),
            "two regions or more of which the hub tells the same", Stop,
            seen => seen.Asked == seen.Told && seen.Asked.Split('\n').Length > 2 && !seen.Asked.Contains(nameof(Inspection.Unreachable), StringComparison.Ordinal));

        // Those that were asked themselves say what pulls from them and from whom they may pull.
        static async Task<string> ShownAsync(ClusterInspector inspector, bool hasUpstreams)
        {
            var seen = await inspector.StatusAsync(Stop);
            var nodes = seen.Nodes.Where(node => node.Role == NodeRole.Hub || node.Upstreams.Length > 0 == hasUpstreams).Select(Shown);
            return string.Join('\n', nodes.Concat(seen.Unreachable.Select(other => $"{other}")));
        }

        static string Shown(NodeStatus node) => $"{node.Node} {node.Role} {node.Region} {node.Gateway} {node.State} {string.Join(' ', node.Path)} {node.Version}";
    }

    [Fact]
    public async Task Reads_are_counted_where_they_are_answered()
    {
        await using var client = Cluster.Connect("us");
        await client.Catalog.CreateAsync("overview-reads", cancellation: Stop);
        await client.Keyspace("overview-reads").PutAsync("a", "1", cancellation: Stop);
        await Cluster.LevelAsync("us", Stop);
        var before = Cluster["us"].Services.GetReads();
        await client.Keyspace("overview-reads").GetAsync("a", cancellation: Stop);
        Assert.Equal(1, await client.Keyspace("overview-reads").ScanAsync(cancellation: Stop).CountAsync(Stop));
        Assert.True(Cluster["us"].Services.GetReads() >= before + 2);
    }
}

internal static class ReadCounts
{
    /// <summary>What the node has read since it started.</summary>
    public static long GetReads(this IServiceProvider services) => ((NodeContext)services.GetService(typeof(NodeContext))!).Reads.Total;
}
