using System.Text;
using Quicksilver.Client;
using Quicksilver.Testing;
using static Quicksilver.Copies.ScaleCluster;

namespace Quicksilver.Copies;

/// <summary>Every job that moves a whole store, on a hub and a region that have 2 GiB each.</summary>
internal static class SizeJobs
{
    private const string Region = "eu-0";
    private const long MemoryBytes = 2L << 30;

    /// <summary>Hub and region with their change logs, the backup, and room for compactions.</summary>
    private const long DiskBytesPerKey = 300;

    private static readonly JsonRows Rows = new(IsShort: true);

    public static async Task RunAsync(string checkout, string directory, long keys, CancellationToken stop)
    {
        if (new DriveInfo(Path.GetDirectoryName(directory)!).AvailableFreeSpace < keys * DiskBytesPerKey || MemoryGroup.Missing is not null)
        {
            throw new InvalidOperationException($"This needs {keys * DiskBytesPerKey >> 30} GiB of free disk space, root, and control groups.");
        }

        using MemoryGroup hub = MemoryGroup.Create(Hub, MemoryBytes), region = MemoryGroup.Create(Region, MemoryBytes);
        await using var cluster = new ScaleCluster(checkout, directory, ["eu"], stop) { Under = node => (node == Hub ? hub : region).Under };
        async Task StepAsync(string job, Func<Task> work)
        {
            var (timed, most) = (TimeAsync(work), (Hub: 0L, Region: 0L));
            for (; !timed.IsCompleted; await Task.WhenAny(timed, Task.Delay(500, stop)))
            {
                most = (Math.Max(most.Hub, hub.UsedBytes), Math.Max(most.Region, region.UsedBytes));
            }

            Console.WriteLine($"{job}: {await timed:0.0} s; most memory of hub and region: {most.Hub >> 20} MiB, {most.Region >> 20} MiB");
        }

        var backup = Path.Combine(directory, "backup");
        Console.WriteLine($"{keys:N0} keys");
        await cluster.StartAsync(Hub);
        await cluster.QsAsync(["keyspace", "create", Keyspace]);
        await StepAsync("import", () => cluster.QsAsync(["import", Keyspace, "-"], input: pipe => Rows.Write(pipe, 0, keys)));
        await StepAsync("new region", () => cluster.StartAsync(Region));
        await StepAsync("verify", () => cluster.QsAsync(["verify"]));
        await StepAsync("backup", () => cluster.QsAsync(["backup", backup]));
        Console.WriteLine($"the region has {BytesOf(cluster.Nodes.DataOf(Region)) / 1e9:0.00} GB, the backup {BytesOf(backup) / 1e9:0.00} GB");
        foreach (var node in new[] { Hub, Region })
        {
            await cluster.Nodes.KillAsync(node, stop);
            await StepAsync($"restart of {node} after a kill", () => cluster.StartAsync(node));
        }

        await StepAsync("gets", () => GetsAsync(cluster, keys, stop));
        await cluster.RemoveAsync(Hub);
        await StepAsync("restore", async () =>
        {
            await cluster.QsAsync(["restore", "--accept-loss", backup, cluster.Nodes.DataOf(Hub)]);
            await cluster.StartAsync(Hub);
        });
        await StepAsync("a write after it, until the region has it", async () =>
        {
            await cluster.QsAsync(["put", Keyspace, "after", "restore"]);
            await using var reader = cluster.Connect(Region);
            while (await reader.Keyspace(Keyspace).GetAsync("after", ReadOptions.Eventual, stop) is null)
            {
                await Task.Delay(50, stop);
            }
        });
        Console.WriteLine($"killed for lack of memory: {hub.Kills + region.Kills}");
    }

    private static async Task GetsAsync(ScaleCluster cluster, long keys, CancellationToken stop)
    {
        await using var client = cluster.Connect(Region);
        var (keyspace, random) = (client.Keyspace(Keyspace), new Random(1));
        foreach (var (name, first) in new[] { ("warm-up", 0), ("present", 0), ("absent", keys) })
        {
            async Task GetAsync(long call)
            {
                var i = first + random.NextInt64(keys);
                var got = await keyspace.GetAsync(JsonRows.Key(i), ReadOptions.Eventual, stop);
                if ((got is null ? null : Encoding.UTF8.GetString(got.Value.Span)) != (i < keys ? Rows.Value(i) : null))
                {
                    throw new InvalidOperationException($"Row {i} is wrong.");
                }
            }

            var (p50, p99) = await cluster.LatencyAsync(1_000, GetAsync, Task.Delay(TimeSpan.FromSeconds(10), stop));
            Console.WriteLine($"1,000 gets/s at the region, {name}: p50 {p50:0.00} ms, p99 {p99:0.00} ms");
        }
    }
}
