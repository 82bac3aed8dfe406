using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>One cluster for the tests of clients in rings.</summary>
[CollectionDefinition(nameof(RingReaders))]
public sealed class RingReaders : ICollectionFixture<SharedCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>Returns when both regions have what the commands did.</summary>
    internal static async Task QsAsync(LiveCluster cluster, params string[] lines)
    {
        foreach (var line in lines)
        {
            var run = await cluster.QsAsync("hub", line.Split(' '));
            Assert.True(run.ExitCode == 0, $"qs {line}: {run.Errors}");
        }

        await Task.WhenAll(cluster.LevelAsync("eu", Stop), cluster.LevelAsync("us", Stop));
    }

    /// <summary>Waits until the region eu serves a value.</summary>
    internal static async Task ReachAsync(LiveCluster cluster, string keyspace, string key, string value)
    {
        using var http = new HttpClient { BaseAddress = new($"http://127.0.0.1:{cluster.HttpPort("eu")}") };
        await Eventually.TrueAsync(async () => await http.GetStringAsync($"/v1/{keyspace}/{key}", Stop) == value, $"{key}={value}", Stop);
    }
}
