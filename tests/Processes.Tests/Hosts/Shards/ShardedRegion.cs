using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>The region eu with a shard table: what an operator does with it, and what it must serve.</summary>
/// <param name="bytes">Of its <see cref="Values"/>.</param>
internal sealed class ShardedRegion(HostRun run, long bytes) : IAsyncDisposable
{
    public const string Name = "eu";

    /// <summary>The default of <c>qs region shard set</c>.</summary>
    public const int Copies = 2;

    /// <summary>Of the change log of a node.</summary>
    public const int LogBytes = 16 << 20;

    private const int KeysPerProbe = 8;
    private const int KeysPerRead = 64;

    private readonly Random _random = new(run.Seed);

    public BulkValues Values { get; } = new(run, bytes);

    public IReadOnlyList<Host> Nodes => run.Find(Name);

    /// <summary>The names of the nodes that had every value when the region was last settled. A move clears it.</summary>
    public HashSet<string> FullCopies { get; } = [];

    /// <summary>Gives a node a change log and a cache too small to hide a value that the owners have lost.</summary>
    public static void Configure(Host node, long cacheBytes)
    {
        node.Settings["Quicksilver__Retention__MaxBytes"] = $"{LogBytes}";
        node.Settings["Quicksilver__Retention__MaxHoldBytes"] = $"{BulkValues.MaxLagBytes}";
        node.Settings["Quicksilver__Retention__Period"] = "1s";
        node.Settings["Quicksilver__Cache__MaxBytes"] = $"{cacheBytes}";
    }

    /// <summary>The arguments of <c>qs</c> for a subcommand of <c>region shard</c>.</summary>
    public static string[] Command(params string[] words) => ["region", "shard", words[0], Name, .. words[1..]];

    /// <summary>Writes the values, and waits until the first quarter of them is in no change log of the region.</summary>
    public async Task FillAsync()
    {
        await Values.WriteAsync();
        List<NodeStatus> nodes = [];
        await Poll.UntilAsync(
            async () => (nodes = await StatusAsync()).Count(node => node.Oldest >= Values.QuarterWritten) == Nodes.Count,
            $"the change logs to be truncated up to revision {Values.QuarterWritten}", Limits.GiveUp, () => string.Join(", ", nodes.Select(node => node.Oldest)), run.Stop);
    }

    /// <summary>Runs a command that must succeed, and waits until former owners have dropped their values.</summary>
    public async Task ChangeAsync(params string[] words)
    {
        var start = TimeProvider.System.GetTimestamp();
        (await run.Cluster.QsAsync(run.Cluster.Hubs, Command(words), run.Stop)).Success();
        await SettledAsync();
        run.Journal.Say($"qs {string.Join(' ', Command(words))} took {Journal.Text(TimeProvider.System.GetElapsedTime(start))}");
    }

    /// <summary>Of its nodes that answer.</summary>
    public async Task<List<NodeStatus>> StatusAsync()
    {
        var inspector = new ClusterInspector([.. run.Cluster.Hubs.Select(hub => hub.Gateway)], TimeProvider.System, NullLoggerFactory.Instance)
        {
            Certificate = run.Cluster.Certificate,
        };
        return [.. (await inspector.StatusAsync(run.Stop)).Nodes.Where(node => node.Region.Value == Name)];
    }

    /// <summary>Waits until all nodes have the same table, without a move, and exactly the values that it gives them.</summary>
    public async Task SettledAsync()
    {
        List<NodeStatus> nodes = [];
        await Poll.UntilAsync(
            async () => (nodes = await StatusAsync()).Count == Nodes.Count && nodes.TrueForAll(node =>
                node.Shards is { IsSettled: true, IsMoving: false } shards && shards.Table == nodes[0].Shards!.Table && shards.Complete.Length == shards.Owned.Length),
            "all copies of shards to be complete", Limits.GiveUp, () => string.Join("; ", nodes.Select(node => $"{node.Node}: {node.Shards}")), run.Stop);
        FullCopies.Clear();
        FullCopies.UnionWith(nodes.Where(node => node.Shards!.Owned.Length == node.Shards.ShardCount).Select(node => node.Node.Value));
    }

    /// <summary>
    /// Some of the values that are too old for the change logs of the region must be served, with retries. A stranded node may answer that
    /// one is unavailable, and must still know that a key does not exist.
    /// </summary>
    public Task ProbeAsync(IEnumerable<Host> readers, IReadOnlyList<Host> stranded) => Task.WhenAll(readers.Intersect(Nodes).Select(node =>
    {
        int[] numbers = [.. Enumerable.Range(0, KeysPerProbe).Select(_ => _random.Next(Values.Count / 4))];
        return stranded.Contains(node) ? ProbeStrandedAsync(node, numbers) : ReadAsync(node, numbers, Limits.Write);
    }));

    private async Task ProbeStrandedAsync(Host node, int[] numbers)
    {
        await ReadAsync(node, [Values.Count], Limits.LocalRead);
        var failure = await Values.ReadAsync(node, numbers);
        run.Expect(failure?.Code is null or QuicksilverErrorCode.Unavailable, "A value that no source supplies is unavailable", $"{node}: {failure?.Code}");
    }

    private Task ReadAsync(Host node, int[] numbers, TimeSpan limit)
    {
        QuicksilverException? last = null;
        return Poll.UntilAsync(async () => (last = await Values.ReadAsync(node, numbers)) is null, $"old values at {node}", limit, () => last?.Message, run.Stop);
    }

    /// <summary>Reads each value once; the running nodes take turns. No read may fail.</summary>
    public async Task ReadAllAsync()
    {
        var start = TimeProvider.System.GetTimestamp();
        var nodes = Nodes.Where(node => node.IsUp).ToList();
        await Parallel.ForEachAsync(
            Enumerable.Range(0, Values.Count).Chunk(KeysPerRead).Index(), new ParallelOptions { MaxDegreeOfParallelism = 4, CancellationToken = run.Stop },
            async (read, _) =>
            {
                var node = nodes[read.Index % nodes.Count];
                var failure = await Values.ReadAsync(node, read.Item);
                Assert.True(failure is null, $"{node} does not serve the values from {read.Item[0]} on: {failure?.Message}");
            });
        run.Journal.Say($"{string.Join(", ", nodes)} served all {Values.Count} values in {Journal.Text(TimeProvider.System.GetElapsedTime(start))}");
    }

    public ValueTask DisposeAsync() => Values.DisposeAsync();
}
