using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Cluster;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: nothing reports a replica that is cut off as current. Method: the only upstream of a region stops, and the hub takes a write.
/// </summary>
public sealed class CutOffReplicaTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Its_backup_is_written_and_fails_and_its_distance_is_unknown()
    {
        using var directory = new TempDirectory();
        using var http = new HttpClient();
        await using var cluster = await LiveCluster.StartAsync(Stop);
        await cluster.StopAsync("us");
        cluster.Change("us", settings => settings with { Upstreams = [cluster.Gateway("eu")] });
        await cluster.StartAsync("us", Stop);
        var metrics = new Uri($"http://127.0.0.1:{cluster.HttpPort("us")}/metrics");
        await cluster.RunAsync("keyspace create flags");
        await cluster.LevelAsync("us", Stop);
        await Eventually.TrueAsync(() => cluster["us"].Status.LagRevisions == 0, "a replica in sync", Stop);
        Assert.Contains("quicksilver_lag_revisions{", await http.GetStringAsync(metrics, Stop), StringComparison.Ordinal);
        await cluster.StopAsync("eu");
        await cluster.RunAsync("put flags checkout off");
        await Eventually.TrueAsync(() => cluster["us"].Status.Lag > Diagnosis.MaxLag, "a replica that is out of sync", Stop);

        var (first, second) = (await cluster.QsAsync("us", "backup", directory.Path), await cluster.QsAsync("us", "backup", directory.Path));
        Assert.Equal((ExitCodes.Differs, ExitCodes.Differs), (first.ExitCode, second.ExitCode));
        Assert.DoesNotContain("nothing has changed", second.Output, StringComparison.Ordinal);
        Assert.Equal(ExitCodes.Ok, (await QsRun.StartAsync("backup", "verify", directory.Path)).ExitCode);
        var writer = new BackupWriter([cluster.Gateway("us")], TimeProvider.System, NullLoggerFactory.Instance) { Timeout = Eventually.Deadline };
        var failure = await Assert.ThrowsAsync<QuicksilverException>(() => writer.WriteAsync(directory.Path, full: false, onBytes: null, Stop));
        Assert.Contains("us is not in sync", failure.Message, StringComparison.Ordinal);

        Assert.Null(cluster["us"].Status.LagRevisions);
        Assert.DoesNotContain("quicksilver_lag_revisions{", await http.GetStringAsync(metrics, Stop), StringComparison.Ordinal);
        Assert.Matches(@"(?m)^us .* \? +no ", (await cluster.QsAsync("us", "replication", "status", "--node", "us")).Output);
        var lag = JsonElement.Parse((await cluster.QsAsync("us", "lag", "--json")).Output);
        Assert.Equal(
            (JsonValueKind.Null, JsonValueKind.Null), (lag.GetProperty("behindNewest").ValueKind, lag.GetProperty("behindSource").ValueKind));
    }
}
