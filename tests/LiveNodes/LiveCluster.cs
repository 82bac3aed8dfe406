using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;

namespace Quicksilver.Testing;

/// <summary>
/// A hub and the regions eu and us in this process: real silos, sockets, disks and Raft, on ports and in a directory of their own.
/// Nodes go by name; the hub's are <c>hub</c> where it is one, else <c>hub-0</c> to <c>hub-2</c>.
/// </summary>
public sealed class LiveCluster : IAsyncDisposable
{
    /// <summary>The default is for one node in a process. Every full collection reads the whole table of the cache.</summary>
    public const int HotRows = 20_000;

    private const int QsAttempts = 3;

    private readonly TempDirectory _directory = new();
    private readonly Dictionary<string, NodeSettings> _settings = [];
    private readonly Dictionary<string, NodeSettings> _first;
    private readonly ConcurrentDictionary<string, NodeHost> _running = [];

    private readonly Dictionary<string, TcpProxy> _proxies = [];

    private readonly ILoggerProvider? _log;
    private readonly Lock _gate = new();
    private Task? _modeChosen;

    private LiveCluster(int hubs, bool proxied, Func<NodeSettings, NodeSettings>? change, ILoggerProvider? log)
    {
        _log = log;
        var names = hubs == 1 ? ["hub"] : Enumerable.Range(0, hubs).Select(i => $"hub-{i}").ToList();
        var members = names.Select(name => new Sequencing.HubMember(NodeId.Parse(name), new(IPAddress.Loopback, Testing.Ports.Free()))).ToList();
        foreach (var name in names)
        {
            var settings = Settings(name, "hub", NodeRole.Hub) with { HubMembers = members };
            if (proxied && hubs > 1)
            {
                // Regions write through the node that leads, where it says that it is.
                _proxies[name] = new(settings.Ports.Gateway);
                settings = settings with { AdvertisedGateway = _proxies[name].Address };
            }

            _settings.Add(name, settings);
        }

        Hubs = names;
        foreach (var region in new[] { "eu", "us" })
        {
            var upstreams = names.Select(name => _settings[name].GatewayText).ToList();
            if (proxied && hubs == 1)
            {
                _proxies[region] = new(_settings[names[0]].Ports.Gateway);
                upstreams = [_proxies[region].Address];
            }

            _settings.Add(region, Settings(region, region, NodeRole.Replica) with { Upstreams = upstreams });
        }

        foreach (var name in change is null ? [] : _settings.Keys.ToList())
        {
            _settings[name] = change!(_settings[name]);
        }

        _first = new(_settings);
    }

    /// <summary>
    /// Where the cluster was started with networks: the one between a region and the hub; in a hub of several, the one between a node of it and everybody
    /// outside.
    /// </summary>
    public TcpProxy Network(string place) => _proxies[place];

    /// <summary>Changes the settings of a node that does not run.</summary>
    internal void Change(string node, Func<NodeSettings, NodeSettings> change) => _settings[node] = change(_settings[node]);

    /// <summary>Adds the settings of another node to the region of <paramref name="like"/>; it is not started.</summary>
    public void Add(string node, string like) =>
        _settings.Add(node, _settings[like] with
        {
            NodeId = NodeId.Parse(node), DataDirectory = _directory.Sub(node), Ports = new(Testing.Ports.Free(), Testing.Ports.Free(), Testing.Ports.Free()), Consul = null,
        });

    public IReadOnlyList<string> Hubs { get; }

    /// <summary>Of the nodes that start from now on.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>
    /// True for a test of the rights that a new secured hub starts with. Other tests give their certificates no principals, so the
    /// cluster chooses the mode <c>all</c> when its hub is formed.
    /// </summary>
    public bool StaysLimited { get; set; }

    /// <summary>The categories of which nodes that start later also log information.</summary>
    public List<string> Verbose { get; } = [];

    /// <summary>The hub node that leads, or null.</summary>
    public string? Leader => Hubs.FirstOrDefault(name => _running.TryGetValue(name, out var node) && node.Status.RaftRole == RaftRole.Leader);

    /// <summary>The hub node that leads; waits for one while there is none.</summary>
    public async Task<string> LeaderAsync(CancellationToken stop)
    {
        string? leader = null;
        await Eventually.TrueAsync(() => (leader = Leader) is not null, "a leader", stop);
        return leader!;
    }

    /// <summary>With no node running yet.</summary>
    internal static LiveCluster Create(int hubs, bool proxied, Func<NodeSettings, NodeSettings> change, ILoggerProvider? log = null) =>
        new(hubs, proxied, change, log);

    /// <param name="change">What is other than by default in the settings of each node; null for nothing.</param>
    /// <param name="log">Gets the warnings of all nodes; null where nobody reads them.</param>
    internal static async Task<LiveCluster> StartAsync(
        CancellationToken stop, int hubs = 1, bool proxied = false, Func<NodeSettings, NodeSettings>? change = null, ILoggerProvider? log = null)
    {
        var cluster = new LiveCluster(hubs, proxied, change, log);

        // A new hub needs all its members, so they start together.
        await Task.WhenAll(cluster.Hubs.Select(name => cluster.StartAsync(name, stop)));
        await cluster.StartAsync("eu", stop);
        await cluster.StartAsync("us", stop);
        await Eventually.TrueAsync(() => cluster.Leader is { } leader && !cluster[leader].Status.Cluster.IsNone, "a formed cluster", stop);

        // A test that gives a region little time means its own steps, and not the making of the first link.
        await Eventually.TrueAsync(() => cluster["eu"].Status.State == "pulling" && cluster["us"].Status.State == "pulling", "regions that pull", stop);
        return cluster;
    }

    private NodeSettings Settings(string name, string region, NodeRole role) => new()
    {
        Role = role,
        NodeId = NodeId.Parse(name),
        Region = RegionName.Parse(region),
        DataDirectory = _directory.Sub(name),
        Ports = new(Testing.Ports.Free(), Testing.Ports.Free(), Testing.Ports.Free()),
        HotRows = HotRows,

        // Those are for a machine that nobody else uses.
        Patience = Eventually.Deadline,
    };

    internal NodeHost this[string node] => _running[node];

    internal NodeSettings SettingsOf(string node) => _settings[node];

    public bool IsRunning(string node) => _running.ContainsKey(node);

    public string Gateway(string node) => _settings[node].GatewayText;

    public int HttpPort(string node) => _settings[node].Ports.Http;

    public int ConsulPort(string node) => _settings[node].Consul!.Port;

    internal static NodeSettings WithCertificate(NodeSettings settings, string file, string? authority = null) =>
        settings with { Certificate = CertificateFiles.Of(file), Authority = authority };

    /// <summary>The settings with a Consul port for a keyspace.</summary>
    internal static NodeSettings WithConsul(NodeSettings settings, string keyspace, bool isLinearizable = false) =>
        settings with { Consul = new(Testing.Ports.Free(), KeyspaceName.Parse(keyspace), isLinearizable) };

    public async Task StartAsync(string node, CancellationToken stop)
    {
        var settings = _settings[node];
        var isNew = !Directory.Exists(settings.DataDirectory);
        await Eventually.EndAsync(
            async end => _running[node] = await NodeHost.StartAsync(settings, Time, Log, end), $"the start of {node}", stop);
        if (settings.Role != NodeRole.Hub)
        {
            return;
        }

        // Only the first start of the hub forms it.
        lock (_gate)
        {
            _modeChosen ??= isNew && !StaysLimited && settings is { Certificate: not null, AllowsPlain: false }
                ? ChooseAllRightsAsync(_running[node], stop)
                : Task.CompletedTask;
        }

        await _modeChosen;
    }

    /// <summary>Also removes the principal of the regions, so that a test finds only the principals that it has added.</summary>
    private static async Task ChooseAllRightsAsync(NodeHost host, CancellationToken stop)
    {
        var hub = host.Settings;
        await Eventually.TrueAsync(() => !host.Status.Cluster.IsNone, "a formed hub", stop);
        await using var client = new QuicksilverClient(
            new()
            {
                Gateways = { hub.OwnGateway }, Certificate = hub.Certificate!.Certificate, Deadline = Eventually.Deadline,
                FollowLeader = false, ReportState = false,
            },
            TimeProvider.System, NullLoggerFactory.Instance);
        Mutation[] changes =
            [Mutation.Put(CertificateRow.Key, "all"u8.ToArray()), Mutation.Delete(AccessRows.PrincipalPrefix + CertificateRow.Regions)];
        await client.Keyspace(AccessRows.Keyspace.Value).CommitAsync([], changes, cancellation: stop);
    }

    private void Log(ILoggingBuilder logging)
    {
        logging.SetMinimumLevel(_log is null ? LogLevel.None : LogLevel.Warning);
        if (_log is not null)
        {
            logging.AddProvider(_log).AddFilter("Quicksilver.Audit", LogLevel.Information);
            Verbose.ForEach(category => logging.AddFilter(category, LogLevel.Information));
        }
    }

    public async Task StopAsync(string node)
    {
        await _running[node].DisposeAsync();
        _running.TryRemove(node, out _);
    }

    /// <summary>Sees to it that all nodes run, with the settings that they had at first.</summary>
    public async Task RestoreAsync(CancellationToken stop)
    {
        foreach (var node in Hubs.Concat(["eu", "us"]))
        {
            if (_running.TryGetValue(node, out var running) && (_settings[node] != _first[node] || running.Fault.IsCompleted))
            {
                await StopAsync(node);
            }

            if (!_running.ContainsKey(node))
            {
                _settings[node] = _first[node];
                await StartAsync(node, stop);
            }
        }
    }

    /// <summary>A client of its own session, which is not a reader of any rollout.</summary>
    /// <param name="deadline">Of a call that must fail; null for one that must succeed, however busy the machine is.</param>
    public QuicksilverClient Connect(string region, TimeSpan? deadline = null)
    {
        var options = new QuicksilverClientOptions { Deadline = deadline ?? Eventually.Deadline, ReportState = false };
        options.Gateways.Add(Gateway(region));
        return new(options, TimeProvider.System, NullLoggerFactory.Instance);
    }

    /// <summary>Runs <c>qs</c> in this process against a region, with time enough for a machine that is busy.</summary>
    public async Task<QsRun> QsAsync(string region, params string[] args)
    {
        string[] timeout = args.Contains("--timeout") ? [] : ["--timeout", "60"];
        for (var attempt = 1; ; attempt++)
        {
            var run = await QsRun.StartAsync([.. args, "--gateway", Gateway(region), .. timeout]);
            if (attempt == QsAttempts || !HasMissedRunningNode(args, run))
            {
                return run;
            }
        }
    }

    /// <summary>
    /// These commands give each node but the first only seconds, whatever their timeout is, and fail without its answer. They can
    /// be repeated.
    /// </summary>
    private bool HasMissedRunningNode(string[] args, QsRun run) =>
        args is ["replication", ..] or ["access", "certificates", ..] && run.ExitCode != 0 && _running.Count == _settings.Count
        && (run.Output + run.Errors).Contains("does not respond", StringComparison.Ordinal);

    /// <summary>Waits until the node has what the hub's leader had at first, or more: others may write all the time.</summary>
    public Task LevelAsync(string node, CancellationToken stop)
    {
        LogPosition? first = null;
        return Eventually.TrueAsync(
            () =>
            {
                // The node first: it is never ahead, but where the hub has lost something.
                var own = _running[node].Status.Position;
                if (Leader is not { } leader)
                {
                    return false;
                }

                var there = _running[leader].Status.Position;
                first = first?.History == there.History ? first : there;
                return there.Covers(own) && own.Covers(first.Value);
            },
            $"{node} level with the hub", stop, found: () => $"{_running[node].Status.Position}, the hub {first}");
    }

    /// <summary>For nodes to be compared: each of them has some seconds to answer, so that a busy machine needs several tries.</summary>
    public static readonly TimeSpan Comparison = TimeSpan.FromMinutes(3);

    /// <summary>
    /// Waits until all nodes that run could be compared, starting from one of them, and are alike. One that cannot be asked at this moment,
    /// or is not seen, is asked again; one that differs is a failure at once.
    /// </summary>
    public async Task EqualAsync(string from, CancellationToken stop)
    {
        var inspector = new ClusterInspector([Gateway(from)], TimeProvider.System, NullLoggerFactory.Instance) { Timeout = Eventually.Deadline };
        var last = "";
        Verification? verification = null;
        try
        {
            await Eventually.TrueAsync(
                async () =>
                {
                    try
                    {
                        verification = await inspector.VerifyAsync(stop);
                    }
                    catch (QuicksilverException e)
                    {
                        last = e.Message;
                        return false;
                    }

                    last = $"{string.Join("; ", verification.Nodes)} {string.Join("; ", verification.Unreachable)}";
                    return verification.Different.Count > 0 || (verification.IsEqual && verification.Nodes.Count == _running.Count);
                },
                $"{_running.Count} nodes that can be compared", stop, Comparison);
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"{e.Message} Last seen: {last}", e);
        }

        Assert.True(verification!.IsEqual, last);
    }

    public async ValueTask DisposeAsync()
    {
        // Regions first: they would only look for the hub.
        foreach (var (_, node) in _running.OrderBy(node => Hubs.Contains(node.Key)))
        {
            await node.DisposeAsync();
        }

        foreach (var proxy in _proxies.Values)
        {
            await proxy.DisposeAsync();
        }

        _directory.Dispose();
    }
}

/// <summary>What one run of <c>qs</c> printed and how it ended.</summary>
public sealed record QsRun(int ExitCode, byte[] OutputBytes, string Errors)
{
    public string Output => Encoding.UTF8.GetString(OutputBytes);

    public static async Task<QsRun> StartAsync(params string[] args)
    {
        using var output = new MemoryStream();
        await using var errors = new StringWriter();
        var code = await QsCommand.RunAsync(args, new Surroundings(output, errors));
        return new(code, output.ToArray(), errors.ToString());
    }
}

/// <summary>The cluster that tests share which leave it running; each uses keyspaces of its own.</summary>
public sealed class SharedCluster : IAsyncLifetime
{
    private LiveCluster? _cluster;

    public LiveCluster Cluster => _cluster!;

    public async ValueTask InitializeAsync() => _cluster = await LiveCluster.StartAsync(CancellationToken.None);

    public ValueTask DisposeAsync() => _cluster!.DisposeAsync();
}
