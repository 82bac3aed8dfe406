using System.Collections.Concurrent;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// Goal: a sharded region holds more than the disk of a node, serves all of it without the hub and one node, and changes its owners unnoticed.
/// Method: a hub of one, and six owners with two copies, each on a tmpfs of 1 GiB, with 1.5 GiB of random values. Needs 6 GiB of memory for those.
/// </summary>
[Collection(Alone.Name)]
public sealed class ShardScenarios : HostTest
{
    /// <summary>An owner has half of this in values. Much less would not do: the two logs take up to 300 MiB while values arrive, whatever the size of the disk.</summary>
    private const long DiskBytes = 1L << 30;
    private const long CacheBytes = 16 << 20;

    private static readonly string[] Names = ["hub-0", "eu-0", "eu-1", "eu-2", "eu-3", "eu-4", "eu-5"];

    [Fact(Explicit = true)]
    public Task Region_serves_more_than_one_disk_holds_while_nodes_fail_join_and_leave() => RunAsync(
        async run =>
        {
            await using var disks = new DiskWatch(run);
            var region = await run.ShardAsync(DiskBytes * 3 / 2);
            await disks.ReportAsync(region);
            await JoinAndLeaveAsync(run, region);
            await disks.ReportAsync(region);

            // eu-0 is the relay, if there is one. The node that has left is not needed either.
            await run.InjectAsync(new Cut("eu", "hub"), new Kill("eu-0 eu-1"));
            await region.ReadAllAsync();
            await run.HealAsync();

            // The limit for getting in sync is made for six processes, and has no room for two to start beside six others.
            await run.Cluster.ReadyAsync(run.Find("eu-0 eu-1"), Stop);
            await run.SettleAsync();
        },
        Names,
        async cluster =>
        {
            foreach (var node in cluster.Nodes)
            {
                await PrepareAsync(cluster, node);
            }
        });

    private static async Task PrepareAsync(HostCluster cluster, Host node)
    {
        // So many bytes are worth optimized code, unlike the work of the other tests.
        node.Settings.Remove("DOTNET_TC_CallCounting");
        if (!node.IsHub)
        {
            ShardedRegion.Configure(node, CacheBytes);
            await cluster.LimitDiskAsync(node, DiskBytes, Stop);
        }
    }

    private static async Task JoinAndLeaveAsync(HostRun run, ShardedRegion region)
    {
        var calls = run.Log.Calls.Count;
        var done = new TaskCompletionSource();
        var readers = region.Nodes.Select(node => ReadUntilAsync(run, region.Values, node, done.Task)).ToList();
        try
        {
            var joining = await run.Cluster.AddReplicaAsync("eu-6", Stop);
            await PrepareAsync(run.Cluster, joining);
            joining.Service.Start();
            await run.Cluster.ReadyAsync([joining], Stop);
            await Convergence.WaitAsync(run, run.Cluster.Nodes);
            readers.Add(ReadUntilAsync(run, region.Values, joining, done.Task));
            await region.ChangeAsync("join", joining.Name);
            await region.ChangeAsync("leave", "eu-1");
        }
        finally
        {
            done.SetResult();
            await Task.WhenAll(readers);
        }

        var results = await Task.WhenAll(readers);
        var load = run.Log.Calls.Skip(calls).ToList();
        List<string> failures = [.. results.SelectMany(reads => reads).OfType<string>(), .. load.Where(call => !call.Reply.IsDone).Select(call => $"{call.Kind} at {call.Where}: {call.Reply.Error}")];
        run.Journal.Say($"meanwhile {results.Sum(reads => reads.Count)} reads of old values, {load.Count(call => call.Kind != CallKind.Write)} of new ones, and {load.Count(call => call.IsAcknowledgedWrite)} writes");
        run.Expect(failures.Count == 0, "No call fails while nodes join and leave", $"{failures.Count}, such as: {failures.FirstOrDefault()}");

        var owned = (await region.StatusAsync()).ToDictionary(node => node.Node.Value, node => node.Shards!.Owned.Length);
        run.Expect(owned.All(node => node.Key == "eu-1" ? node.Value == 0 : node.Value is 10 or 11), "Six owners share 64 copies", string.Join(", ", owned));
    }

    /// <returns>For each read its error, or null.</returns>
    private static async Task<List<string?>> ReadUntilAsync(HostRun run, BulkValues values, Host node, Task done)
    {
        var (random, reads) = (new Random(unchecked(run.Seed + node.Place)), new List<string?>());
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (await timer.WaitForNextTickAsync(Stop) && !done.IsCompleted)
        {
            reads.Add(await values.ReadAsync(node, [random.Next(values.Count), random.Next(values.Count)]) is { } failure ? $"{node}: {failure.Message}" : null);
        }

        return reads;
    }

    /// <summary>Asks the kernel ten times a second what the disks have left.</summary>
    private sealed class DiskWatch : IAsyncDisposable
    {
        private readonly HostRun _run;
        private readonly ConcurrentDictionary<Host, long> _mostUsed = new();
        private readonly ITimer _timer;

        public DiskWatch(HostRun run)
        {
            _run = run;
            _timer = TimeProvider.System.CreateTimer(_ => Measure(), null, TimeSpan.Zero, TimeSpan.FromMilliseconds(100));
        }

        private void Measure()
        {
            foreach (var node in _run.Cluster.Replicas.Where(node => node.IsUp))
            {
                var used = DiskBytes - new DriveInfo(node.Data).AvailableFreeSpace;
                _mostUsed.AddOrUpdate(node, used, (_, most) => Math.Max(most, used));
            }
        }

        public async Task ReportAsync(ShardedRegion region)
        {
            foreach (var status in await region.StatusAsync())
            {
                var node = _run.Cluster[status.Node.Value];
                Assert.Equal(DiskBytes, new DriveInfo(node.Data).TotalSize);
                _run.Journal.Say(
                    $"{node} has {status.Disk?.DataBytes >> 20} MiB of data, {status.Disk?.ChangeLogBytes >> 20} of change log and {status.Disk?.WriteAheadLogBytes >> 20} "
                    + $"of write-ahead log; at most {_mostUsed.GetValueOrDefault(node) >> 20} MiB were in use");
            }
        }

        /// <summary>With less than 64 MiB of such a disk free, a node stops replicating.</summary>
        public async ValueTask DisposeAsync()
        {
            await _timer.DisposeAsync();
            foreach (var (node, used) in _mostUsed)
            {
                _run.Expect(used < DiskBytes - (64L << 20), "No disk fills", $"{node} with {used >> 20} MiB");
            }
        }
    }
}
