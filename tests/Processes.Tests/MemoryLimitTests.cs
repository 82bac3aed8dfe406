using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: a node in a container of any size keeps within its memory, whatever it is asked. Method: a hub of one and a region, each in a control group with
/// a limit; readers, writers, scans and watches with values of 100 bytes to 1 MiB, and twice as much data as memory. Meanwhile both are killed, and the
/// region gets a snapshot.
/// </summary>
[Collection(Alone.Name)]
public sealed class MemoryLimitTests
{
    private const string Keyspace = "large";
    private const int Callers = 8;
    private const int MeanValueBytes = 113 << 10;

    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(200);

    /// <summary>Of a call: a node is away for as long as it needs to start, on a machine that is busy.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(120);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Nodes_at_their_limit_of_memory_serve_ten_minutes_of_load_and_are_not_killed()
    {
        if (MemoryGroup.Missing is { } missing)
        {
            Assert.Skip($"Needs {missing}.");
        }

        var time = TimeSpan.FromMinutes(Soak.Rounds(10));
        var limit = long.Parse(Environment.GetEnvironmentVariable("QS_MEMORY_MIB") ?? "1024", CultureInfo.InvariantCulture) << 20;
        var groups = new ConcurrentDictionary<string, MemoryGroup>();
        try
        {
            await using var cluster = await ProcessCluster.StartAsync(
                Stop, hubs: 1, regions: ["eu"],
                under: node => [.. groups.GetOrAdd(node, name => MemoryGroup.Create(name, limit)).Under, "env", "Quicksilver__Retention__MaxBytes=1073741824"]);
            var peaks = await LoadAsync(cluster, groups, time, keys: (int)(2 * limit / MeanValueBytes));
            Assert.All(groups, group => Assert.Equal(0, group.Value.Kills));
            foreach (var node in groups.Keys)
            {
                await using var client = cluster.Connect(Patience, node);
                var put = await client.Keyspace(Keyspace).PutAsync("after", node, cancellation: Stop);
                Assert.Equal(put.Revision, (await client.Keyspace(Keyspace).GetAsync("after", cancellation: Stop))?.Revision);
            }

            await cluster.EqualAsync(Stop);
            TestContext.Current.TestOutputHelper?.WriteLine($"Most memory of {limit >> 20} MiB: {string.Join(", ", peaks.Select(peak => $"{peak.Key} {peak.Value >> 20} MiB"))}");
        }
        finally
        {
            foreach (var group in groups.Values)
            {
                group.Dispose();
            }
        }
    }

    /// <summary>Returns the most memory that each node had.</summary>
    private static async Task<Dictionary<string, long>> LoadAsync(ProcessCluster cluster, ConcurrentDictionary<string, MemoryGroup> groups, TimeSpan length, int keys)
    {
        // Several connections to each node.
        var clients = Enumerable.Range(0, Callers).Select(i => cluster.Connect(Patience, i % 2 == 0 ? "hub-0" : "eu-0")).ToList();
        await clients[0].Catalog.CreateAsync(Keyspace, cancellation: Stop);
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        var (counts, failed) = (new long[4], 0L);
        var largest = Enumerable.Range(0, keys).OrderByDescending(BytesOf).Take(200).ToArray();
        var callers = clients.SelectMany((client, i) => new[]
        {
            RunAsync(0, random => PutAsync(client, random)),
            i % 2 == 0 ? RunAsync(1, random => GetAsync(client, random)) : RunAsync(2, random => ScanAsync(client, random)),
            WatchAsync(client),
        }).ToList();

        var peaks = groups.Keys.ToDictionary(node => node, _ => 0L);
        var begun = TimeProvider.System.GetTimestamp();
        var faults = new Queue<(TimeSpan At, Func<Task> Make)>([
            (0.3 * length, () => AgainAsync("hub-0", isEmpty: false)), (0.5 * length, () => AgainAsync("eu-0", isEmpty: true)), (0.8 * length, () => AgainAsync("eu-0", isEmpty: false)),
        ]);
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(5) };
        using var timer = new PeriodicTimer(Look);
        for (var told = TimeSpan.Zero; TimeProvider.System.GetElapsedTime(begun) is var now && now < length;)
        {
            await timer.WaitForNextTickAsync(Stop);
            await (callers.Find(caller => caller.IsCompleted) ?? Task.CompletedTask);
            foreach (var (node, group) in groups)
            {
                peaks[node] = Math.Max(peaks[node], group.UsedBytes);
                Assert.True(group.Kills == 0 && cluster.Nodes.IsRunning(node), $"{node} ended, {group.Kills} killed for lack of memory. Its log ends with:\n{cluster.Nodes.LogEnd(node)}");
            }

            if (faults.TryPeek(out var next) && now > next.At)
            {
                await faults.Dequeue().Make();
            }

            if (now > told)
            {
                told = now + (length / 20);
                TestContext.Current.TestOutputHelper?.WriteLine($"{now.TotalSeconds:0} s: {counts[0]} transactions, {counts[1]} reads, {counts[2]} scans, {counts[3]} changes watched, {failed} calls failed");
                foreach (var (node, group) in groups)
                {
                    TestContext.Current.TestOutputHelper?.WriteLine($"    {node} {group.UsedBytes >> 20} MiB: {await PartsAsync(http, cluster.Nodes[node].Http)}");
                }
            }
        }

        await enough.CancelAsync();
        await Task.WhenAll(callers);
        foreach (var client in clients)
        {
            await client.DisposeAsync();
        }

        return peaks;

        async Task AgainAsync(string node, bool isEmpty)
        {
            await cluster.Nodes.KillAsync(node, Stop);
            if (isEmpty)
            {
                Directory.Delete(cluster.Nodes.DataOf(node), recursive: true);
            }

            cluster.Start(node);
        }

        Task RunAsync(int kind, Func<Random, Task> call) => Task.Run(async () =>
        {
            for (var random = new Random(); !enough.IsCancellationRequested;)
            {
                try
                {
                    await call(random);
                    Interlocked.Increment(ref counts[kind]);
                }
                catch (QuicksilverException)
                {
                    // There is more to do than this machine can. Whether the nodes live is what is asked here.
                    Interlocked.Increment(ref failed);
                }
            }
        });

        async Task PutAsync(QuicksilverClient client, Random random)
        {
            // Up to the largest transaction, of rows that are each as large as ever.
            var mutations = new Dictionary<int, Mutation>();
            for (long bytes = 0, most = random.Next(Limits.MaxTransactionBytes - (4 * Limits.MaxValueBytes / 3)); bytes <= most;)
            {
                var key = random.Next(keys);
                var value = new byte[BytesOf(key)];
                random.NextBytes(value);
                mutations[key] = Mutation.Put(KeyOf(key), value);
                bytes += value.Length;
            }

            await client.Keyspace(Keyspace).CommitAsync([], mutations.Values, cancellation: Stop);
        }

        async Task GetAsync(QuicksilverClient client, Random random)
        {
            // In every second call rows that have more together than an answer may.
            var read = random.Next(2) == 0 ? random.GetItems(largest, 50) : [.. Enumerable.Range(0, 50).Select(_ => random.Next(keys))];
            await client.Keyspace(Keyspace).GetManyAsync([.. read.Distinct().Select(KeyOf)], cancellation: Stop);
        }

        async Task ScanAsync(QuicksilverClient client, Random random) =>
            await client.Keyspace(Keyspace).ScanAsync(new() { Prefix = Encoding.ASCII.GetBytes($"{random.Next(100):d2}/") }, Stop).CountAsync(Stop);

        Task WatchAsync(QuicksilverClient client) => Task.Run(async () =>
        {
            try
            {
                // One may end where the region has got a snapshot, without the changes before it.
                while (true)
                {
                    await foreach (var change in client.Keyspace(Keyspace).WatchAsync(cancellation: enough.Token))
                    {
                        Interlocked.Increment(ref counts[3]);
                    }
                }
            }
            catch (OperationCanceledException) when (enough.IsCancellationRequested)
            {
                // The test is over.
            }
        });

        // As many rows have from 100 to 1,000 bytes as from 100,000 to 1,000,000.
        static int BytesOf(int key) => (int)(100 * Math.Pow(Limits.MaxValueBytes / 100.0, key * 0.618034 % 1));

        static Key KeyOf(int number) => $"{number % 100:d2}/{number:d8}";
    }

    /// <summary>What the memory of a node is for, as its metrics have it; nothing while it starts.</summary>
    private static async Task<string> PartsAsync(HttpClient http, string address)
    {
        try
        {
            var lines = (await http.GetStringAsync(new Uri($"http://{address}/metrics"), Stop)).Split('\n');
            return string.Join(", ", lines
                .Where(line => line.StartsWith("quicksilver_storage_memory_bytes{", StringComparison.Ordinal) || line.StartsWith("dotnet_gc_last_collection_memory_committed", StringComparison.Ordinal))
                .Select(line => line.Split(' ') is var parts ? $"{(parts[0].Contains("kind=", StringComparison.Ordinal) ? parts[0].Split("kind=\"")[1].Split('"')[0] : "heap")} {(long)double.Parse(parts[1], CultureInfo.InvariantCulture) >> 20}" : ""));
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException && !Stop.IsCancellationRequested)
        {
            return "";
        }
    }
}
