using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Local;
using Quicksilver.Model;
using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Copies;

/// <summary>Processes of a hub of one, of a region with one full copy, and of a sharded region with six owners and an edge.</summary>
internal sealed class ShardedNodes(string directory, int basePort, ValueSet values, TimeProvider time, CancellationToken stop) : IAsyncDisposable
{
    public const string Keyspace = "bench", Region = "eu", Hub = "hub-0", Control = "full-0", Edge = "eu-6";
    public const double CacheShare = 0.1;

    private const int ValuesPerCommit = 100;

    /// <summary>The writer waits for the slowest node after so many values: one that fell behind the log of its relay would install a snapshot.</summary>
    private const int ValuesPerStep = 50_000;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    private readonly LocalCluster _cluster = LocalCluster.Create(
        new() { Hubs = 1, Regions = ["full", Region], ReplicasPerRegion = 7, Data = directory, BasePort = basePort }, time);

    private readonly Dictionary<string, QuicksilverClient> _clients = [];
    private readonly HttpClient _http = new();

    public static IReadOnlyList<string> Owners { get; } = ["eu-0", "eu-1", "eu-2", "eu-3", "eu-4", "eu-5"];

    private static IEnumerable<string> Replicas => [Control, .. Owners, Edge];

    public ValueSet Values => values;

    public KeyspaceId KeyspaceId { get; private set; }

    public string DataOf(string node) => _cluster.DataOf(node);

    public async Task StartAsync()
    {
        _cluster.Start(Hub);
        await _cluster.ReadyAsync([Hub], Limit, stop);
        foreach (var node in Replicas)
        {
            // An idle node writes its memtables to files after two of these periods.
            _cluster.Start(node, ["env", "Quicksilver__Retention__Period=2s", $"Quicksilver__Cache__MaxBytes={values.BytesOf(CacheShare)}"]);
        }

        await _cluster.ReadyAsync(Replicas, Limit, stop);
        await ClientOf(Hub).Catalog.CreateAsync(Keyspace, cancellation: stop);
        KeyspaceId = (await ClientOf(Hub).Catalog.FindAsync(Keyspace, cancellation: stop))!.Id;
        await UntilAsync("all nodes to be known", static _ => true);
        await using var qs = ChildProcess.StartFile(
            HostPrograms.Qs, ["region", "shard", "set", Region, "--owners", string.Join(',', Owners), "--copies", "2"],
            new Dictionary<string, string> { ["QUICKSILVER_GATEWAY"] = _cluster[Hub].Gateway, ["QUICKSILVER_CERTIFICATE"] = "" });
        new QsResult("region shard set", await qs.WaitAsync(stop), qs.Output, qs.Errors).Success();
        await UntilAsync("the shard table", node => node.Region.Value != Region || node.Shards is { ShardCount: > 0, IsMoving: false, IsSettled: true });
    }

    /// <summary>Writes all values, and waits until the nodes have them in table files and are idle.</summary>
    public async Task LoadAsync()
    {
        var keyspace = At(Hub);
        for (var done = 0; done < values.Count; done += ValuesPerStep)
        {
            var replicated = ReplicatedAsync();
            await Parallel.ForEachAsync(
                Enumerable.Range(done, Math.Min(ValuesPerStep, values.Count - done)).Chunk(ValuesPerCommit),
                new ParallelOptions { MaxDegreeOfParallelism = 8, CancellationToken = stop },
                async (numbers, token) => await keyspace.CommitAsync(
                    [], Array.ConvertAll(numbers, number => Mutation.Put(ValueSet.KeyOf(number), ValueSet.ValueOf(number))), cancellation: token));
            await replicated;
        }

        await ReplicatedAsync();
        var sizes = new Dictionary<NodeId, (DiskUsage? Disk, long Since)>();
        await UntilAsync("the disks to be idle", node =>
        {
            if (!sizes.TryGetValue(node.Node, out var last) || last.Disk?.DataBytes != node.Disk?.DataBytes || last.Disk?.ChangeLogBytes != node.Disk?.ChangeLogBytes)
            {
                sizes[node.Node] = last = (node.Disk, time.GetTimestamp());
            }

            return time.GetElapsedTime(last.Since) > TimeSpan.FromSeconds(6);
        });
    }

    private async Task ReplicatedAsync()
    {
        var revision = ClientOf(Hub).Session!.Value.Position.Revision.Value;
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(250), time);
        foreach (var node in Replicas)
        {
            await Eventually.TrueAsync(
                async () => await MetricAsync(node, "quicksilver_revision") >= revision || !await timer.WaitForNextTickAsync(stop),
                $"{node} to have revision {revision}", stop, Limit, () => _cluster.LogEnd(node));
        }
    }

    /// <param name="holds">Is called for every replica each second.</param>
    private async Task UntilAsync(string what, Func<NodeStatus, bool> holds)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1), time);
        await Eventually.TrueAsync(
            async () => await timer.WaitForNextTickAsync(stop)
                && (await StatusAsync()).Values.Count(node => node.Role == NodeRole.Replica && holds(node)) == Replicas.Count(),
            what, stop, Limit);
    }

    public async Task<Dictionary<string, NodeStatus>> StatusAsync() =>
        (await new ClusterInspector([_cluster[Hub].Gateway], time, NullLoggerFactory.Instance).StatusAsync(stop)).Nodes.ToDictionary(node => node.Node.Value);

    /// <summary>The sum of the series whose lines start so; throws if there is none.</summary>
    public async Task<double> MetricAsync(string node, string start) =>
        (await _http.GetStringAsync(new Uri($"http://{_cluster[node].Http}/metrics"), stop)).Split('\n')
        .Where(line => line.StartsWith(start + "{", StringComparison.Ordinal))
        .Select(line => double.Parse(line.Split('}')[1].Trim().Split(' ')[0], CultureInfo.InvariantCulture)).ToList() is { Count: > 0 } series
            ? series.Sum()
            : throw new InvalidOperationException($"{node} has no metric {start}.");

    /// <summary>Of the files in the cache of the edge; 0 if a generation was deleted while they were listed.</summary>
    public long CacheFileBytes()
    {
        try
        {
            return new DirectoryInfo(Path.Combine(DataOf(Edge), "cache")).EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Length);
        }
        catch (IOException)
        {
            return 0;
        }
    }

    /// <summary>The keyspace, through one client of this node. For one thread.</summary>
    public IKeyspace At(string node) => ClientOf(node).Keyspace(Keyspace);

    private QuicksilverClient ClientOf(string node)
    {
        if (!_clients.TryGetValue(node, out var client))
        {
            var options = new QuicksilverClientOptions { Deadline = TimeSpan.FromSeconds(60), Gateways = { _cluster[node].Gateway } };
            _clients[node] = client = new(options, time, NullLoggerFactory.Instance);
        }

        return client;
    }

    /// <summary>SIGSTOP: calls to it get no answer and no error.</summary>
    public void Pause(string node) => _cluster.Pause(node);

    public async Task KillAllAsync()
    {
        await Task.WhenAll(_clients.Values.Select(client => client.DisposeAsync().AsTask()));
        _clients.Clear();
        foreach (var node in _cluster.Layout.Nodes.Where(node => _cluster.IsRunning(node.Node)))
        {
            await _cluster.KillAsync(node.Node, CancellationToken.None);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await KillAllAsync();
        _http.Dispose();
    }
}
