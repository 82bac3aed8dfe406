using System.Diagnostics.Metrics;
using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// A node of a region, or an embedded replica: owns the link to the upstream, the steering, the replicator and the shards.
/// </summary>
internal sealed class ReplicaRole : INodeRole
{
    /// <summary>An upstream without news answers every few seconds.</summary>
    private static readonly TimeSpan MinSilence = TimeSpan.FromSeconds(15);

    private readonly RuntimeSettings _settings;
    private readonly ReplicaLogClock _clock;
    private readonly PullSteering _steering;
    private readonly UpstreamLink _link;
    private readonly RegionRouter _router;
    private readonly Replicator _replicator;
    private readonly AccessFollower _access;
    private readonly NodeShards? _shards;
    private readonly OldHubCheck? _oldHub;

    public ReplicaRole(RuntimeSettings settings, NodeStore store, Neighbours neighbours, TimeProvider time, ILoggerFactory loggers)
    {
        _settings = settings;
        _clock = new(store, time);
        _steering = new(neighbours.Upstreams, neighbours.IsDownstream, time, loggers.CreateLogger<PullSteering>());
        _link = new(
            settings.NodeId, settings.Link with { Gateways = settings.Upstreams }, neighbours, store, settings.Sources, NewRandom(), time,
            loggers)
        {
            Restores = new(System.IO.Path.Combine(settings.DataDirectory, RestoreProofs.FileName)),
        };
        _replicator = new(
            new(settings.NodeId, settings.Region, settings.Gateway), store, _link, _clock, new(), NewRandom(), time,
            loggers.CreateLogger<Replicator>())
        {
            Needs = ReplicaNeeds.Of(settings.Keyspaces, isEmbedded: settings.Gateway.Length == 0),
        };
        _steering.PauseChanged += _replicator.SetPaused;
        _steering.PinChanged += _link.Pin;
        _link.StayWith(() => _replicator.Copy?.Source);
        var node = new NodeContext(settings.NodeId, settings.Role, settings.Region, settings.Gateway, settings.Upstreams, store, _clock)
        {
            Time = time, Steering = _steering, IgnoresRings = settings.IgnoresRings, Restores = _link.Restores,
            LearnedUpstreams = neighbours.LearnedUpstreams,
        };
        _router = new(node, _link, settings.Link.Transport is { } transport ? new(transport) : null);
        _access = new(store, () => _link.Session, time, loggers.CreateLogger<AccessFollower>()) { Believes = _link.Believes };
        if (neighbours.Region is { } region)
        {
            var sources = new RegionValueSources(region, _router, _link.OnBehind, settings.Patience, time);
            _shards = new(store, sources, () => _link.Session?.Node, time, loggers);
        }

        // A hub does not believe an embedded replica.
        _oldHub = settings.Gateway.Length == 0
            ? null
            : new(settings, store, _link.Restores, time) { LearnedUpstreams = neighbours.LearnedUpstreams };
        var hadData = !store.Progress.Cluster.IsNone;
        Node = node with { Values = _shards?.Resolver, KnowsRights = () => hadData || _access.HasAsked || _clock.Age is not null };
    }

    public NodeContext Node { get; }

    public ICommitRouter Commits => _router;

    public IHubReader Hub => _router;

    public LinkSession? Upstream => _link.Session;

    /// <summary>The snapshot that is being received or installed; null for none.</summary>
    public SnapshotProgress? Snapshot => _replicator.Copy;

    public NodeId[] Path => _replicator.Route;

    /// <summary>Never completes: a replica that cannot apply still serves what it has.</summary>
    public Task<Exception> Fault { get; } = new TaskCompletionSource<Exception>().Task;

    /// <summary>The last revision of a silent upstream says nothing about now.</summary>
    public long? LagRevisions => _clock.Silence > Diagnosis.MaxLag ? null : _clock.LagRevisions;

    public string Repair => "installing a snapshot";

    /// <summary>Its data contradicts all its upstreams, and one of them is right.</summary>
    public string? Withheld =>
        !_settings.ServeWhenDiverged && _replicator.Status is { State: PullState.Stopped, StopReason: StopReason.Diverged }
            ? "this node has diverged from its upstreams. Run 'qs verify' to find out which is wrong; "
                + "set Quicksilver:Replication:ServeWhenDiverged to serve reads anyway"
            : null;

    /// <summary>Does not depend on whether the hub is reachable.</summary>
    public string? NotReady
    {
        get
        {
            if (Node.Store.Disk.Problem is { } problem)
            {
                return problem;
            }

            // Its data only gets older, whatever it knows of newer records. ServeWhenDiverged is the operator's decision to accept that.
            var status = _replicator.Status;
            if (status.State == PullState.Stopped && !(_settings.ServeWhenDiverged && status.StopReason == StopReason.Diverged))
            {
                return $"replication stopped ({status.StopReason}): {status.Trouble}";
            }

            // A fenced hub sends nothing, and the data here is all that there is.
            if (Node.Store.Fence.Unconfirmed is not null)
            {
                return null;
            }

            // A paused node serves what it has, as one that is cut off does.
            var age = _clock.Age;
            var isExplained = _steering.Explains(age);
            if (!isExplained && status.State != PullState.Bootstrapping
                && SilenceOf(_link.ConnectedFor, _clock.Silence, _settings.MaxLag) is { } silence)
            {
                return silence;
            }

            // Records that are known and not here: the age says for how long. A node that is cut off knows of none.
            if (_clock.LagRevisions is > 0 && !(age <= _settings.MaxLag) && !(isExplained && age is not null))
            {
                return age is { } lag ? $"the node lags its upstream by {lag.TotalSeconds:0} s" : "the node has not caught up with its upstream yet";
            }

            return Node.IsEmpty && Describe() is (NodeCondition.Disconnected or NodeCondition.Retrying, var why)
                ? $"the node has no data yet ({why})"
                : null;
        }
    }

    public string? NotPreferred => _steering.PauseNotice;

    public bool IsPaused => _steering.Paused is not null;

    private bool IsLagPlanned => IsPaused || (_link.Session is not null && (_replicator.IsSourcePaused || _steering.Explains(_clock.Age)));

    /// <summary>
    /// What is wrong with a node that has an upstream and does not follow it, or null. A node whose upstreams are unreachable is not
    /// meant: it serves what it has.
    /// </summary>
    /// <param name="connected">For how long it has been connected; null if it is not.</param>
    /// <param name="silence">Since it last received records, or that there are none; null if it never has.</param>
    internal static string? SilenceOf(TimeSpan? connected, TimeSpan? silence, TimeSpan maxLag)
    {
        var limit = maxLag > MinSilence ? maxLag : MinSilence;
        return connected > limit && !(silence <= limit)
            ? $"the node is connected to an upstream, but does not replicate: nothing received for {(silence ?? connected.Value).TotalSeconds:0} s"
            : null;
    }

    public (NodeCondition Condition, string Sentence) Describe()
    {
        var status = _replicator.Status;
        return status.State switch
        {
            PullState.Stopped => (NodeCondition.Stopped, $"stopped ({status.StopReason}): {status.Trouble}"),
            _ when _steering.Paused is { } pause => (NodeCondition.Paused, $"paused {SteeringText.ByAndUntil(pause)}"),
            PullState.Pulling => (NodeCondition.Pulling, "pulling"),
            PullState.Bootstrapping => (NodeCondition.Bootstrapping, $"bootstrapping{ProgressOf(_replicator.Copy)}"),
            PullState.Disconnected when _link.Awaited is { } node => (NodeCondition.Bootstrapping, $"bootstrapping: waiting for {node}"),
            PullState.Disconnected => (NodeCondition.Disconnected, $"disconnected: {Diagnosis.InShort(_link.Trouble)}"),
            _ when status.Trouble is { } trouble => (NodeCondition.Retrying, $"retrying: {Diagnosis.InShort(trouble)}"),
            _ => (NodeCondition.Connecting, "connecting"),
        };
    }

    private static string ProgressOf(SnapshotProgress? copy) => copy switch
    {
        { IsPaused: true, Share: null } => $": waiting for {copy.Source} to resume its snapshot",
        { IsPaused: true } => ": installing the snapshot",
        { Share: { } share } => $": {Forecast.Describe(share, copy.Left)}",
        _ => "",
    };

    public NodeStatus Complete(NodeStatus status) => status with
    {
        Keyspaces = _settings.Keyspaces.Common(Node.Store.Progress.Subscription).Patterns?.ToArray(), AllKeyspaces = status.Keyspaces,
        Path = _replicator.Path, IsLagPlanned = IsLagPlanned,
        Copy = _replicator.Copy is { } copy
            ? new(copy.Source, copy.ReceivedBytes, copy.EstimatedBytes) { Share = copy.Share, Left = copy.Left, IsPaused = copy.IsPaused }
            : null,
        Shards = _shards?.Mover.Status,
        Steering = new(_link.Session?.Gateway, _steering.Candidates, _steering.Paused, _steering.Pinned),
    };

    public Term? TermOf(LogIndex index) => null;

    public void OnCorrupted(string problem, bool isRepeated) => _replicator.Heal(problem, isRepeated);

    public void AddTo(Meter meter)
    {
        NodeInstruments.AddLag(meter, this, () => [new("source", _replicator.Path is [var source, ..] ? source.Value : "none")]);
        meter.CreateObservableGauge(
            "quicksilver.replication.paused", () => _steering.Paused is null ? 0 : 1,
            description: "1 while an operator has paused replication.");
        meter.CreateObservableGauge(
            "quicksilver.lag.planned", () => IsLagPlanned ? 1 : 0,
            description: "1 while the node or its upstream is paused, or while it catches up after a pause.");
        meter.CreateObservableGauge(
            "quicksilver.replication.pinned", () => _steering.Pinned is null ? 0 : 1,
            description: "1 while an operator has pinned the upstream.");
        meter.CreateObservableGauge(
            "quicksilver.upstream.connected", () => _link.Session is null ? 0 : 1, description: "1 if connected to an upstream.");
        meter.CreateObservableGauge(
            "quicksilver.replication.state", () => _replicator.Status.State is var state and not PullState.Paused ? (int)state : 0,
            description: "0 disconnected, paused or low on disk, 1 waiting, 2 probing, 3 replicating, 4 stopped, 5 installing a snapshot.");
        meter.CreateObservableCounter(
            "quicksilver.replication.sessions", () => _replicator.Status.Sessions, description: "Replication sessions opened.");
        meter.CreateObservableCounter(
            "quicksilver.replication.pages", () => _replicator.Status.AppliedPages, description: "Replication pages applied.");
        meter.CreateObservableCounter(
            "quicksilver.replication.bytes", () => _replicator.Status.ReceivedBytes, unit: "By",
            description: "Bytes of the pages applied, as received.");
        meter.CreateObservableCounter(
            "quicksilver.replication.records", () => _replicator.Status.AppliedRecords, description: "Records applied.");
        meter.CreateObservableCounter(
            "quicksilver.replication.bootstraps", () => _replicator.Status.Bootstraps, description: "Snapshots installed.");
        meter.CreateObservableCounter(
            "quicksilver.replication.refused", () => _replicator.Status.RefusedPages,
            description: "Replication pages rejected by a check.");
        _shards?.AddTo(meter);
    }

    public void AddTo(IServiceCollection services)
    {
        if (_shards is not null)
        {
            services.AddSingleton(_shards.Copies);
        }
    }

    public void Start()
    {
        _replicator.Start();
        _link.Start();
        _access.Start();
        _shards?.Start();
        _oldHub?.Start();
    }

    public async Task StopAsync(CancellationToken cancellation)
    {
        Node.Store.EndWaits();
        await _replicator.StopAsync().ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            await (_oldHub?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
            await _access.DisposeAsync().ConfigureAwait(false);
            if (_shards is not null)
            {
                await _shards.DisposeAsync().ConfigureAwait(false);
            }

            await _replicator.DisposeAsync().ConfigureAwait(false);
            await _link.DisposeAsync().ConfigureAwait(false);
        }
        finally
        {
            _steering.Dispose();
        }
    }

    private static Random NewRandom() => new(RandomNumberGenerator.GetInt32(int.MaxValue));
}
