using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a node does not log what was planned as a fault. Method: the log of a real cluster.</summary>
public sealed class PlannedEventTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_chosen_change_of_the_upstream_is_no_stall()
    {
        using var log = new LogLines();
        await using var cluster = await LiveCluster.StartAsync(Stop, log: log);
        await cluster.StopAsync("us");
        cluster.Change("us", settings => settings with { Upstreams = [.. settings.Upstreams, cluster.Gateway("eu")] });
        await cluster.StartAsync("us", Stop);
        await Eventually.TrueAsync(() => cluster["us"].Status.Lag is not null, "a node that replicates", Stop);
        var earlier = log.Lines.Count;

        var steering = cluster["us"].Services.GetRequiredService<NodeContext>().Steering!;
        foreach (var source in (string[])["eu", "hub", "eu"])
        {
            Assert.Null(steering.Pin(cluster.Gateway(source), TimeSpan.FromHours(1), "test"));
            await Eventually.TrueAsync(() => cluster["us"].Status.Path is [var first, ..] && first.Value == source, $"the upstream {source}", Stop);
        }

        Assert.DoesNotContain(log.Lines.Skip(earlier), line => line.Contains("Replication stalled", StringComparison.Ordinal));
        Assert.DoesNotContain(log.Lines.Skip(earlier), line => line.Contains($"{cluster.Gateway("hub")} lost", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_first_member_of_a_restored_hub_may_name_all_members()
    {
        using var log = new LogLines();
        using var directory = new TempDirectory();
        await using var cluster = await LiveCluster.StartAsync(Stop, hubs: 3, log: log);
        await cluster.QsAsync(cluster.Hubs[0], "keyspace", "create", "flags");
        Assert.Equal(0, (await cluster.QsAsync(cluster.Hubs[0], "backup", directory.Sub("backup"))).ExitCode);
        await Task.WhenAll(cluster.Hubs.Select(cluster.StopAsync));
        Assert.Equal(0, (await QsRun.StartAsync("restore", "--accept-loss", directory.Sub("backup"), directory.Sub("data"))).ExitCode);

        cluster.Change(cluster.Hubs[0], settings => settings with { DataDirectory = directory.Sub("data") });
        await cluster.StartAsync(cluster.Hubs[0], Stop);

        Assert.DoesNotContain(log.Lines, line => line.Contains("Correct the setting", StringComparison.Ordinal));
    }
}
