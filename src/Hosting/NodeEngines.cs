using System.Net;
using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>What works below the silo of a node: its runtime in the role of a hub member or a replica, its peers, and what the grains get of them.</summary>
internal sealed class NodeEngines : IAsyncDisposable
{
    private readonly Downstreams _downstreams;
    private readonly NodeRuntime _runtime;
    private readonly Reports _reports;
    private readonly PinnedViews _pins;
    private readonly NodeRecorder _recorder;
    private readonly PeerGate _gate;
    private readonly PeerTransport? _transport;
    private readonly TimeProvider _time;

    private NodeEngines(
        NodeSettings settings, DataDirectory directory, INodeRole role, NodePeers peers, TimeProvider time, ILoggerFactory loggers)
    {
        (_transport, _time, Peers) = (settings.Transport, time, peers);
        _downstreams = new(settings.ToRuntime(), role, directory.Path, time);
        _runtime = new(settings.ToRuntime(), directory, role, _downstreams, time, loggers);
        _reports = new(Node, () => role.Upstream, time);
        _gate = new(Node, settings.Transport);
        Tokens = new(settings, Node, time, loggers);
        Certificates = new(Node, settings.Transport, time, loggers.CreateLogger<CertificateRights>());
        Joining = new(settings, Node, Answers.Calls, peers.Roster, (role as HubRole)?.Engine, time, loggers);
        _pins = new(Node.Store, time);
        _recorder = new(Node, time);
        Meter.CreateObservableCounter(
            "quicksilver.logs.dropped", static () => LogQueue.OfProcess.Dropped, description: "Log lines that standard error did not take.");
    }

    public NodeMonitor Monitor => _runtime.Monitor;

    public NodeContext Node => _runtime.Node;

    /// <summary>Other nodes of the process have meters of the same name.</summary>
    public System.Diagnostics.Metrics.Meter Meter => _runtime.Meter;

    /// <inheritdoc cref="INodeRole.Fault"/>
    public Task<Exception> Fault => _runtime.Role.Fault;

    public NodePeers Peers { get; }

    /// <summary>What answers the SDK on this node.</summary>
    public NodeAnswers Answers => _runtime.Answers;

    /// <summary>True if the node has no data, and no upstream that could answer in its place.</summary>
    public bool CannotRead => Node.IsEmpty && _runtime.Role.Upstream is null;

    /// <summary>Takes the directory, opens the store, and lets a hub member take part in Raft.</summary>
    /// <param name="report">Is told what the node does, or waits for, as <see cref="StartingServer.Report"/>.</param>
    /// <param name="findPeer">Another hub member, if it can be called now.</param>
    public static async Task<NodeEngines> OpenAsync(
        NodeSettings settings, Func<NodeId, Peer?> findPeer, TimeProvider time, ILoggerFactory loggers,
        Action<string> report, CancellationToken cancellation)
    {
        report("opening its store");
        if (settings is { Role: NodeRole.Hub, HubMembers.Count: 1 })
        {
            settings.KnownHub?.Formed.RequireData(settings.DataDirectory);
        }

        var directory = DataDirectory.Take(settings.DataDirectory);
        NodeStore? store = null;
        INodeRole? role = null;
        NodeEngines? engines = null;
        try
        {
            NodePeers peers;
            if (settings.Role == NodeRole.Hub)
            {
                if (new BackupRestore(settings, directory, time, RandomBits, loggers.CreateLogger<BackupRestore>()) is { IsWanted: true } restore)
                {
                    report("restoring a backup");
                    await Task.Run(() => restore.Run(cancellation), cancellation);
                }

                var locator = new HubLocator(settings, directory, time);
                (store, var hub) = await OpenHubAsync(settings, directory, locator, time, loggers, report, cancellation);
                peers = new(settings, store, (hub, locator), time, loggers);
                role = new HubRole(settings, store, hub, locator, findPeer, time, loggers) { TroubleOf = peers.Links.TroubleOf };
            }
            else
            {
                store = NodeRuntime.OpenStore(settings.ToRuntime(), directory);
                peers = new(settings, store, hub: null, time, loggers);
                var relays = peers.Relays!;
                bool IsDownstream(string gateway) => engines is not null && relays.IsDownstream(gateway, engines._downstreams.Log);
                var neighbours = new Neighbours(() => relays.Sources, IsDownstream, new OwnerLinks(peers.Links))
                {
                    FirstCopy = relays, LearnedUpstreams = settings.LearnedUpstreams,
                };
                role = new ReplicaRole(settings.ToRuntime(), store, neighbours, time, loggers);
            }

            engines = new(settings, directory, role, peers, time, loggers);
            peers.Roster.Load(store.Progress.Cluster);
            return engines;
        }
        catch
        {
            await (role?.DisposeAsync() ?? ValueTask.CompletedTask);
            store?.Dispose();
            directory.Dispose();
            throw;
        }
    }

    private static async Task<(NodeStore Store, HubEngine Hub)> OpenHubAsync(
        NodeSettings settings, DataDirectory directory, HubLocator locator, TimeProvider time, ILoggerFactory loggers, Action<string> report,
        CancellationToken cancellation)
    {
        var step = new StartingStep(report);
        var home = new HubHome(settings, directory, locator, step.Enter, time, loggers.CreateLogger<NodeEngines>());
        var peers = new HubPeers(settings, locator, time, loggers) { Step = step };
        var raft = new RaftNodeOptions
        {
            Self = settings.NodeId, Members = settings.HubMembers, LogDirectory = directory.RaftPath,
            ListenAt = self => RaftEndpointOf(settings, self), MayMove = settings.IsOfDevelopment,
            CanListenAt = self => PortCheck.IsFree(settings.RaftEndpointOf(self)),
            Transport = settings.Transport, Report = step.Enter, Gateway = settings.PeerGateway, Setup = settings.Setup,
            BeforeForming = () => settings.KnownHub?.Formed.RequireNew(settings.DataDirectory),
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

    /// <param name="self">As the hub knows it. Only the endpoint of the settings has been checked so far.</param>
    private static IPEndPoint RaftEndpointOf(NodeSettings settings, HubMember self)
    {
        var endpoint = settings.RaftEndpointOf(self);
        try
        {
            PortCheck.Require(endpoint.Equals(settings.RaftEndpoint) ? [] : [(KnownSettings.HubMembers.Name, endpoint)]);
            return endpoint;
        }
        catch (PortInUseException e) when (e.IsTaken)
        {
            throw e.WithAdvice(PortCheck.RaftAdvice);
        }
    }

    public NodeJoining Joining { get; }

    public NodeTokens Tokens { get; }

    public CertificateRights Certificates { get; }

    /// <summary>Hands the engines to the grains of the silo.</summary>
    public void AddTo(IServiceCollection services)
    {
        // Instances, not factories: the container must not dispose what is closed here, in order.
        services.AddSingleton(_runtime.Node);
        services.AddSingleton(_downstreams.Log);
        services.AddSingleton(_downstreams.Snapshots);
        services.AddSingleton(_pins);
        services.AddSingleton<INodeMonitor>(Monitor);
        services.AddSingleton<INodeRecorder>(_recorder);
        services.AddSingleton<IReports>(_reports);
        services.AddSingleton<MemberChanges>();
        services.AddSingleton(_gate);
        services.AddSingleton(Tokens);
        services.AddSingleton(Certificates);
        services.AddSingleton(Peers.Roster);
        services.AddSingleton(Joining.Joined);
        services.AddSingleton(Joining.HubKeys);
        services.AddSingleton<IWholeRoster>(
            provider => new WholeRoster(Peers.Roster, () => _runtime.Role.Upstream, provider.GetRequiredService<AdminTargets>(), _time));
        services.AddSingleton<IPeerLinks>(Peers.Links);
        _runtime.Role.AddTo(services);
        services.TryAddSingleton(new HubServices(Sequencer: null, Membership: null));
    }

    /// <summary>Begins to cut the log, and to look after the peers; a replica begins to pull.</summary>
    /// <param name="grains">Of this node's silo.</param>
    public void StartWork(IGrainFactory grains)
    {
        (_runtime.Role as HubRole)?.Observe(grains);
        if (_transport is not null)
        {
            _runtime.Meter.CreateObservableGauge(
                "quicksilver.certificate.expires", () => (_transport.Current.Expires - _time.GetUtcNow()).TotalSeconds, unit: "s",
            description: "Time until the node's certificate expires; absent without one.");
            _runtime.Meter.CreateObservableGauge(
                "quicksilver.certificate.lifetime", () => _transport.Current.Life.TotalSeconds, unit: "s",
                description: "Time from the signing to the expiry of the node's certificate, or of the authority with which it expires.");
        }

        HealthGauges.AddTo(Meter, Monitor, _time);
        Peers.Start(() => _runtime.Role.Upstream, () => (_runtime.Role as HubRole)?.CheckLeaderLink());
        _runtime.Start();
        _recorder.Start();
        Joining.Start();
    }

    /// <summary>Hub: no new commands from here on; what was taken is finished, and another member leads. Replica: stops pulling.</summary>
    public Task StopTakingAsync(CancellationToken cancellation) => _runtime.StopAsync(cancellation);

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
            await Joining.DisposeAsync();
            await Tokens.DisposeAsync();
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
