using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>Goal: the audit trail outlives members and their data, and does not slow writes. Method: processes, and their logs.</summary>
[Collection(Alone.Name)]
public sealed class TrailFaultTests
{
    private static readonly string[] Audited = ["env", "Quicksilver__Audit__Keyspaces=load"];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Merged_logs_have_every_write_after_members_are_killed_repaired_and_restored()
    {
        await using var cluster = await ProcessCluster.StartAsync(Stop, regions: [], under: _ => Audited);
        var (nodes, written) = (cluster.Nodes, new List<(string? Key, long Revision)>());
        await WriteAsync();
        var killed = await cluster.LeaderAsync(Stop);
        await nodes.KillAsync(killed, Stop);
        await WriteAsync();
        cluster.Start(killed);
        await cluster.ReadyAsync(Stop);

        // A lost machine takes its log along.
        var lost = await cluster.LeaderAsync(Stop);
        await LoseAsync(lost);
        File.Delete(nodes[lost].Log);
        await WriteAsync();
        await using (cluster.Supervised(lost))
        {
            string[] others = [.. nodes.Hubs.Where(hub => hub != lost)];
            var repair = await cluster.HubAsync(others[0], others, Stop, "repair", lost);
            Assert.True(repair.Code == 0, repair.Said);
        }

        await QsAsync("backup", cluster.Sub("backup"));
        var restoredAt = written[^1].Revision;
        await WriteAsync();
        await AllLoggedAsync();
        Assert.Contains(TrailLine.In(await File.ReadAllTextAsync(nodes[lost].Log, Stop)), line => line is { Key: "k0", Live: false });
        await Task.WhenAll(nodes.Hubs.ToList().Select(LoseAsync));
        await QsAsync("restore", "--accept-loss", cluster.Sub("backup"), nodes.DataOf("hub-0"));
        nodes.Hubs.ToList().ForEach(cluster.Start);
        await cluster.ReadyAsync(Stop);
        await WriteAsync();
        await AllLoggedAsync();

        var lines = TrailLine.In(TrailLine.LogOf(cluster));
        var merged = lines.Select(line => line with { Live = false }).Distinct().ToList();
        Assert.Distinct(merged.Select(line => line.Id));
        Assert.Equal(restoredAt, Assert.Single(merged, line => line.What == "restored").Revision);
        Assert.Equal(written.Count, merged.Count(line => line.What == "put"));
        TestContext.Current.TestOutputHelper!.WriteLine($"{written.Count} writes, {lines.Count} lines, {merged.Count} without duplicates");

        Task AllLoggedAsync() => Eventually.TrueAsync(
            () => !written.Except(TrailLine.In(TrailLine.LogOf(cluster)).Select(line => (line.Key, line.Revision))).Any(), "all", Stop);

        async Task WriteAsync()
        {
            await using var client = cluster.Connect(Eventually.Deadline);
            await client.Catalog.CreateAsync("load", cancellation: Stop);
            foreach (var key in Enumerable.Range(written.Count, 200).Select(i => $"k{i}"))
            {
                written.Add((key, (await client.Keyspace("load").PutAsync(key, "v", cancellation: Stop)).Revision.Value));
            }
        }

        async Task LoseAsync(string hub)
        {
            await nodes.KillAsync(hub, Stop);
            Directory.Delete(nodes.DataOf(hub), recursive: true);
        }

        async Task QsAsync(params string[] args)
        {
            await using var qs = cluster.StartQs(killed, [.. args, "--timeout", "60"]);
            Assert.True(await qs.WaitAsync(Stop) == 0, qs.Errors);
        }
    }

    [Fact(Explicit = true)]
    public async Task A_stalled_collector_neither_slows_puts_nor_fills_the_memory()
    {
        // The system accepts its connections, and nothing reads them.
        using var collector = new TcpListener(IPAddress.Loopback, 0);
        collector.Start();
        string[] stalled = [.. Audited, $"OTEL_EXPORTER_OTLP_LOGS_ENDPOINT=http://{collector.LocalEndpoint}"];
        await using var plain = await ProcessCluster.StartAsync(Stop, hubs: 1, regions: []);
        await using var audited = await ProcessCluster.StartAsync(Stop, hubs: 1, regions: [], under: _ => stalled);
        await using var first = plain.Connect(Eventually.Deadline);
        await using var second = audited.Connect(Eventually.Deadline);
        await first.Catalog.CreateAsync("load", cancellation: Stop);
        await second.Catalog.CreateAsync("load", cancellation: Stop);

        // Short turns, because the speed of a machine varies. The first ones compile the code and fill the exporter's queue.
        var turns = new List<(double Plain, double Audited)>();
        while (turns.Count < 100)
        {
            turns.Add((await RateAsync(first, audited), await RateAsync(second, plain)));
        }

        turns.RemoveRange(0, 50);
        var ratio = turns.Select(turn => turn.Audited / turn.Plain).Order().ElementAt(turns.Count / 2);
        var lines = TrailLine.In(TrailLine.LogOf(audited)).Count;
        var figures = $"{turns.Average(turn => turn.Audited):0} against {turns.Average(turn => turn.Plain):0} puts/s, median ratio "
            + $"{ratio:0.00}, {MebibytesOf(audited)} against {MebibytesOf(plain)} MiB, {lines} lines";
        TestContext.Current.TestOutputHelper!.WriteLine(figures);
        Assert.True(collector.Pending() && lines > 3_000 && ratio >= 0.9 && MebibytesOf(audited) < MebibytesOf(plain) + 100, figures);
    }

    private static long MebibytesOf(ProcessCluster cluster)
    {
        using var process = Process.GetProcessById(cluster.Nodes["hub-0"].Pid);
        return process.PeakWorkingSet64 >> 20;
    }

    /// <param name="idle">Is paused, so that its trail does not slow the other hub.</param>
    private static async Task<double> RateAsync(QuicksilverClient client, ProcessCluster idle)
    {
        idle.Nodes.Pause("hub-0");
        var (began, puts) = (TimeProvider.System.GetTimestamp(), 0);
        double Seconds() => TimeProvider.System.GetElapsedTime(began).TotalSeconds;
        try
        {
            await Task.WhenAll(Enumerable.Range(0, 32).Select(async writer =>
            {
                while (Seconds() < 0.25)
                {
                    await client.Keyspace("load").PutAsync($"k{writer}", $"{Interlocked.Increment(ref puts)}", cancellation: Stop);
                }
            }));
            return puts / Seconds();
        }
        finally
        {
            idle.Nodes.Resume("hub-0");
        }
    }
}
