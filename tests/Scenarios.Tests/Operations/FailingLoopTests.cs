using System.Diagnostics.Metrics;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: no background loop fails unnoticed. Method: a secured hub, a region and an embedded replica, which together run every kind of loop
/// that the product declares. Each step throws, and pauses are cut short.
/// </summary>
public sealed class FailingLoopTests : IAsyncLifetime
{
    private const string Secret = "planted-secret";

    private readonly TempDirectory _directory = new();
    private readonly LogLines _log = new();
    private LiveCluster _cluster = null!;
    private QuicksilverReplica _embedded = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string Certificate => _directory.Sub("ca/loops.pem");

    public async ValueTask InitializeAsync()
    {
        var authority = CertificateAuthority.Create(_directory.Sub("ca"), "prod", TimeProvider.System);
        authority.IssueApplication("loops", CertificateAuthority.DefaultLife).Dispose();
        _cluster = LiveCluster.Create(hubs: 1, proxied: false, Complete, _log);
        await _cluster.StartAsync("hub", Stop);
        await _cluster.StartAsync("eu", Stop);
        var options = new QuicksilverReplicaOptions
        {
            NodeId = "loops", Region = "eu", DataDirectory = _directory.Sub("embedded"), Upstreams = { _cluster.Gateway("hub") },
            Certificate = Certificate, HotRows = LiveCluster.HotRows,
        };
        _embedded = new(options, TimeProvider.System, NullLoggerFactory.Instance);
        await QsAsync("keyspace", "create", "shop");
        await _embedded.StartAsync(Stop);
        await _cluster.LevelAsync("eu", Stop);

        // Two loops start with the first snapshot and the first comparison.
        await QsAsync("backup", _directory.Sub("backup"));
        await QsAsync("verify");

        NodeSettings Complete(NodeSettings node)
        {
            authority.IssueNode(node.NodeId.Value, node.Region.Value, ["127.0.0.1"], CertificateAuthority.DefaultLife).Dispose();
            return node with
            {
                Certificate = CertificateFiles.Of(_directory.Sub($"ca/{node.NodeId}.pem")),
                KnownHub = new(_directory.Sub($"{node.NodeId}.json"), new([])),
                Audit = new(Subscription.All, Subscription.None, 200),
            };
        }
    }

    [Fact]
    public async Task An_exception_in_each_loop_is_reported_until_the_loop_recovers()
    {
        var (hub, region, embedded) = (_cluster["hub"].Store.Loops, _cluster["eu"].Store.Loops, _embedded.Engines!.Store.Loops);
        List<BackgroundLoop> All() => [.. hub.Running, .. region.Running, .. embedded.Running];
        var kinds = typeof(LoopKind).GetFields().Select(kind => (LoopKind)kind.GetValue(null)!);
        var missing = () => string.Join(", ", kinds.Except(All().Select(loop => loop.Kind)));
        await Eventually.TrueAsync(() => missing() == "", "a loop of each kind", Stop, found: missing);

        // The dashboard asks only the hub, to which the region reports.
        await SetAsync([region.Running.Single(loop => loop.Kind == LoopKind.Peers)], fails: true);
        await using (var reader = new OverviewReader([_cluster.Gateway("hub")], TimeProvider.System, NullLoggerFactory.Instance)
        {
            Certificate = Certificate,
        })
        {
            await Eventually.AnswerAsync(
                () => reader.LookAsync(Stop), "the region's problem at the hub", Stop,
                seen => seen.Problems.Any(problem => problem.Text.StartsWith("eu: the background task 'peers'", StringComparison.Ordinal)));
        }

        await SetAsync(All(), fails: true);
        var (status, health) = (await StatusAsync(), await HealthAsync());
        static string Problem(BackgroundLoop loop) => $"the background task '{loop.Kind.Name}' has been failing .*FormatException";
        Assert.All(hub.Running, loop => Assert.Matches($"hub: {Problem(loop)}", status.Errors));
        Assert.All(region.Running, loop => Assert.Matches($"eu: {Problem(loop)}", status.Errors));
        Assert.All(region.Running, loop => Assert.Matches($"\"task\":\"{loop.Kind.Name}\"", status.Output));
        Assert.All(hub.Running.Concat(region.Running), loop => Assert.True(_log.Has($"'{loop.Kind.Name}' failed"), loop.Kind.Name));
        Assert.All(embedded.Running, loop => Assert.Matches(Problem(loop), health.Description));
        Assert.Equal((HealthStatus.Degraded, embedded.Running.Count()), (health.Status, SumOfMetric()));
        Assert.DoesNotMatch(Secret, status.Output + status.Errors + health.Description + string.Concat(_log.Lines));
        Assert.Equal(0, (await QsAsync("put", "shop", "still", "serving")).ExitCode);

        await SetAsync(All(), fails: false);
        await CheckBrokenCertificateAsync(region.Running.Single(loop => loop.Kind == LoopKind.Certificate));
        Assert.DoesNotMatch("background task", (await StatusAsync()).Errors);
        Assert.Equal((HealthStatus.Healthy, 0), ((await HealthAsync()).Status, SumOfMetric()));
    }

    private async Task CheckBrokenCertificateAsync(BackgroundLoop loop)
    {
        var file = _directory.Sub("ca/eu.pem");
        var good = await File.ReadAllTextAsync(file, Stop);
        await File.WriteAllTextAsync(file, good[..100], Stop);
        await ReachAsync([loop], fails: true);
        await File.WriteAllTextAsync(file, good, Stop);
        await ReachAsync([loop], fails: false);
    }

    private static Task SetAsync(List<BackgroundLoop> loops, bool fails)
    {
        loops.ForEach(loop => loop.BeforeStep = fails ? () => throw new FormatException(Secret) : null);
        return ReachAsync(loops, fails);
    }

    private static Task ReachAsync(List<BackgroundLoop> loops, bool fails)
    {
        List<BackgroundLoop> Others() => loops.FindAll(loop => loop.Failure.HasValue != fails);
        return Eventually.TrueAsync(
            () =>
            {
                Others().ForEach(loop => loop.Wake());
                return Others().Count == 0;
            },
            fails ? "failing loops" : "recovered loops", Stop, found: () => string.Join(", ", Others().Select(loop => loop.Kind.Name)));
    }

    private Task<QsRun> QsAsync(params string[] args) => _cluster.QsAsync("hub", [.. args, "--certificate", Certificate]);

    private Task<QsRun> StatusAsync() =>
        Eventually.AnswerAsync(() => QsAsync("status", "--json"), "the status of both nodes", Stop, run => run.ExitCode == 0);

    private Task<HealthCheckResult> HealthAsync()
    {
        var check = new ReplicaHealthCheck(_embedded);
        return check.CheckHealthAsync(new() { Registration = new("quicksilver", check, null, null) }, Stop);
    }

    private int SumOfMetric()
    {
        var sum = 0;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter == _embedded.Engines!.Meter && instrument.Name == "quicksilver.task.failing")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<int>((_, value, _, _) => sum += value);
        listener.Start();
        listener.RecordObservableInstruments();
        return sum;
    }

    public async ValueTask DisposeAsync()
    {
        await _embedded.DisposeAsync();
        await _cluster.DisposeAsync();
        _log.Dispose();
        _directory.Dispose();
    }
}
