using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a region that reaches the hub is not missing, also if <c>qs</c> has no route to it. Method: one region announces a gateway at
/// which nothing listens, and one that of a hub node, as pods of different clusters can.
/// </summary>
public sealed class UnroutedRegionTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_region_without_a_route_is_shown_by_its_report_and_is_missing_once_it_stops()
    {
        await using var cluster = LiveCluster.Create(hubs: 1, proxied: false, node => node);
        cluster.Change("eu", node => node with { AdvertisedGateway = $"127.0.0.1:{Ports.Free()}" });
        cluster.Change("us", node => node with { AdvertisedGateway = cluster.Gateway("hub") });
        await Task.WhenAll(((string[])["hub", "eu", "us"]).Select(node => cluster.StartAsync(node, Stop)));
        await Task.WhenAll(cluster.LevelAsync("eu", Stop), cluster.LevelAsync("us", Stop));

        var runs = await Eventually.AnswerAsync(
            () => Task.WhenAll(QsAsync("status"), QsAsync("verify"), QsAsync("node", "retire", "eu"), QsAsync("verify", "--reachable")),
            "both regions in all answers", Stop,
            runs => runs[0].Output.AsSpan().Count('\n') == 4 && runs[2].Errors.Contains("'eu' is running")
                && runs[1].Output.Contains("Not reached: eu, us") && runs[3].Output.Contains("Not reached: eu, us"));

        Assert.Equal(0, runs[0].ExitCode);
        Assert.Matches("^qs: note: .* backup.*$", runs[0].Errors);
        Assert.Equal((6, 0), (runs[1].ExitCode, runs[3].ExitCode));
        Assert.Contains("Region eu runs, but cannot be reached from here.", runs[1].Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("retire", runs[1].Errors, StringComparison.Ordinal);

        // The hub still has its last report, which is only seconds old.
        await cluster.StopAsync("eu");
        var status = await QsAsync("status");
        Assert.Equal(6, status.ExitCode);
        Assert.Contains("qs node retire eu", status.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("retire us", status.Errors, StringComparison.Ordinal);

        Task<QsRun> QsAsync(params string[] args) => cluster.QsAsync("hub", args);
    }
}
