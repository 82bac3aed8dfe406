using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Grains;
using Quicksilver.Hosting.Membership;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// What works below the silo of a node: its runtime, the hub's engine or the other nodes of its region, and what the grains are given of them.
/// </summary>
internal sealed class NodeEngines : IAsyncDisposable
{
    /// <summary>How long an empty replica waits to learn of its neighbours.</summary>
    private static readonly TimeSpan NeighboursLimit = TimeSpan.FromSeconds(2);

    private readonly TaskCompletionSource<Exception> _never = new();
    private readonly DataDirectory _directory;
    private readonly NodeRuntime _runtime;
    private readonly PinnedViews _pins;
    private readonly NodeRecorder _recorder;
    private readonly HubEngine? _hub;
    private readonly NodeRegistration? _registration;
    private readonly PeerGate _gate;
    private readonly PeerTransport? _transport;
    private readonly TimeProvider _time;
    private HandOverWait? _handOver;

    /// <param name="hub">The hub's engine, running; null on a replica.</param>
    /// <param name="locator">Null on a replica.</param>
    /// <param name="registration">Null without a membership store.</param>
    private NodeEngines(
        NodeSettings settings, DataDirectory directory, NodeStore store, HubEngine? hub, HubLocator? locator, NodeRegistration? registration, TimeProvider time,
        ILoggerFactory loggers)
    {
        (_transport, _time) = (settings.Transport, time);
        _directory = directory;
        _hub = hub;
        _registration = registration;
        Peers = new(settings, store, registration, hub is null ? null : (hub, locator!), time, loggers);
        _runtime = new(
            settings.ToRuntime(), directory, store, hub is null ? null : new(hub.Clock, () => HubOperations.StateOf(hub), hub.Raft.TermOf, hub),
            () => Peers.Directory.Sources, time, loggers, new OwnerLinks(Peers.Links));
        _gate = new(_runtime.Node, settings.Transport, time);
        Fault = hub is null ? _never.Task : Task.WhenAny(hub.Fault, ReplacedAsync(store)).Unwrap();
        _pins = new(store, time);
        _recorder = new(_runtime.Node, time);
        if (hub is not null)
        {
            HubOperations.AddTo(_runtime.Meter, hub);
        }
    }

    public NodeMonitor Monitor => _runtime.Monitor;

    public NodeContext Node => _runtime.Node;

    /// <summary>
    /// Completes with the first failure after which the node must stop. A replica has none: it stops applying and goes on
    /// serving what it has.
    /// </summary>
    public Task<Exception> Fault { get; }

    public NodePeers Peers { get; }

    private static async Task<Exception> ReplacedAsync(NodeStore store)
    {
        await store.Fence.Replaced;
        return MemberRemovedException.Restored();
    }

    /// <summary>Takes the directory, opens the store, and lets a hub member take part in Raft.</summary>
    /// <param name="report">Is told what the node does, or waits for, as <see cref="StartingServer.Report"/>.</param>
    public static async Task<NodeEngines> OpenAsync(
        NodeSettings settings, NodeRegistration? registration, TimeProvider time, ILoggerFactory loggers, Action<string> report, CancellationToken cancellation)
    {
        report("opening its store");
        var directory = DataDirectory.Take(settings.DataDirectory);
        var locator = settings.Role == NodeRole.Hub ? new HubLocator(settings, directory, registration, time) : null;
        NodeStore? store = null;
        HubEngine? hub = null;
        try
        {
            if (settings.Role == NodeRole.Hub && new BackupRestore(settings, directory, time, RandomBits, loggers.CreateLogger<BackupRestore>()) is { IsWanted: true } restore)
            {
                report("restoring a backup");
                await Task.Run(() => restore.Run(cancellation), cancellation);
            }

            (store, hub) = locator is not null
                ? await OpenHubAsync(settings, directory, locator, time, loggers, report, cancellation)
                : (NodeRuntime.OpenStore(settings.ToRuntime(), directory), null);
            var engines = new NodeEngines(settings, directory, store, hub, locator, registration, time, loggers);
            engines.Peers.Roster.Load(store.Progress.Cluster);
            return engines;
        }
        catch
        {
            await (hub?.DisposeAsync() ?? ValueTask.CompletedTask);
            store?.Dispose();
            directory.Dispose();
            throw;
        }
    }

    private static async Task<(NodeStore Store, HubEngine Hub)> OpenHubAsync(
        NodeSettings settings, DataDirectory directory, HubLocator locator, TimeProvider time, ILoggerFactory loggers, Action<string> report,
        CancellationToken cancellation)
    {
        var home = new HubHome(settings, directory, locator, report, time, loggers.CreateLogger<NodeEngines>());
        var peers = new HubPeers(settings, locator, time, loggers);
        var raft = new RaftNodeOptions
        {
            Self = settings.NodeId, Members = settings.HubMembers, ListenAt = settings.RaftEndpointOf, LogDirectory = directory.RaftPath,
            Transport = settings.Transport, Report = report, Gateway = settings.OwnGateway,
        };
        try
        {
            var hub = await HubEngine.OpenAsync(home, raft, peers, new() { MaxQueuedCommands = settings.MaxQueuedCommands }, time, RandomBits, loggers, cancellation);
            peers.IsServing = true;
            return (home.Store!, hub);
        }
        catch
        {
            home.Store?.Dispose();
            throw;
        }
    }

    /// <summary>As <see cref="DataDirectory.NextGeneration"/>.</summary>
    public int NextGeneration(int clock) => _directory.NextGeneration(clock);

    /// <summary>Hands the engines to the grains of the silo.</summary>
    public void AddTo(IServiceCollection services)
    {
        // Instances, not factories: the container must not dispose what is closed here, in order.
        services.AddSingleton(_runtime.Node);
        services.AddSingleton(_runtime.Source!);
        services.AddSingleton(_runtime.Snapshots!);
        services.AddSingleton(_pins);
        services.AddSingleton<INodeMonitor>(Monitor);
        services.AddSingleton<INodeRecorder>(_recorder);
        services.AddSingleton(_runtime.Reports);
        services.AddSingleton(new HubServices(_hub?.Sequencer, _hub) { TermOf = index => _hub?.Raft.TermOf(index) });
        services.AddSingleton<MemberChanges>();
        services.AddSingleton(_gate);
        services.AddSingleton(Peers.Roster);
        services.AddSingleton<IPeerLinks>(Peers.Links);
        if (_runtime.Shards is { } shards)
        {
            services.AddSingleton(shards.Copies);
        }

        if (_hub is { } hub)
        {
            services.AddSingleton<ISequencer>(hub.Sequencer);
        }
    }

    /// <summary>What answers the SDK on this node. To be called once.</summary>
    /// <param name="findPeer">Another hub member, if it can be called now.</param>
    public NodeAnswers Answer(Func<NodeId, Peer?> findPeer)
    {
        if (_hub is null)
        {
            return _runtime.Answers!;
        }

        _handOver = new(() => _hub.Raft.Leaderless, _time);
        var router = new HubRouter(Node, _hub.Sequencer, findPeer, _handOver, _time);
        _runtime.Monitor.LeaderLinkProblem = router.CheckLeaderLink;
        return _runtime.Answer(router);
    }

    /// <summary>Begins to cut the log, and to look after the peers; a replica begins to pull.</summary>
    public async Task StartWorkAsync(CancellationToken cancellation)
    {
        if (_registration is { } table)
        {
            Monitor.Notice = () => table.AwayFor is { } away ? $"its membership store has not answered for {away.TotalSeconds:0} s. It serves and replicates without it" : null;
            _runtime.Meter.CreateObservableGauge(
                "quicksilver.membership.reachable", () => table.AwayFor is null ? 1 : 0, description: "1 if the membership store answers.");
        }

        if (_transport is not null)
        {
            _runtime.Meter.CreateObservableGauge(
                "quicksilver.certificate.expires", () => (_transport.Current.Expires - _time.GetUtcNow()).TotalSeconds, unit: "s", description: "Time until the node's certificate expires.");
        }

        if (_hub is null && _registration is not null && Node.Store.Progress.Cluster.IsNone)
        {
            // A neighbour has the state near at hand.
            await ((Task)_registration.FirstAttempt).WaitAsync(NeighboursLimit, _time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Peers.Start(() => _runtime.Upstream);
        _runtime.Start();
        _recorder.Start();
    }

    /// <summary>Hub: no new commands from here on; what was taken is finished, and another member leads. Replica: stops pulling.</summary>
    public async Task StopTakingAsync(CancellationToken cancellation)
    {
        await _runtime.StopWaitsAsync();
        if (_hub is not null)
        {
            var hasLed = _hub.Raft.Leadership.IsLeader;
            await _hub.StopAsync(cancellation);
            if (hasLed && _hub.Raft.Leadership.Leader is { } successor && successor != Node.Node && _handOver is not null)
            {
                await _handOver.DrainAsync(cancellation);
            }
        }

        await _runtime.StopPullingAsync();
    }

    private static ulong RandomBits()
    {
        Span<byte> bytes = stackalloc byte[8];
        RandomNumberGenerator.Fill(bytes);
        return BitConverter.ToUInt64(bytes);
    }

    public async ValueTask DisposeAsync()
    {
        // Side by side: a link to a silent peer takes seconds to close, and the store must not wait for that.
        var closing = Peers.DisposeAsync();
        try
        {
            await _recorder.DisposeAsync();
            _pins.Dispose();
            await _runtime.DisposeAsync();
        }
        finally
        {
            await closing;
        }
    }
}
