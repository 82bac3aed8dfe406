using System.Net.Http.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: reports that are spread over the nodes of a region reach the hub as one count. Method: a region of two nodes.</summary>
public sealed class ReaderSurveyTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Hub_and_census_merge_the_reports_to_all_nodes_of_a_region()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        cluster.Add("eu-1", like: "eu");
        await cluster.StartAsync("eu-1", Stop);
        await using var client = cluster.Connect("hub");
        await client.Catalog.CreateAsync("routes.ring1", cancellation: Stop);
        await using var watch = client.Keyspace("routes.ring1").WatchAsync(new(), Stop).GetAsyncEnumerator(Stop);
        await watch.MoveNextAsync();
        await Task.WhenAll(cluster.LevelAsync("eu", Stop), cluster.LevelAsync("eu-1", Stop));
        using var http = new HttpClient();
        foreach (var (node, id, healthy)
            in new[] { ("eu", "a", true), ("eu-1", "a", true), ("eu", "b", true), ("eu-1", "b", false), ("eu", "b", false) })
        {
            var report = new { id, healthy, cursor = watch.Current.Cursor.ToString() };
            using var response = await http.PostAsJsonAsync(
                $"http://127.0.0.1:{cluster.HttpPort(node)}/v1/routes.ring1:report", report, Stop);
            response.EnsureSuccessStatusCode();
        }

        await using var connection = new AdminConnection([cluster.Gateway("hub")], null, TimeProvider.System, NullLoggerFactory.Instance);
        var hub = (await connection.Link.ConnectAsync(Eventually.Deadline, Stop)).Grains.GetGrain<IOverviewGrain>(0);
        async Task<ReaderSummary?> OfEuAsync() =>
            Array.Find((await hub.Look()).Regions, region => region is { Region.Value: "eu", Nodes: 2 })?.Readers;
        await Eventually.TrueAsync(
            async () => await OfEuAsync() is { IsComplete: true, Rings: [var ring] } && ring.Applications.OrderBy(one => one.Name).ToArray()
                is [{ Name: "a", Witnesses: 1, Troubles: [] }, { Name: "b", Troubles: [{ Kind: TroubleKind.Unhealthy }] }],
            "the readers of eu", Stop);
        Assert.True((await hub.Look()).Hub!.Readers is { IsComplete: true, Rings: [] });

        var census = await ReaderCensus.TakeAsync(connection, KeyspaceName.Parse("routes"), Eventually.Deadline, Stop);
        Assert.Empty(census.NotAsked);
        Assert.Equal(["eu a Healthy", "eu b Unhealthy"], census.Instances.Select(one => $"{one.Region} {one.Name} {one.Health}"));

        await cluster.StopAsync("eu-1");
        await Eventually.TrueAsync(
            async () => (await hub.Look()).Regions.Any(region => region is { Region.Value: "eu", Readers.IsComplete: false }),
            "an incomplete count", Stop);
    }
}
