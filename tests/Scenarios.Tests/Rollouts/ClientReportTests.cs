using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: clients and embedded replicas report what they can vouch for. Method: hosts with a short
/// period of reports, and the table of their node.
/// </summary>
[Collection(nameof(RingReaders))]
public sealed class ClientReportTests(SharedCluster shared)
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(50);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => shared.Cluster;

    private ReaderTable Table => Cluster["eu"].Services.GetRequiredService<NodeContext>().Readers;

    [Theory]
    [InlineData("grains", 1)]
    [InlineData("http", 1)]
    [InlineData("embedded", 2)]
    public async Task Idle_application_reports_its_ring_its_checks_its_rejections_and_its_shutdown(string kind, int ring)
    {
        await QsAsync($"keyspace create {kind}", $"put {kind} a 1");
        using var directory = new TempDirectory();
        var health = HealthStatus.Healthy;
        using var host = await StartAsync(kind, directory.Path, () => health);
        var keyspace = host.Services.GetRequiredService<IQuicksilverClient>().Keyspace(kind);
        var entry = await keyspace.GetAsync("a", ReadOptions.AtLeast(Cluster["eu"].Status.Position), Stop);
        Assert.Empty(ReadersOf(kind));

        await QsAsync($"rollout set {kind} --ring eu --ring us");
        await Cluster.QsAsync("eu", "get", kind, "a");
        await RingReaders.ReachAsync(Cluster, kind, "a", "1");
        await UntilAsync(kind, reader => reader.Keyspace.Value == $"{kind}.ring{ring}" && reader.HealthyAge is not null);

        // The host of ASP.NET Core records its requests like this.
        var meter = host.Services.GetRequiredService<IMeterFactory>().Create("Microsoft.AspNetCore.Hosting");
        var active = meter.CreateUpDownCounter<long>("http.server.active_requests");
        var requests = meter.CreateHistogram<double>("http.server.request.duration");
        await Eventually.TrueAsync(() => active.Enabled && requests.Enabled, "a listener", Stop);
        foreach (var status in (int[])[200, 404, 503])
        {
            active.Add(1);
            active.Add(-1);
            requests.Record(1, KeyValuePair.Create("http.response.status_code", (object?)status));
        }

        await UntilAsync(kind, reader => reader.Requests == new RequestCount(3, 1));

        keyspace.Reject("a", entry, "It is odd.");
        health = HealthStatus.Unhealthy;
        await UntilAsync(kind, reader => reader.Problem == "The application rejects key 'a': It is odd. Failing health checks: errors.");

        health = HealthStatus.Healthy;
        await QsAsync($"put {kind}.next a 2", $"rollout push {kind} a");
        var pushed = Cluster["eu"].Status.Position.Revision;
        await UntilAsync(kind, reader => reader.Problem == "" && reader.Revision >= pushed);
        await host.StopAsync(Stop);
        await UntilAsync(kind, reader => reader.IsShutDown);
    }

    [Fact]
    public async Task Client_vouches_only_for_what_its_watch_has_applied_and_blames_what_it_is_applying()
    {
        await QsAsync("keyspace create slow", "put slow a 1", "rollout set slow --ring eu --quiet 0");
        var checks = 0;
        using var host = await StartAsync("grains", "", () =>
        {
            Interlocked.Increment(ref checks);
            return HealthStatus.Healthy;
        });
        var keyspace = host.Services.GetRequiredService<IQuicksilverClient>().Keyspace("slow");
        await using var events = keyspace.WatchAsync(cancellation: Stop).GetAsyncEnumerator(Stop);
        var began = TimeProvider.System.GetTimestamp();
        await events.MoveNextAsync();

        // The first report comes before the first value, unless a busy machine makes it reach its limit.
        Assert.True(ReadersOf("slow").Length == 1 || TimeProvider.System.GetElapsedTime(began) > StateReporter.WaitLimit * 0.9);
        await QsAsync("put slow.next a 2");
        while (events.Current is not WatchEvent.Changed)
        {
            Assert.True(await events.MoveNextAsync());
        }

        var (changed, later) = ((WatchEvent.Changed)events.Current, Volatile.Read(ref checks) + 3);
        await Eventually.TrueAsync(() => Volatile.Read(ref checks) >= later, "more reports", Stop);
        Assert.InRange(ReadersOf("slow").Single().Revision.Value, 1, changed.Revision.Value - 1);

        keyspace.Reject("a", ((Change.Put)changed.Changes[0]).Entry, "It is even.");
        await UntilAsync("slow", reader => reader.Problem != "" && reader.Revision >= changed.Revision);
    }

    /// <summary>The embedded replica is in another region than its upstream.</summary>
    private async Task<IHost> StartAsync(string kind, string directory, Func<HealthStatus> health)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddHealthChecks().AddCheck("errors", () => new(health()), ["rollout"]);
        if (kind == "embedded")
        {
            builder.Services.AddQuicksilverReplica(options =>
            {
                (options.NodeId, options.Region, options.DataDirectory, options.HotRows) = ("reporter", "us", directory, 1_000);
                (options.ReportPeriod, options.Deadline) = (Period, Eventually.Deadline);
                options.Upstreams.Add(Cluster.Gateway("eu"));
            });
        }
        else
        {
            builder.Services.AddQuicksilverClient(options =>
            {
                (options.ReportPeriod, options.Deadline, options.UseHttp) = (Period, Eventually.Deadline, kind == "http");
                options.Gateways.Add(options.UseHttp ? $"127.0.0.1:{Cluster.HttpPort("eu")}" : Cluster.Gateway("eu"));
            });
        }

        var host = builder.Build();
        await host.StartAsync(Stop);
        return host;
    }

    private ReaderRecord[] ReadersOf(string keyspace) => Table.List(real => real.Value.StartsWith(keyspace, StringComparison.Ordinal));

    private Task UntilAsync(string keyspace, Func<ReaderRecord, bool> holds) => Eventually.TrueAsync(
        () => ReadersOf(keyspace) is [var only] && holds(only), "the report of the only reader", Stop,
        found: () => string.Join<ReaderRecord>('\n', ReadersOf(keyspace)));

    private Task QsAsync(params string[] lines) => RingReaders.QsAsync(Cluster, lines);
}
