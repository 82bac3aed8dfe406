using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Replication;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>What a hub member's engine is to the rest of its node.</summary>
/// <param name="TermOf">Term of a Raft entry; null where the member does not know it any more.</param>
internal sealed record HubRole(ILogClock Clock, Func<HubState> State, Func<LogIndex, Term?> TermOf, IAsyncDisposable Engine);

/// <summary>
/// What every node is made of below its silo: the store and what keeps it in order, what other nodes pull from, and on a replica what follows the
/// upstream. A replica in an application's process is the same without a silo around it, and nobody pulls from it.
/// Made in the order in which it can be used, and closed in reverse.
/// </summary>
internal sealed class NodeRuntime : IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly RuntimeSettings _settings;
    private readonly DataDirectory _directory;
    private readonly HubRole? _hub;
    private readonly UpstreamLink? _link;
    private readonly SteeredUpstream? _steered;
    private readonly Replicator? _replicator;
    private readonly LogCompactor _retainer;
    private readonly Scrubber _scrubber;
    private readonly NodeInstruments _instruments;
    private readonly RevocationWatch? _revocations;
    private readonly TimeProvider _time;

    /// <param name="directory">Closed with this, as the store.</param>
    /// <param name="hub">Null on a replica.</param>
    /// <param name="sources">The gateways that a replica may pull from now, best first.</param>
    /// <param name="region">The links to the other nodes of a replica's region; null for an embedded replica.</param>
    public NodeRuntime(
        RuntimeSettings settings, DataDirectory directory, NodeStore store, HubRole? hub, Func<IReadOnlyList<string>> sources, TimeProvider time, ILoggerFactory loggers,
        IRegionLinks? region = null)
    {
        _settings = settings;
        _directory = directory;
        _hub = hub;
        _time = time;
        Store = store;
        var replicaClock = hub is null ? new ReplicaLogClock(store, time) : null;
        var clock = hub?.Clock ?? replicaClock!;
        bool IsDownstream(string gateway) => Source?.IsPulledBy(gateway) == true;
        var steering = hub is null ? new PullSteering(sources, IsDownstream, time, loggers.CreateLogger<PullSteering>()) : null;
        Node = new(settings.NodeId, settings.Role, settings.Region, settings.Gateway, settings.Upstreams, store, clock)
        {
            Time = time, MaxValueBytes = settings.Role == NodeRole.Hub ? settings.MaxValueBytes : Limits.MaxLargeValueBytes, Steering = steering,
        };
        Admitter = IsEmbedded ? new(store, time) : null;
        if (!IsEmbedded)
        {
            Func<NodeId, PeerProof?, bool>? isAdmitted = settings.Link.Transport is { } transport
                ? new ChildIdentity(transport, time, loggers.CreateLogger<ChildIdentity>()).IsAdmitted
                : null;
            Source = new(settings.NodeId, store, clock, new(), time, () => _steered?.PausedPath ?? _replicator?.Path ?? [], isAdmitted)
            {
                LastBackup = new(directory.Path, time),
            };
            Snapshots = new(settings.NodeId, store, hub?.TermOf, new(), time, isAdmitted);
        }

        if (replicaClock is not null)
        {
            _link = new(
                settings.NodeId, settings.Link with { Gateways = settings.Upstreams }, sources, gateway => IsDownstream(gateway) || steering!.Excludes(gateway), store,
                settings.Sources, NewRandom(), time, loggers);
            _steered = new(settings.NodeId, _link, steering!, replicaClock, time);
            _replicator = new(
                new(settings.NodeId, settings.Region, settings.Gateway), store, _steered, replicaClock, new(), NewRandom(), time, loggers.CreateLogger<Replicator>(),
                settings.Keyspaces);
        }

        if (_link is not null && region is not null)
        {
            Shards = new(store, new RegionValueSources(region, new RegionRouter(Node, _link), _link.OnBehind, settings.Patience, time), time, loggers);
            Node.Values = Shards.Resolver;
        }

        _retainer = new(store, FindHolds, settings.Retention, time, loggers.CreateLogger<LogCompactor>());

        // A replica takes a copy while it serves what is whole. A hub member says so, and somebody repairs it.
        _scrubber = new(store, settings.Scrub, (e, again) => _replicator?.Heal(e.Message, again), time, loggers.CreateLogger<Scrubber>());
        Monitor = new(Node, Source, hub?.State, _replicator, _link, replicaClock, settings.MaxLag, settings.ServeWhenDiverged, _scrubber, time)
        {
            Disk = new(store, () => _retainer.KeptBecause, time), Shards = Shards?.Mover,
        };
        _instruments = new(Node, Monitor, _replicator, _link, Source, _scrubber, time);
        Shards?.AddTo(_instruments.Meter);
        Answers = _link is null ? null : Answer(new RegionRouter(Node, _link));
        Reports = new Reports(Node, _link, settings.Link.Transport, time, loggers.CreateLogger<Reports>());

        // Not in Start: the gateway opens before that.
        _revocations = settings.Link.Transport is { } secured ? new(store, secured, hasPorts: !IsEmbedded, loggers.CreateLogger<RevocationWatch>()) : null;
        _revocations?.Start();
        _steered?.WhilePaused = _revocations is null ? null : _revocations.AskHubAsync;
    }

    public NodeContext Node { get; }

    public NodeStore Store { get; }

    public NodeMonitor Monitor { get; }

    /// <summary>How this node takes part in telling of its cluster to the one above.</summary>
    public IReports Reports { get; }

    /// <summary>Null on a hub node and for an embedded replica, which keep every value.</summary>
    public NodeShards? Shards { get; }

    /// <summary>Fills the row cache of an embedded replica; null on other nodes, whose reads do that themselves.</summary>
    public RowAdmitter? Admitter { get; }

    /// <summary>What other nodes pull from; null for an embedded replica.</summary>
    public LogSource? Source { get; }

    /// <inheritdoc cref="Source"/>
    public SnapshotSource? Snapshots { get; }

    /// <summary>For the instruments that only some nodes have.</summary>
    public System.Diagnostics.Metrics.Meter Meter => _instruments.Meter;

    /// <summary>What answers the SDK on a replica; null on a hub node, whose silo is needed for it.</summary>
    public NodeAnswers? Answers { get; }

    /// <summary>The session with the node that this one replicates from; null on a hub node, and while there is none.</summary>
    public LinkSession? Upstream => _link?.Session;

    private bool IsEmbedded => _settings.Gateway.Length == 0;

    /// <summary>
    /// Why nothing is to be read from this node, or null. An embedded replica without data says so, where a region says that there is no such keyspace:
    /// its application cannot be kept from asking by a load balancer.
    /// </summary>
    public string? Withheld => Monitor.Withheld ?? (IsEmbedded && Store.Progress.Cluster.IsNone && Node.Clock.Age is null
        ? "the replica has no data yet; it replicates as soon as an upstream is reachable"
        : null);

    /// <summary>Opens the store of a node.</summary>
    public static NodeStore OpenStore(RuntimeSettings settings, DataDirectory directory) => NodeStore.Open(directory, new()
    {
        Node = settings.NodeId, BlockCacheBytes = settings.BlockCacheBytes, HotRows = settings.HotRows, MaxWaiters = settings.MaxWaiters,
        MinFreeDiskBytes = settings.MinFreeDiskBytes, HasRaftLog = settings.Role == NodeRole.Hub,
        Region = settings is { Role: NodeRole.Replica, Gateway.Length: > 0 } ? settings.Region : null, CacheBytes = settings.CacheBytes,
    });

    private static Random NewRandom() => new(RandomNumberGenerator.GetInt32(int.MaxValue));

    /// <summary>What answers the SDK, over the ways that writes and reads take to the hub's leader.</summary>
    public NodeAnswers Answer<T>(T paths)
        where T : ICommitRouter, IHubReader
    {
        var options = new ReadHandlerOptions { Withheld = () => Withheld };
        options = _settings.Patience is { } patience ? options with { ForwardTimeout = patience } : options;
        var answers = new NodeAnswers(Node, paths, paths, options, _time, _stopping.Token);
        answers.Calls.Times = _instruments.Requests;
        return answers;
    }

    /// <summary>What children still need of the change log. One that pulls has what it copied before.</summary>
    private List<RetentionHold> FindHolds()
    {
        if (Source is null || Snapshots is null)
        {
            return [];
        }

        var holds = Source.Children.Select(child => new RetentionHold(child.Node, child.Applied.Next)).ToList();
        holds.AddRange(Snapshots.Holds.Where(copying => !holds.Exists(pulling => pulling.Child == copying.Child)));
        return holds;
    }

    /// <summary>Begins to cut the log; a replica begins to pull.</summary>
    public void Start()
    {
        // The scrub comes behind it: what is let go, or was left of something else, is no damage.
        _replicator?.Start();
        _retainer.Start();
        _scrubber.Start();
        _link?.Start();
        Shards?.Start();
    }

    /// <summary>Ends what waits for a change. Reads and writes go on.</summary>
    public async Task StopWaitsAsync()
    {
        Source?.Stop();
        await _stopping.CancelAsync().ConfigureAwait(false);
    }

    /// <summary>A replica stops pulling.</summary>
    public async Task StopPullingAsync()
    {
        if (_replicator is not null)
        {
            Store.EndWaits();
            await _replicator.StopAsync().ConfigureAwait(false);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _instruments.Dispose();
        Admitter?.Dispose();
        Store.EndWaits();
        await _stopping.CancelAsync().ConfigureAwait(false);
        _stopping.Dispose();
        if (_revocations is not null)
        {
            await _revocations.DisposeAsync().ConfigureAwait(false);
        }

        if (Shards is not null)
        {
            await Shards.DisposeAsync().ConfigureAwait(false);
        }

        await _scrubber.DisposeAsync().ConfigureAwait(false);
        await _retainer.DisposeAsync().ConfigureAwait(false);
        try
        {
            foreach (var part in new[] { _replicator, _link, _hub?.Engine })
            {
                if (part is not null)
                {
                    await part.DisposeAsync().ConfigureAwait(false);
                }
            }
        }
        finally
        {
            _steered?.Dispose();
            Node.Steering?.Dispose();

            // Whoever still has a View of the store may read it to the end.
            Source?.Dispose();
            Snapshots?.Dispose();
            Store.Dispose();
            _directory.Dispose();
        }
    }
}
