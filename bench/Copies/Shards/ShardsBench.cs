using System.CommandLine;

namespace Quicksilver.Copies;

/// <summary>The command behind <c>bench/shards.sh</c>.</summary>
internal static class ShardsBench
{
    private static readonly string[] Parts = ["disk", "absent", "miss", "rates", "dead", "hits"];

    public static Command Command()
    {
        var values = new Option<int>("--values") { Description = "Random values of 1 KiB, at least 10,000.", DefaultValueFactory = _ => 1_000_000 };
        var only = new Option<string[]>("--only") { Description = "Measures only these parts.", AllowMultipleArgumentsPerToken = true };
        var round = new Option<double>("--round") { Description = "Seconds of one round of gets; warm-ups and other times follow from it.", DefaultValueFactory = _ => 1 };
        var basePort = new Option<int>("--base-port") { Description = "First of 60 ports.", DefaultValueFactory = _ => 21_000 };
        var data = new Option<string>("--data") { Description = "Directory for the data; one below it is made and deleted.", DefaultValueFactory = _ => Path.GetTempPath() };
        only.AcceptOnlyFromAmong(Parts);
        values.Validators.Add(given =>
        {
            if (given.GetValueOrDefault<int>() < 10_000)
            {
                given.AddError("--values must be at least 10,000.");
            }
        });
        var command = new Command("shards", "Measures the disk, the hit rate and the reads of a sharded region, compared with a full copy.") { values, only, round, basePort, data };
        command.SetAction(async (parsed, stop) =>
        {
            var directory = Directory.CreateDirectory(Path.Combine(parsed.GetRequiredValue(data), $"quicksilver-shards-{Environment.ProcessId}"));
            try
            {
                await using var nodes = new ShardedNodes(directory.FullName, parsed.GetValue(basePort), new(parsed.GetValue(values)), TimeProvider.System, stop);
                await RunAsync(nodes, parsed.GetValue(only) is { Length: > 0 } parts ? parts : Parts, TimeSpan.FromSeconds(parsed.GetValue(round)), TimeProvider.System, stop);
            }
            finally
            {
                directory.Delete(recursive: true);
            }
        });
        return command;
    }

    private static async Task RunAsync(ShardedNodes nodes, string[] parts, TimeSpan round, TimeProvider time, CancellationToken stop)
    {
        var start = time.GetTimestamp();
        Console.WriteLine($"{nodes.Values.Count:N0} random values of 1 KiB, with consecutive keys of 24 bytes.");
        Console.WriteLine("A hub, a region with a full copy, and a region of 6 owners with 2 copies and an edge with a cache of 10 %.");
        await nodes.StartAsync();
        await nodes.LoadAsync();
        Console.WriteLine($"started and loaded after {time.GetElapsedTime(start).TotalSeconds:0} s");

        // In this order: the last two end the nodes.
        var reads = new ShardReads(nodes, round, time, stop);
        foreach (var part in Parts.Intersect(parts))
        {
            Console.WriteLine($"\n{part} (at {time.GetElapsedTime(start).TotalSeconds:0} s)");
            await (part switch
            {
                "disk" => DiskAsync(nodes, reads),
                "absent" => reads.AbsentAsync(),
                "miss" => reads.MissAsync(),
                "rates" => reads.RatesAsync(),
                "dead" => reads.DeadUpstreamAsync(),
                _ => HitRates.MeasureAsync(nodes, stop),
            });
        }

        Console.WriteLine($"\ndone after {time.GetElapsedTime(start).TotalSeconds:0} s");
    }

    private static async Task DiskAsync(ShardedNodes nodes, ShardReads reads)
    {
        // A full cache drops an eighth at a time, so its largest size counts.
        var cache = 0L;
        for (var read = 0; read < nodes.Values.Count * 0.15; read += nodes.Values.Count / 500)
        {
            await reads.ReadColdAsync(nodes.Values.Count / 500);
            cache = Math.Max(cache, nodes.CacheFileBytes());
        }

        var status = await nodes.StatusAsync();
        var (full, edge) = (status[ShardedNodes.Control].Disk!, status[ShardedNodes.Edge].Disk!);
        var owner = ShardedNodes.Owners.Select(name => status[name].Disk!).MaxBy(disk => disk.DataBytes)!;
        Console.WriteLine("  MiB               data   cache  share of a full copy   apart: change log  write-ahead log");
        foreach (var (name, disk, cached) in new[] { ("full copy", full, 0), ("largest owner", owner, 0), ("edge", edge, cache) })
        {
            Console.WriteLine(
                $"  {name,-14}{Mebibytes(disk.DataBytes),8:0.0}{Mebibytes(cached),8:0.0}{100.0 * (disk.DataBytes + cached) / full.DataBytes,8:0.0} %"
                + $"{Mebibytes(disk.ChangeLogBytes),32:0.0}{Mebibytes(disk.WriteAheadLogBytes),17:0.0}");
        }

        Console.WriteLine($"  the cache at its largest, with Cache:MaxBytes of {Mebibytes(nodes.Values.BytesOf(ShardedNodes.CacheShare)):0.0} MiB; the logs with their default limits");
        Console.WriteLine($"  bytes of a stub: {edge.DataBytes / (double)nodes.Values.Count:0.0}; of a full row: {full.DataBytes / (double)nodes.Values.Count:0.0}");

        static double Mebibytes(long bytes) => bytes / (double)(1 << 20);
    }
}
