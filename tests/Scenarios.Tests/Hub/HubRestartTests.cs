using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a region follows the hub again after every restart of all hub nodes, whatever moment of the start its new link meets. Method: a cluster
/// whose hub is stopped and started again and again while its regions look for it all the time.
/// </summary>
[Collection(Faults.Name)]
public sealed class HubRestartTests(CuttableCluster cuttable)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public Task Regions_follow_the_hub_after_each_restart() => RestartAsync(4);

    [Fact(Explicit = true)]
    public Task Regions_follow_the_hub_after_each_of_many_restarts() => RestartAsync(Soak.Rounds(50));

    private async Task RestartAsync(int restarts)
    {
        var cluster = await cuttable.HealedAsync(Stop);
        await using (var client = cluster.Connect("hub"))
        {
            await client.Catalog.CreateAsync("restarts", cancellation: Stop);
        }

        for (var restart = 0; restart < restarts; restart++)
        {
            await cluster.StopAsync("hub");
            await cluster.StartAsync("hub", Stop);
            await using var client = cluster.Connect("hub", TimeSpan.FromSeconds(60));
            await client.Keyspace("restarts").PutAsync("k", $"{restart}", cancellation: Stop);
            foreach (var region in new[] { "eu", "us" })
            {
                await Eventually.TrueAsync(
                    () => cluster[region].Status.Position.Covers(client.Session!.Value.Position), $"{region} at what was written after restart {restart}", Stop);
            }
        }
    }
}
