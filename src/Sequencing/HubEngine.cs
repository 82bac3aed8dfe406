using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>The parts of a hub member, put together: applier, Raft, sequencer and sweepers. <see cref="MemberLifecycle"/> decides when it takes part.</summary>
internal sealed partial class HubEngine : IHubMembership, IAsyncDisposable
{
    private readonly NodeStore _store;
    private readonly RaftNodeOptions _raft;
    private readonly SequencerOptions _options;
    private readonly MemberStorage _members;
    private readonly MembershipChanger _changer;
    private readonly MemberMover _mover;
    private readonly ClockWatch _clocks;
    private readonly TimeCorrector _corrector;
    private readonly Func<ulong> _random;
    private readonly ILogger _logger;
    private readonly TaskCompletionSource<Exception> _fault = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile EntryApplier _applier;
    private bool _isApplierUsed;
    private MemberDriver? _driver;

    private HubEngine(
        NodeStore store, RaftNodeOptions raft, MemberStorage members, MemberFiles files, SequencerOptions options, TimeProvider time, Func<ulong> random, ILoggerFactory loggers)
    {
        (_store, _raft, _members, _options, _random) = (store, raft, members, options, random);
        _logger = loggers.CreateLogger<HubEngine>();
        _applier = NewApplier();
        raft = raft with { SkewedUntil = () => Clock!.SkewedUntil };
        Raft = new(raft.Self, changed => new(raft, options.RaftLog, members, store, NewMachine(), files.Committed ?? default, changed, time, loggers), time, loggers);
        Clock = new(store, () => Raft.Leadership.IsLeader, time)
        {
            Leaderless = () => HasCaughtUp ? Raft.Leaderless : null, Lateness = () => Raft.Lateness, CurrentTerm = () => Raft.Leadership.Term,
        };
        _clocks = new(Clock, store, raft, () => members.Located, () => Raft.Leadership.IsLeader, time, _logger);
        Sequencer = new(Raft, store, Clock, options, random(), time, loggers.CreateLogger<Sequencer>())
        {
            Rights = new(store, () => Applier, Clock), BeforeLeading = _clocks.BeforeLeadingAsync,
            Features = commands => FeatureGate.Judge(commands, store.Progress.FeatureLevel, Levels!.Obstacle),
        };
        Levels = new(raft.Self, options.SupportedFeatureLevel, store, Sequencer, this, time, _logger);
        Expiry = new(store, Sequencer, Clock, random, time, loggers.CreateLogger<ExpirySweeper>()) { OnStuck = Raft.RequestTransfer };
        LargeValues = new(store, Sequencer, Clock, random, time, loggers.CreateLogger<ValueSweeper>()) { OnStuck = Raft.RequestTransfer };
        Rollouts = new(store, Sequencer, Clock, random, time, loggers.CreateLogger<RolloutDriver>()) { OnStuck = Raft.RequestTransfer };
        IdleStamp = new(store, Sequencer, Clock, time, _logger);
        _corrector = new(store, Clock, _clocks, new(Sequencer, Clock, random));
        _mover = new(raft, members, store, time, _logger);
        _changer = new(raft, Raft, members, store, Sequencer, time, _logger);
    }

    /// <summary>Another one after this member has copied the state of another.</summary>
    public EntryApplier Applier => _applier;

    public RaftNode Raft { get; }

    public HubLogClock Clock { get; }

    public Sequencer Sequencer { get; }

    public ExpirySweeper Expiry { get; }

    public ValueSweeper LargeValues { get; }

    internal RolloutDriver Rollouts { get; }

    internal IdleStamp IdleStamp { get; }

    internal LevelRaiser Levels { get; }

    /// <summary>
    /// True once this member has had all that was committed: it led, or followed a leader. Stays true when the hub loses its leader. False again while the member copies
    /// the state of another.
    /// </summary>
    public bool HasCaughtUp => Raft.HasCaughtUp;

    /// <summary>False for a member that accepts callers without a certificate, whom limited certificates would lock out.</summary>
    internal bool RequiresTls => _raft.Transport is { AllowsPlain: false };

    /// <summary>True while this member copies the state of another, and takes no part in Raft.</summary>
    internal bool IsCopying => _driver?.State == LifecycleState.Copying;

    /// <summary>True while this member waits for <c>qs hub move</c>, and takes no part in Raft.</summary>
    internal bool AwaitsMove => _driver?.State == LifecycleState.AwaitingMove;

    /// <summary>What to do about an address in the settings that the hub does not know, for people; null if the two agree.</summary>
    internal string? Misplacement =>
        !_raft.MayMove && _members.Located.FirstOrDefault(member => member.Node == _raft.Self) is { } known && known != _raft.Configured
            ? $"its Raft address{(_raft.Setup == SetupAdvice.Joined ? "" : " in Hub:Members")} is {_raft.Configured.EndpointText}, "
                + $"but the hub knows it at {known.EndpointText}. "
                + "If this is a copy of a hub that still runs, stop it: a move would stop the original. Use a restore with --copy instead. "
                + $"If it has moved and no longer runs there, run 'qs hub move --gateway {_raft.Gateway}'"
            : null;

    /// <summary>Completes with the first failure after which this member must stop.</summary>
    public Task<Exception> Fault => _fault.Task;

    /// <inheritdoc/>
    public HubConfiguration Agreed => _members.Agreed;

    /// <summary>
    /// Makes a node a working hub member: forms a new hub with the others, continues in the one it belongs to, or joins one that was
    /// formed without it. Waits for the others, or for its approval, if it must. Throws <see cref="FormationRefusedException"/> if the node has
    /// nothing and the hub counts it as a member; <see cref="MemberRemovedException"/> if its data belongs to a membership that
    /// has ended: archive it and call again; <see cref="NeedsRepairException"/>; <see cref="StorageException"/>.
    /// </summary>
    /// <param name="peers">The rest of the hub; null if there is none to ask.</param>
    /// <param name="random">A good source of randomness: cluster uuid, history and proposal ids come from it.</param>
    public static Task<HubEngine> OpenAsync(
        NodeStore store, RaftNodeOptions raft, IHubPeers? peers, SequencerOptions options, TimeProvider time, Func<ulong> random,
        ILoggerFactory loggers, CancellationToken cancellation) =>
        OpenAsync(new GivenStore(store, hasOthers: peers is not null), raft, peers, options, time, random, loggers, cancellation);

    /// <summary>With a home that can archive its data, a node also waits for its repair, and joins again after its removal.</summary>
    internal static async Task<HubEngine> OpenAsync(
        IMemberHome home, RaftNodeOptions raft, IHubPeers? peers, SequencerOptions options, TimeProvider time, Func<ulong> random,
        ILoggerFactory loggers, CancellationToken cancellation)
    {
        if (raft.Members.Count > HubSize.Max)
        {
            throw new ArgumentException($"The hub has {raft.Members.Count} members; it may have at most {HubSize.Max}.", nameof(raft));
        }

        var driver = new MemberDriver(
            home, raft, peers, new(raft.Self, options.SupportedFeatureLevel, new(random(), random())),
            (store, settings, members, files) => new(store, settings, members, files, options, time, random, loggers), time, loggers.CreateLogger<HubEngine>());
        var engine = await driver.StartAsync(cancellation).ConfigureAwait(false);
        engine._driver = driver;
        _ = engine.ReportAsync(driver.Loop);
        return engine;
    }

    /// <summary>True for the only member of a hub whose setting also names members that have yet to join, as after a restore.</summary>
    private bool AwaitsMembers => Agreed.Members.Count == 1 && _members.Located.ToHashSet().IsSubsetOf(_raft.Members);

    /// <summary>Starts all but Raft.</summary>
    internal void Start()
    {
        // A machine that has joined corrects its list of the other members by itself.
        if (_raft.Setup == SetupAdvice.Joined)
        {
            if (Misplacement is { } advice)
            {
                LogUnconfirmedMove(advice);
            }
        }
        else if (Agreed is var agreed && agreed.Has(_raft.Self) && !_members.Located.ToHashSet().SetEquals(_raft.Members)
            && !(_raft.MayMove && agreed.Members.Count == 1) && !AwaitsMembers)
        {
            LogOtherMembers(string.Join(", ", _raft.Members), string.Join(", ", _members.Located));
        }

        _members.MembersChanged += () => LogMembers(string.Join(", ", _members.Located), Agreed.AsOf.Value);
        _members.Addresses.Changed += () => LogMembers(string.Join(", ", _members.Located), Agreed.AsOf.Value);
        _mover.Start();
        _clocks.Start();
        Sequencer.Start();
        Expiry.Start();
        LargeValues.Start();
        Rollouts.Start();
        IdleStamp.Start();
        Levels.Start();
        _ = ReportAsync(Sequencer.Loop);
        _ = Raft.Fault.ContinueWith(fault => _fault.TrySetResult(fault.Result), CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
    }

    private EntryApplier NewApplier() => new(_store, _options.OperationWindow, _options.SupportedFeatureLevel)
    {
        SpanOf = proposal => Sequencer.SpanOf(proposal),
        OnRefused = (index, why) => LogRefused(index.Value, why),
    };

    private HubStateMachine NewMachine()
    {
        // An applier remembers operation ids and policies, which a copy has changed behind its back.
        _applier = _isApplierUsed ? NewApplier() : _applier;
        _isApplierUsed = true;
        return new(_store, _applier, _options.RaftLog, Sequencer.OnApplied);
    }

    /// <summary>A driver that ends by an exception is a fault of this member; nobody else would notice.</summary>
    private async Task ReportAsync(Task loop)
    {
        await loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (loop.Exception is { } e)
        {
            _fault.TrySetResult(e.InnerException ?? e);
        }
    }

    /// <summary>One attempt of a leader to give a new hub its cluster id. Of several proposals the first in the log counts.</summary>
    internal async Task InitializeAsync(int firstLevel, CancellationToken cancellation)
    {
        await Sequencer.CommitAsync(FirstCommands(Math.Min(firstLevel, _options.SupportedFeatureLevel)), cancellation).ConfigureAwait(false);
        if (_store.Progress.Cluster is { IsNone: false } cluster)
        {
            LogFormed(cluster);
        }
    }

    /// <summary>A new hub begins with the highest feature level that all its members support.</summary>
    private ReadOnlyMemory<byte>[] FirstCommands(int firstLevel)
    {
        var form = new ByteWriter();
        var id = new OperationId(LogTime.None, _random(), _random());
        var (cluster, history) = (new ClusterUuid(_random(), _random()), new HistoryId(_random(), _random()));
        if (RequiresTls && firstLevel >= FeatureLevels.LimitedByDefault)
        {
            CommandWriter.WriteFormLimitedCluster(form, id, cluster, history);
        }
        else
        {
            CommandWriter.WriteFormCluster(form, id, cluster, history);
        }

        return [form.WrittenMemory, .. LevelRaiser.CommandsFor(FeatureLevels.First, firstLevel)];
    }

    /// <inheritdoc/>
    public bool Knows(NodeId node) => _members.Find(node) is not null;

    /// <inheritdoc/>
    public void BeginAdd(NodeId node) => _changer.BeginPromotion(new(node, SupportedLevel: int.MaxValue));

    /// <inheritdoc/>
    public Task<string?> InviteAsync(HubMember newcomer, CancellationToken cancellation) => ChangeAsync(new MembershipChange.Approve(newcomer), cancellation);

    /// <inheritdoc/>
    public Task<string?> RemoveAsync(NodeId node, bool invite, CancellationToken cancellation) => node == _raft.Self
        ? _changer.AloneAsync(() => Task.FromResult<string?>($"'{node}' is the leader and cannot remove itself. Transfer leadership first ('qs hub transfer')."), cancellation)
        : ChangeAsync(new MembershipChange.Remove(node, invite, Force: true), cancellation);

    /// <inheritdoc/>
    public Task<string?> HandOverAsync(CancellationToken cancellation) => ChangeAsync(new MembershipChange.Transfer(To: null), cancellation);

    /// <inheritdoc/>
    public void BeginStandAside() => Raft.Session?.Failover.Abstain(Raft.Leadership.Leader ?? _raft.Self);

    private Task<string?> ChangeAsync(MembershipChange change, CancellationToken cancellation) => _changer.ChangeAsync(change, static _ => Task.CompletedTask, cancellation);

    Task<string?> IHubMembership.ChangeAsync(MembershipChange change, Func<NodeId, Task> askToAbstain, CancellationToken cancellation) =>
        _changer.ChangeAsync(change, askToAbstain, cancellation);

    string? IHubMembership.BeginPromotion(MembershipChange.Promote promote) => _changer.BeginPromotion(promote);

    Task<T> IHubMembership.AloneAsync<T>(Func<Task<T>> work, CancellationToken cancellation) => _changer.AloneAsync(work, cancellation);

    Task<TimeVerdict> IHubMembership.CorrectTimeAsync(LogTime caller, CancellationToken cancellation) =>
        _changer.AloneAsync(() => _corrector.CorrectAsync(caller, cancellation), cancellation);

    Task<MoveVerdict> IHubMembership.MoveAsync(CancellationToken cancellation) => _mover.MoveAsync(cancellation);

    IReadOnlyList<HubMember> IHubMembership.Locate(IReadOnlyList<HubMember> members) => [.. members.Select(_members.Addresses.Of)];

    IReadOnlyList<(NodeId Node, string Text)> IHubMembership.Unreached =>
    [
        .. from port in Raft.Session?.Unreached.Lasting ?? []
           where Agreed.Members.Concat(Agreed.Invited).Any(member => member.Node == port.Node)
           select (port.Node, $"{_raft.Self} does not reach {port.Text}"),
    ];

    HubConfiguration IHubMembership.AgreedNow
    {
        get
        {
            // In this order: a membership is saved before its entry counts as applied.
            var applied = Raft.Session?.Log.Applied ?? LogIndex.None;
            return Agreed is var agreed && agreed.AsOf < applied ? agreed with { AsOf = applied } : agreed;
        }
    }

    RaftFloor? IHubMembership.Committed => Raft.Session?.Log.Committed is { } index && Raft.TermOf(index) is { } term ? new(index, term) : null;

    /// <summary>Stops taking commands, completes what was taken, and transfers the leadership.</summary>
    public async Task StopAsync(CancellationToken cancellation)
    {
        await (_driver?.StopAsync() ?? Task.CompletedTask).ConfigureAwait(false);
        await Levels.DisposeAsync().ConfigureAwait(false);
        await _changer.StopAsync().ConfigureAwait(false);
        await Expiry.StopAsync().ConfigureAwait(false);
        await LargeValues.StopAsync().ConfigureAwait(false);
        await Rollouts.StopAsync().ConfigureAwait(false);
        await IdleStamp.DisposeAsync().ConfigureAwait(false);
        await Sequencer.StopAsync().WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Raft.RetireAsync(cancellation).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        if (_driver is not null)
        {
            await _driver.DisposeAsync().ConfigureAwait(false);
        }

        await Levels.DisposeAsync().ConfigureAwait(false);
        await _mover.DisposeAsync().ConfigureAwait(false);
        await _changer.DisposeAsync().ConfigureAwait(false);
        await Expiry.DisposeAsync().ConfigureAwait(false);
        await LargeValues.DisposeAsync().ConfigureAwait(false);
        await Rollouts.DisposeAsync().ConfigureAwait(false);
        await IdleStamp.DisposeAsync().ConfigureAwait(false);
        await Sequencer.DisposeAsync().ConfigureAwait(false);
        await _clocks.DisposeAsync().ConfigureAwait(false);
        await Raft.DisposeAsync().ConfigureAwait(false);
    }

    [LoggerMessage(1, LogLevel.Information, "Hub cluster id is {Cluster}")]
    private partial void LogFormed(ClusterUuid cluster);

    [LoggerMessage(2, LogLevel.Warning, "Quicksilver:Hub:Members is {Configured} but the committed membership is {Agreed}; using the committed membership. Correct the setting, or run 'qs hub move' if members have new addresses")]
    private partial void LogOtherMembers(string configured, string agreed);

    [LoggerMessage(6, LogLevel.Warning, "The move of this member is not confirmed: {Advice}")]
    private partial void LogUnconfirmedMove(string advice);

    [LoggerMessage(5, LogLevel.Information, "Hub membership: {Members} (Raft index {AsOf})")]
    private partial void LogMembers(string members, long asOf);

    [LoggerMessage(14, LogLevel.Warning, "Raft entry {Index} has a command that cannot be applied; it has no effect on any member: {Why}. Report this as a bug, unless another program has called a node")]
    private partial void LogRefused(long index, string why);
}
