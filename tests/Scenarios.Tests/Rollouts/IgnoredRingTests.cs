using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a region can leave a bad ring while the hub is down. Method: its node restarts with and without the setting.</summary>
public sealed class IgnoredRingTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Without_a_hub_a_ring_stays_until_its_node_is_told_to_ignore_it()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        string[] lines = ["keyspace create routes", "put routes a good", "rollout set routes --ring eu --quiet 0", "put routes.next a bad"];
        foreach (var line in lines)
        {
            var run = await cluster.QsAsync("hub", line.Split(' '));
            Assert.True(run.ExitCode == 0, run.Errors);
        }

        await using (var hub = cluster.Connect("hub"))
        {
            await Eventually.AnswerAsync(
                () => new RolloutClient(hub).ReadAsync("routes", ReadOptions.Linearizable, Stop), "the bake", Stop,
                state => state.Phase == RolloutPhase.Baking);
        }

        await cluster.LevelAsync("eu", Stop);
        await cluster.StopAsync("hub");
        foreach (var (ignores, expected) in new[] { (false, "bad"), (true, "good") })
        {
            await cluster.StopAsync("eu");
            cluster.Change("eu", settings => settings with { IgnoresRings = ignores });
            await cluster.StartAsync("eu", Stop);
            await using var client = cluster.Connect("eu");
            Assert.Equal(expected, (await client.Keyspace("routes").GetAsync("a", cancellation: Stop))?.Text);
            using var http = new HttpClient();
            Assert.Equal(expected, await http.GetStringAsync($"http://127.0.0.1:{cluster.HttpPort("eu")}/v1/routes/a", Stop));
        }
    }
}
