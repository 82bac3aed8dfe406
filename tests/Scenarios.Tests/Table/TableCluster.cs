using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests.Table;

/// <summary>Where callers reach a node.</summary>
internal sealed record NodeAddress(int Gateway, int Http, int Consul)
{
    public static NodeAddress Of(NodeSettings settings) => new(settings.Ports.Gateway, settings.Ports.Http, settings.Consul!.Port);
}

/// <summary>
/// A secured hub of three and one node of each other kind, in this process. The regions reach the hub through networks that are closed
/// at first, so that they start without data.
/// </summary>
internal sealed class TableCluster : IAsyncDisposable
{
    /// <summary>Of every call. A call that should be served is repeated if a busy machine needs longer.</summary>
    public static readonly TimeSpan Deadline = TimeSpan.FromSeconds(1);

    public static readonly Node[] Replicas = [.. Enum.GetValues<Node>().Where(node => node != Node.Hub)];

    private readonly TempDirectory _directory = new();
    private readonly int _closedPort = Ports.Free();
    private volatile bool _areReplicasLow;
    private volatile bool _isHubLow;

    public TableCluster()
    {
        Authority = CertificateAuthority.Create(PathOf("ca"), "prod", TimeProvider.System);
        Authority.IssueApplication("admin", CertificateAuthority.DefaultLife).Dispose();
        Live = LiveCluster.Create(hubs: 3, proxied: true, settings => settings.Role == NodeRole.Hub ? Prepare(settings, "hub") : settings);
        Live.Time = Time;
        foreach (var node in Replicas)
        {
            Live.Add(NameOf(node), like: "eu");
            Live.Change(NameOf(node), settings => Prepare(settings, RegionOf(node)) with
            {
                // Owner and edge both pull from the hub, so that each enters a state by itself.
                Upstreams = [settings.Upstreams[0]], Relays = node is Node.Owner or Node.Edge ? 2 : 1,
                Keyspaces = node == Node.Partial ? ShardedCluster.Patterns("held*", Staging.Keyspace) : Subscription.All,
            });
        }

        var options = new QuicksilverClientOptions { Deadline = Eventually.Deadline, Certificate = Certificate, FollowLeader = false };
        options.Gateways.Add(Live.SettingsOf(NameOf(Node.Hub)).OwnGateway);
        Admin = new(options, TimeProvider.System, NullLoggerFactory.Instance);
    }

    public LiveCluster Live { get; }

    public CertificateAuthority Authority { get; }

    /// <summary>Of all nodes.</summary>
    public ShiftedTime Time { get; } = new();

    public TestIssuer Issuer { get; } = new();

    /// <summary>The administrator's.</summary>
    public string Certificate => PathOf("ca/admin.pem");

    /// <summary>A client at the hub that no closed network affects.</summary>
    public QuicksilverClient Admin { get; }

    public bool AreReplicasLow { set => _areReplicasLow = value; }

    public bool IsHubLow { set => _isHubLow = value; }

    /// <summary>While it is set, callers of <see cref="Node.Hub"/> go there.</summary>
    public NodeAddress? OtherHub { get; set; }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public NodeHost this[Node node] => Live[NameOf(node)];

    public static string NameOf(Node node) => node == Node.BehindRelay ? "full-1" : $"{node.ToString().ToLowerInvariant()}-0";

    public static string RegionOf(Node node) => node is Node.Owner or Node.Edge ? "sharded" : NameOf(node).Split('-')[0];

    public string PathOf(string file) => _directory.Sub(file);

    public NodeAddress AddressOf(Node node) => (node == Node.Hub ? OtherHub : null) ?? NodeAddress.Of(Live.SettingsOf(NameOf(node)));

    public NodeContext ContextOf(Node node) => this[node].Services.GetRequiredService<NodeContext>();

    public NodeSettings Prepare(NodeSettings settings, string region)
    {
        const long MinFreeBytes = 1L << 30;
        var (name, isHub, soon) = (settings.NodeId.Value, settings.Role == NodeRole.Hub, TimeSpan.FromMilliseconds(500));
        Authority.IssueNode(name, region, [IPAddress.Loopback.ToString()], CertificateAuthority.DefaultLife).Dispose();
        return LiveCluster.WithConsul(settings, Rows.Data) with
        {
            Region = RegionName.Parse(region), Certificate = CertificateFiles.Of(PathOf($"ca/{name}.pem")), Patience = Deadline,
            MinFreeDiskBytes = MinFreeBytes, FreeBytes = () => (isHub ? _isHubLow : _areReplicasLow) ? MinFreeBytes - 1 : 100 * MinFreeBytes,

            // Most states make a relay fail. Without a maximum, each failure would double the time until a node returns to its relay.
            Sources = new() { AvoidFor = soon, LookPeriod = soon, FirstReturnAfter = soon, ReturnAfter = soon, MaxReturnAfter = soon },
        };
    }

    public async Task StartAsync(bool isLimited)
    {
        SetNetwork(isOpen: false);
        await Issuer.StartAsync();
        await File.WriteAllTextAsync(PathOf("oncall.token"), Issuer.Sign("oncall"), Stop);
        await Task.WhenAll(Live.Hubs.Concat(Replicas.Select(NameOf)).Select(node => Task.Run(() => Live.StartAsync(node, Stop))));
        foreach (var keyspace in Rows.Keyspaces.Concat([AccessRows.Keyspace.Value, ShardTable.Keyspace.Value]))
        {
            await Admin.Catalog.CreateAsync(keyspace, cancellation: Stop);
        }

        if (isLimited)
        {
            var rows = Admin.Keyspace(AccessRows.Keyspace.Value);
            await rows.PutAsync(AccessRows.PrincipalPrefix + CertificateRow.Regions, "read *\noperate\n", cancellation: Stop);
            await rows.PutAsync(CertificateRow.Key, CertificateRow.WordOf(CertificateMode.Limited), cancellation: Stop);
        }

        await WriteTablesAsync(isMoving: false);
        await Staging.StartAsync(Admin);
    }

    /// <summary>Between the regions and the hub. A closed one resets every connection.</summary>
    public void SetNetwork(bool isOpen)
    {
        foreach (var hub in Live.Hubs)
        {
            Live.Network(hub).Target = isOpen ? Live.SettingsOf(hub).Ports.Gateway : _closedPort;
            if (!isOpen)
            {
                Live.Network(hub).Cut();
            }
        }
    }

    /// <summary>In a move, the edge gains half of the shards, the cache-only node all, and the other regions become sharded.</summary>
    public async Task WriteTablesAsync(bool isMoving)
    {
        var sharded = ShardedCluster.Patterns("held*", $"{Staging.Keyspace}*");
        ShardLayout Layout(bool isCacheOnly, params Node[] owners) =>
            new(sharded, [.. owners.Select(owner => new[] { NodeId.Parse(NameOf(owner)) })], isCacheOnly);

        (Node Node, ShardTable Table)[] tables =
        [
            (Node.Full, new(ShardLayout.Unsharded, Layout(false, Node.Full))),
            (Node.Partial, new(ShardLayout.Unsharded, Layout(false, Node.Partial))),
            (Node.Owner, new(Layout(false, Node.Owner, Node.Owner), Layout(false, Node.Owner, Node.Edge))),
            (Node.CacheOnly, new(Layout(true, Node.CacheOnly), Layout(false, Node.CacheOnly))),
        ];
        var rows = tables.Select(region => Mutation.Put(RegionOf(region.Node), (isMoving ? region.Table : new(region.Table.Current)).ToBytes()));
        await Admin.Keyspace(ShardTable.Keyspace.Value).CommitAsync([], [.. rows], cancellation: Stop);
    }

    /// <summary>Waits until every replica pulls, has all that the hub has, and keeps the values that its table gives it.</summary>
    public async Task SettleAsync()
    {
        await Admin.Keyspace(Rows.Data).GetAsync("none", ReadOptions.Linearizable, Stop);
        var tables = Admin.Keyspace(ShardTable.Keyspace.Value);
        var table = (await tables.GetAsync(RegionOf(Node.Owner), cancellation: Stop))!.Revision;
        foreach (var node in Replicas)
        {
            await Live.LevelAsync(NameOf(node), Stop);
            await Eventually.TrueAsync(
                () => this[node].Status is { State: "pulling", Shards: { IsSettled: true } shards } && shards.Table == table, $"{node} settled", Stop,
                found: () => $"{this[node].Status.State}, {this[node].Status.Shards}");
        }

        await Eventually.TrueAsync(
            () => this[Node.BehindRelay].Status.Path is [var first, ..] && first.Value == NameOf(Node.Full),
            "a node behind its relay", Stop, found: () => $"the path {string.Join(", ", this[Node.BehindRelay].Status.Path)}");
        var links = this[Node.Edge].Services.GetRequiredService<IPeerLinks>();
        await Eventually.TrueAsync(() => links.Current(NodeId.Parse(NameOf(Node.Owner))) is not null, "the link of the edge to its owner", Stop);
    }

    public Task<QsRun> QsAsync(Node node, params string[] args) =>
        QsRun.StartAsync([.. args, "--gateway", $"127.0.0.1:{AddressOf(node).Gateway}", "--certificate", Certificate]);

    /// <summary>With a token that has the right to see the cluster, and no other.</summary>
    public Task<QsRun> QsOnCallAsync(Node node, params string[] args) => QsRun.StartAsync(
        [.. args, "-g", $"127.0.0.1:{AddressOf(node).Http}", "--token-file", PathOf("oncall.token"), "--authorities", PathOf("ca/ca.pem")]);

    public async ValueTask DisposeAsync()
    {
        await Admin.DisposeAsync();
        await Live.DisposeAsync();
        await Issuer.DisposeAsync();
        _directory.Dispose();
    }
}
