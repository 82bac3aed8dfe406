using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>For tests on the <see cref="ShardedCluster"/>, one after the other.</summary>
[CollectionDefinition(Name)]
public sealed class Sharded : ICollectionFixture<ShardedCluster>
{
    public const string Name = "sharded";
}

/// <summary>
/// A cluster with certificates whose region eu has three owners with two copies of each shard, and an edge. The keyspaces <c>s-*</c> are sharded; owner
/// eu-2 replicates only these and the table. Each test begins with <see cref="HealAsync"/> and has keyspaces of its own.
/// </summary>
public sealed class ShardedCluster : IAsyncLifetime
{
    public const string Edge = "eu-3";

    /// <summary>Of the edge. Only a test that wants eviction reads as much.</summary>
    public const int CacheBytes = 256 << 10;

    /// <summary>Was written before the region had a table. The Consul port of the edge serves it.</summary>
    public const string BeforeTable = "s-before";

    /// <summary>Those of <see cref="CreateAgedAsync"/>, in their order.</summary>
    public static readonly string[] Keys = [.. Enumerable.Range(0, 60).Select(i => $"k{i:00}")];

    public static readonly string[] Owners = ["eu", "eu-1", "eu-2"];

    public static readonly string[] Region = [.. Owners, Edge];

    private static readonly string[] Replicas = [.. Region, "us"];

    private readonly TempDirectory _directory = new();
    private readonly Dictionary<string, NodeSettings> _first = [];
    private CertificateAuthority _authority = null!;

    public LiveCluster Cluster { get; private set; } = null!;

    /// <summary>A client at the hub.</summary>
    public QuicksilverClient Hub { get; private set; } = null!;

    /// <summary>A client at the edge.</summary>
    public QuicksilverClient AtEdge { get; private set; } = null!;

    public string Certificate => PathOf("ca/app.pem");

    internal ShardLayout Layout { get; private set; } = ShardLayout.Unsharded;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private IEnumerable<string> Running => Replicas.Where(Cluster.IsRunning);

    public string PathOf(string file) => _directory.Sub(file);

    public async ValueTask InitializeAsync()
    {
        _authority = CertificateAuthority.Create(PathOf("ca"), "prod", TimeProvider.System);
        _authority.IssueApplication("app", CertificateAuthority.DefaultLife).Dispose();
        string? relay = null;
        var (never, soon) = (TimeSpan.FromHours(1), TimeSpan.FromSeconds(1));
        Cluster = await LiveCluster.StartAsync(Stop, proxied: true, change: settings =>
        {
            // A node leaves a source that works only if a test pins another one, or if a read has shown that a neighbour is ahead.
            settings = Secure(settings) with { Sources = new() { StaleAfter = never, ReturnAfter = never, FirstReturnAfter = never, AvoidFor = soon, LookPeriod = soon } };
            relay = settings.NodeId.Value == "eu" ? settings.GatewayText : relay;
            return settings.Region.Value == "us" ? settings with { Upstreams = [.. settings.Upstreams, relay!] } : settings;
        });
        foreach (var node in Region[1..])
        {
            Cluster.Add(node, like: "eu");
            Cluster.Change(node, Secure);
        }

        Cluster.Change("eu-2", settings => settings with { Keyspaces = Patterns("s-*", "quicksilver.*") });
        Cluster.Change(Edge, settings => LiveCluster.WithConsul(settings, BeforeTable) with { CacheMaxBytes = CacheBytes });
        await Task.WhenAll(Region[1..].Select(node => Cluster.StartAsync(node, Stop)));
        Array.ForEach(Replicas, node => _first[node] = Cluster[node].Settings with { Transport = null });
        (Hub, AtEdge) = (Connect("hub"), Connect(Edge));
        await Hub.Catalog.CreateAsync(ShardTable.Keyspace.Value, cancellation: Stop);
        await CreateAgedAsync(BeforeTable);
        await MoveAsync(LayoutOf(Owners));
    }

    private NodeSettings Secure(NodeSettings settings) => settings with { Certificate = CertificateFiles.Of(IssueNode(settings.NodeId.Value, settings.Region.Value)) };

    /// <returns>The file of the certificate.</returns>
    public string IssueNode(string node, string region)
    {
        _authority.IssueNode(node, region, ["127.0.0.1"], CertificateAuthority.DefaultLife).Dispose();
        return PathOf($"ca/{node}.pem");
    }

    /// <summary>Each of six shards has two of the nodes, which follow each other.</summary>
    internal static ShardLayout LayoutOf(IReadOnlyList<string> nodes) => new(
        Patterns("s-*"), [.. Enumerable.Range(0, 6).Select(shard => new[] { NodeId.Parse(nodes[shard % nodes.Count]), NodeId.Parse(nodes[(shard + 1) % nodes.Count]) })]);

    internal static Subscription Patterns(params string[] patterns) =>
        Subscription.TryCreate(patterns, out var subscription, out var problem) ? subscription : throw new ArgumentException(problem);

    /// <summary>Takes the three steps of a move.</summary>
    internal async Task MoveAsync(ShardLayout next)
    {
        foreach (var table in new ShardTable[] { new(Layout, next), new(next) })
        {
            await Hub.Keyspace(ShardTable.Keyspace.Value).PutAsync("eu", table.ToBytes(), cancellation: Stop);
            Layout = table.Current;
            await SettleAsync();
        }
    }

    /// <summary>Waits until the rows of each running node of the region agree with the table of the hub.</summary>
    public async Task SettleAsync()
    {
        var table = (await Hub.Keyspace(ShardTable.Keyspace.Value).GetAsync("eu", cancellation: Stop))!.Revision;
        foreach (var node in Region.Where(Cluster.IsRunning))
        {
            await Cluster.LevelAsync(node, Stop);
            await Eventually.TrueAsync(
                () => Cluster[node].Status.Shards is { IsSettled: true } shards && shards.Table == table, $"{node} settled", Stop, found: () => Cluster[node].Status.Shards);
        }
    }

    /// <summary>A value that is too long to be kept by every node.</summary>
    public static string ValueOf(string key, string version = "first") => $"{version} value of {key}".PadRight(200, '.');

    /// <summary>Creates a keyspace with <see cref="Keys"/>, whose values are in no change log.</summary>
    public async Task CreateAgedAsync(string keyspace)
    {
        await Hub.Catalog.CreateAsync(keyspace, cancellation: Stop);
        await WriteAsync(keyspace, Keys, "first");
        await AgeAsync();
    }

    public async Task<Revision> WriteAsync(string keyspace, IEnumerable<string> keys, string version) =>
        (await Hub.Keyspace(keyspace).CommitAsync([], [.. keys.Select(key => Mutation.Put(key, Encoding.UTF8.GetBytes(ValueOf(key, version))))], cancellation: Stop)).Revision;

    /// <summary>Empties the change logs of the running nodes: a value that is in the own log needs no owner.</summary>
    public async Task AgeAsync(bool withHub = true)
    {
        var oldest = Cluster["hub"].Status.Position.Revision.Next;
        await LevelAsync();
        foreach (var node in withHub ? Running.Append("hub") : Running)
        {
            Cluster[node].Store.CutLog(oldest, Stop);
        }
    }

    public Task LevelAsync() => Task.WhenAll(Running.Select(node => Cluster.LevelAsync(node, Stop)));

    /// <summary>Those of <see cref="Keys"/> whose shards have all these owners.</summary>
    public async Task<string[]> KeysOfAsync(string keyspace, params string[] owners)
    {
        var id = (await Hub.Catalog.FindAsync(keyspace, cancellation: Stop))!.Id;
        var keys = Array.FindAll(Keys, key => owners.All(owner => Layout.Owners[Layout.ShardOf(SlotId.Of(id, Encoding.UTF8.GetBytes(key)))].Contains(NodeId.Parse(owner))));
        Assert.True(keys.Length >= 8, $"{keys.Length} keys");
        return keys;
    }

    /// <summary>Those of <see cref="Keys"/> whose rows on a node have their values.</summary>
    public string[] KeptKeysOf(string node, string keyspace)
    {
        using var view = Cluster[node].Store.AcquireView();
        var id = view.FindKeyspace(KeyspaceName.Parse(keyspace))!.Id;
        return Array.FindAll(Keys, key =>
        {
            using var row = view.GetOnce(id, Encoding.UTF8.GetBytes(key));
            return row.Found && !row.Row.IsStub;
        });
    }

    internal NodeContext ContextOf(string node) => Cluster[node].Services.GetRequiredService<NodeContext>();

    internal ValueCounts CountsOf(string node) => ContextOf(node).Values!.Counts;

    /// <summary>A client of its own session, with a certificate.</summary>
    /// <param name="nodes">In the order of preference.</param>
    public QuicksilverClient Connect(params string[] nodes) => Connect(Eventually.Deadline, nodes);

    public QuicksilverClient Connect(TimeSpan deadline, params string[] nodes)
    {
        var options = new QuicksilverClientOptions { Deadline = deadline, Certificate = Certificate, ReturnAfter = TimeSpan.FromSeconds(1) };
        Array.ForEach(nodes, node => options.Gateways.Add(Cluster.Gateway(node)));
        return new(options, TimeProvider.System, NullLoggerFactory.Instance);
    }

    public Task<QsRun> QsAsync(string node, params string[] args) => Cluster.QsAsync(node, [.. args, "--certificate", Certificate]);

    /// <summary>Runs <c>qs verify</c> at the edge until it has compared all nodes; they must be equal.</summary>
    public async Task<string> VerifyAsync()
    {
        QsRun? run = null;
        bool IsEqual() => run!.ExitCode == 0 && run.Output.Contains($"equal: {Replicas.Length + 1} nodes", StringComparison.Ordinal);
        await Eventually.TrueAsync(
            async () => (run = await QsAsync(Edge, "verify")).Output.Contains(" different ", StringComparison.Ordinal) || IsEqual(), "nodes that can be compared", Stop,
            found: () => run!.Output + run.Errors);
        Assert.True(IsEqual(), run!.Output + run.Errors);
        return run.Output;
    }

    /// <summary>Waits until a node has a link to each running owner: until then it asks the upstream.</summary>
    public Task LinkAsync(string node = Edge)
    {
        var links = Cluster[node].Services.GetRequiredService<IPeerLinks>();
        return Eventually.TrueAsync(
            () => Owners.Where(owner => owner != node && Cluster.IsRunning(owner)).All(owner => links.Current(NodeId.Parse(owner)) is not null), $"links of {node} to the owners", Stop);
    }

    /// <summary>Returns when a node pulls from a gateway, which it does until the next <see cref="HealAsync"/>.</summary>
    public async Task PinAsync(string node, string gateway)
    {
        await Eventually.TrueAsync(() => ContextOf(node).Steering!.Pin(gateway, TimeSpan.FromMinutes(10), "test") is null, $"{gateway} among the sources of {node}", Stop);
        await Eventually.TrueAsync(() => Cluster[node].Status is { State: "pulling" } status && status.Steering!.Source == gateway, $"{node} that pulls from {gateway}", Stop);
    }

    /// <summary>The region loses the hub, and knows it at once.</summary>
    public void CutOff()
    {
        Cluster.Network("eu").Target = Ports.Free();
        Cluster.Network("eu").Cut();
    }

    public void Reconnect()
    {
        Cluster.Network("eu").Target = Cluster["hub"].Settings.Ports.Gateway;
        Cluster.Network("eu").Heal();
    }

    internal async Task RestartAsync(string node, Func<NodeSettings, NodeSettings> change)
    {
        await Cluster.StopAsync(node);
        Cluster.Change(node, change);
        await Cluster.StartAsync(node, Stop);
    }

    /// <summary>Also after a test that has failed: the network is open, and all nodes run with their first settings, are in sync and have settled.</summary>
    public async Task HealAsync()
    {
        Reconnect();
        foreach (var node in Replicas)
        {
            if (Cluster.IsRunning(node) && Cluster[node].Settings with { Transport = null } != _first[node])
            {
                await Cluster.StopAsync(node);
            }

            if (!Cluster.IsRunning(node))
            {
                Cluster.Change(node, _ => _first[node]);
                await Cluster.StartAsync(node, Stop);
            }

            ContextOf(node).Steering!.Resume("test");
            ContextOf(node).Steering!.Unpin("test");
        }

        // A node that gets this write has a path to the hub.
        await Hub.Keyspace(BeforeTable).DeleteAsync("absent", cancellation: Stop);
        await LevelAsync();
        await Eventually.TrueAsync(() => Replicas.All(node => (Cluster[node].Status.Keyspaces is null) == _first[node].Keyspaces.IsAll), "nodes with their keyspaces", Stop);
        await SettleAsync();
        await LinkAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Hub.DisposeAsync();
        await AtEdge.DisposeAsync();
        await Cluster.DisposeAsync();
        _directory.Dispose();
    }
}
