using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a table looks after itself, and never poses as empty or current. Method: tables in the region eu of a real cluster.</summary>
public sealed class LiveTableTests(SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => shared.Cluster;

    [Fact]
    public async Task A_table_serves_its_old_state_while_its_keyspace_is_gone_and_says_so()
    {
        await Cluster.RunAsync("keyspace create table-gone", "put table-gone old 1");
        using var log = new LogLines();
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(log);
        builder.AddQuicksilverClient(options => (options.ConnectionString, options.Deadline) = (Cluster.UrlOf("eu"), Eventually.Deadline))
            .AddTable<int>("table-gone", table => table.StartTimeout = Eventually.Deadline);
        using var host = builder.Build();
        var measured = new ConcurrentDictionary<string, double>();
        using var metrics = Listen(host, measured);
        await host.StartAsync(Stop);
        var table = host.Services.GetRequiredService<ITable<int>>();
        await table.HasAsync("old", 1);

        await host.Services.GetRequiredService<IQuicksilverClient>().Catalog.DeleteAsync("table-gone", Stop);
        await table.SaysAsync("does not exist");

        metrics.RecordObservableInstruments();
        var health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Stop);
        Assert.Equal(HealthStatus.Degraded, health.Entries["quicksilver-table:table-gone"].Status);
        Assert.Equal((1, 1, true), (table.Current["old"], measured["quicksilver.table.stale"], log.Has("is not current")));
        Assert.True(measured["quicksilver.client.operation.duration"] > 0);
        await Cluster.RunAsync("keyspace create table-gone", "put table-gone new 2");
        await table.HasAsync("new", 2);
        Assert.Equal(["new"], table.Current.Keys);
        await table.SaysAsync(null);
    }

    [Fact]
    public async Task A_table_that_cannot_load_fails_the_start_unless_it_is_optional()
    {
        await using var client = Cluster.Connect("eu");
        var keys = client.Keyspace("table-late");
        await using var optional = await keys.OpenTableAsync<int>(new() { Optional = true }, Stop);
        await optional.SaysAsync("does not exist");

        Assert.Contains("does not exist", Assert.Throws<QuicksilverException>(() => optional.Current).Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<QuicksilverException>(() => keys.OpenTableAsync<int>(new() { StartTimeout = TimeSpan.FromMilliseconds(50) }, Stop));
        await Cluster.RunAsync("keyspace create table-late", "put table-late a 1");
        await optional.HasAsync("a", 1);
    }

    [Fact]
    public async Task A_table_above_its_limit_keeps_its_last_state()
    {
        await Cluster.RunAsync("keyspace create table-large", "put table-large a 1");
        await using var client = Cluster.Connect("hub");
        await using var table = await client.Keyspace("table-large").OpenTableAsync<int>(new() { MaxBytes = 100, StartTimeout = Eventually.Deadline });

        await Cluster.RunAsync("put table-large b 2");

        await table.SaysAsync("embedded replica");
        Assert.Equal(["a"], table.Current.Keys);
    }

    [Fact]
    public async Task Slow_and_throwing_listeners_do_not_hold_up_a_burst_of_writes()
    {
        await Cluster.RunAsync("keyspace create table-burst");
        await using var client = Cluster.Connect("eu");
        await using var table = await client.OpenAsync("table-burst");
        var (release, heard, token) = (new TaskCompletionSource(), new ConcurrentBag<string>(), table.GetChangeToken());
        using var callback = token.RegisterChangeCallback(_ => throw new InvalidOperationException(), null);
        using var listener = table.OnChange(async change =>
        {
            await release.Task;
            change.Keys.ToList().ForEach(heard.Add);
            throw new InvalidOperationException();
        });

        var puts = await Task.WhenAll(Enumerable.Range(0, 1_000).Select(i => client.Keyspace("table-burst").PutJsonAsync($"k{i}", i).AsTask()));

        Assert.Equal(1_000, (await table.WaitForAsync(puts.Max(put => put.Revision), Stop)).Count);
        release.SetResult();
        await Eventually.TrueAsync(() => heard.Distinct().Count() == 1_000 && token.HasChanged, "each key", Stop);
        var waiting = table.WaitForAsync(new(long.MaxValue), Stop).AsTask();
        await table.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting);
    }

    [Fact]
    public async Task A_table_follows_its_ring_and_its_invalid_value_stops_a_rollout()
    {
        await Cluster.RunAsync("keyspace create table-staged", "put table-staged a 1");
        await using var client = TableScenario.ClientAt(Cluster.UrlOf("eu"));
        await using var table = await client.OpenAsync("table-staged");
        await Cluster.RunAsync("rollout set table-staged --ring eu --ring us --quiet 0 --bake 1h", "put table-staged a 2 --now");
        await table.HasAsync("a", 2);
        await Eventually.TrueAsync(
            async () => (await Cluster.QsAsync("hub", "readers", "table-staged")).Output.Contains(" healthy", StringComparison.Ordinal),
            "a healthy reader", Stop);

        await Cluster.RunAsync("put table-staged.next a broken");

        var outcome = await Cluster.QsAsync("hub", "rollout", "wait", "table-staged").WaitAsync(Eventually.Deadline, Stop);
        Assert.Contains("rejects key 'a'", outcome.Errors, StringComparison.Ordinal);
        Assert.Equal(2, table.Current["a"]);
    }

    [Fact]
    public async Task Over_an_embedded_replica_a_table_starts_without_the_cluster()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        await cluster.RunAsync("keyspace create routes", "put routes a 1");
        using var directory = new TempDirectory();
        async Task ReadAsync()
        {
            var builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddQuicksilverReplica(options =>
            {
                (options.NodeId, options.DataDirectory, options.StartTimeout) = ("web-0", directory.Path, Eventually.Deadline);
                options.Region = "eu";
                options.Upstreams.Add(cluster.Gateway("hub"));
            });
            builder.Services.AddQuicksilverTable<int>("routes", table => table.StartTimeout = Eventually.Deadline);
            using var host = builder.Build();
            Assert.Equal(1, host.Services.GetRequiredService<ITable<int>>().Current["a"]);
            await host.StartAsync(Stop);
        }

        await ReadAsync();
        await cluster.StopAsync("hub");
        await ReadAsync();
    }

    private static MeterListener Listen(IHost host, ConcurrentDictionary<string, double> measured)
    {
        var (listener, own) = (new MeterListener(), host.Services.GetRequiredService<IMeterFactory>());
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Scope == own)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, _, _) => measured[instrument.Name] = value);
        listener.SetMeasurementEventCallback<double>((instrument, value, _, _) => measured[instrument.Name] = value);
        listener.Start();
        return listener;
    }
}
