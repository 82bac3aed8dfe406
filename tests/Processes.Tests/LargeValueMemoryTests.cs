using System.Globalization;
using System.Security.Cryptography;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: memory for large values does not follow their length and number. Method: the most that the kernel saw in each process of a cluster, and in this one,
/// which is the client, while one is put and read, and while a hundred are at the same time.
/// </summary>
[Collection(Alone.Name)]
public sealed class LargeValueMemoryTests
{
    private const int Bytes = 25 << 20;
    private const int AtOnce = 100;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task One_large_value_takes_three_times_its_length_at_most_and_a_hundred_at_once_not_much_more()
    {
        // The cache of the database takes what it may have, whoever reads.
        await using var cluster = await ProcessCluster.StartAsync(Stop, hubs: 1, regions: ["eu"], under: _ => ["env", $"Quicksilver__Limits__BlockCacheBytes={64 << 20}"]);
        await using var client = cluster.Connect(TimeSpan.FromMinutes(10), "hub-0");
        await using var reader = cluster.Connect(TimeSpan.FromMinutes(10), "eu-0");
        await client.Catalog.CreateAsync("files", cancellation: Stop);
        var value = new byte[Bytes];
        new Random(1).NextBytes(value);
        var hash = SHA256.HashData(value);
        await File.WriteAllBytesAsync(cluster.Sub("file"), value, Stop);

        // As many bytes in ordinary rows fill the buffers of storage and of the network, which are there for whatever is written.
        var ordinary = await MostAsync(cluster, async () =>
        {
            for (var i = 0; i < 2 * AtOnce; i++)
            {
                await client.Keyspace("files").PutAsync($"{i % 10}", value.AsMemory(0, Limits.MaxValueBytes), cancellation: Stop);
            }

            await reader.Keyspace("files").GetAsync("0", ReadOptions.AtLeast(client.Session!.Value.Position), Stop);
        });
        var one = await MostAsync(cluster, () => PutAndReadAsync("one"));
        var hundred = await MostAsync(cluster, () => Task.WhenAll(Enumerable.Range(0, AtOnce).Select(i => PutAndReadAsync($"{i}"))));
        TestContext.Current.TestOutputHelper?.WriteLine(string.Join('\n', ordinary.Keys.Select(process => $"{process,-6} MiB: {ordinary[process] >> 20}, one {one[process] >> 20}, {AtOnce} {hundred[process] >> 20}")));
        Assert.All(one, process => Assert.InRange(process.Value, 0, ordinary[process.Key] + (3 * Bytes)));
        Assert.All(hundred, process => Assert.InRange(process.Value, 0, ordinary[process.Key] + ((long)AtOnce * Bytes / 3)));

        async Task PutAndReadAsync(string key)
        {
            await using (var file = File.OpenRead(cluster.Sub("file")))
            {
                await client.Keyspace("files").PutAsync(key, file, cancellation: Stop);
            }

            var entry = await reader.Keyspace("files").GetAsync(key, new() { Position = client.Session!.Value.Position, WithLargeValues = false }, Stop);
            await using var found = entry!.OpenRead();
            Assert.Equal(hash, await SHA256.HashDataAsync(found, Stop));
        }
    }

    /// <summary>The most resident memory that each process had during an action.</summary>
    private static async Task<Dictionary<string, long>> MostAsync(ProcessCluster cluster, Func<Task> action)
    {
        var processes = cluster.Nodes.Layout.Nodes.ToDictionary(node => node.Node, node => cluster.Nodes[node.Node].Pid);
        processes.Add("client", Environment.ProcessId);
        foreach (var process in processes.Values)
        {
            // Source: proc(5). The kernel notes the most anew.
            await File.WriteAllTextAsync($"/proc/{process}/clear_refs", "5", Stop);
        }

        await action();
        return processes.ToDictionary(process => process.Key, process => MostOf(process.Value));
    }

    private static long MostOf(int process) =>
        1024 * long.Parse(File.ReadLines($"/proc/{process}/status").First(line => line.StartsWith("VmHWM:", StringComparison.Ordinal)).Split(' ', StringSplitOptions.RemoveEmptyEntries)[^2], CultureInfo.InvariantCulture);
}
