using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>A member of the hub: owns the engine that takes part in Raft, and the route to the leader.</summary>
internal sealed class HubRole : INodeRole
{
    private const string Copying = "copying the data of another hub member";

    /// <summary>Held keyspaces that a status names.</summary>
    private const int MaxHolds = 20;

    private static readonly TimeSpan DescribeTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Longer than an election takes.</summary>
    private static readonly TimeSpan MaxLeaderless = TimeSpan.FromSeconds(3);

    private readonly HubEngine _hub;
    private readonly HandOverWait _handOver;
    private readonly HubRouter _router;
    private readonly RestoreDismissal _dismissal;
    private readonly AuditTrail? _audit;
    private readonly string[] _configured;
    private readonly string? _endpoint;
    private readonly Func<NodeId, Peer?> _findPeer;

    /// <param name="hub">Running; disposed with this.</param>
    /// <param name="findPeer">Another member, if it can be called now.</param>
    public HubRole(
        NodeSettings settings, NodeStore store, HubEngine hub, HubLocator locator, Func<NodeId, Peer?> findPeer, TimeProvider time,
        ILoggerFactory loggers)
    {
        (_hub, _findPeer) = (hub, findPeer);
        _endpoint = settings.HubMembers.FirstOrDefault(member => member.Node == settings.NodeId)?.EndpointText;
        _configured = [.. settings.HubMembers.Select(member => member.Node.Value)];
        var runtime = settings.ToRuntime();
        Node = new(runtime.NodeId, runtime.Role, runtime.Region, runtime.Gateway, runtime.Upstreams, store, hub.Clock)
        {
            Time = time, MaxValueBytes = runtime.MaxValueBytes, IgnoresRings = runtime.IgnoresRings,
        };
        _handOver = new(() => hub.Raft.Leaderless, time);
        _router = new(Node, hub.Sequencer, findPeer, _handOver, time);
        _dismissal = new(store, locator);
        _audit = settings.Audit is { } audit
            ? new(audit, store, hub.Clock, () => RaftRole == RaftRole.Leader, time, loggers) { Output = LogQueue.OfProcess }
            : null;
    }

    public NodeContext Node { get; }

    public HubEngine Engine => _hub;

    public ICommitRouter Commits => _router;

    public IHubReader Hub => _router;

    public LinkSession? Upstream => null;

    public NodeId[] Path => [];

    public Task<Exception> Fault => _hub.Fault;

    public long? LagRevisions => 0;

    public string Repair => "repair this member";

    public string? Withheld => null;

    /// <summary>
    /// A member that has just started is not ready until it has caught up: a rolling restart continues when one member is ready, and
    /// would otherwise take the majority away. A low disk is no reason, because the member still applies what the others commit.
    /// A fenced member has nothing to catch up with, and is ready for reads.
    /// </summary>
    public string? NotReady
    {
        get
        {
            if (_hub.HasCaughtUp || Node.Store.Fence.IsReplaced)
            {
                return null;
            }

            return _hub.IsCopying ? $"the node is {Copying}" : _hub.Misplacement ?? NotCaughtUp();
        }
    }

    private string NotCaughtUp()
    {
        const string Reason = "the node has not caught up with the hub since it started";
        return RaftRole == RaftRole.Candidate
            ? string.Join(
                "; ", FindUnreached().Select(port => port.Text).Prepend($"{Reason}: no leader reaches its Raft port at {_endpoint}"))
            : Reason;
    }

    /// <summary>A follower waits only for the gateway of its leader, which <see cref="NodeStatus.CannotForward"/> reports.</summary>
    private IEnumerable<(NodeId Node, string Text)> FindUnreached() => RaftRole == RaftRole.Follower ? [] :
    [
        .. ((IHubMembership)_hub).Unreached,
        .. from member in _hub.Agreed.Members
           where RaftRole == RaftRole.Leader && member.Node != Node.Node && _findPeer(member.Node) is null
           let trouble = TroubleOf(member.Node)
           where trouble is not null
           select (member.Node, $"{Node.Node} does not reach the gateway port of {member.Node} ({trouble})"),
    ];

    public string? NotPreferred =>
        RaftRole == RaftRole.Candidate && Node.Clock.Age > MaxLeaderless ? "this hub member has no leader"
        : _router.CheckLeaderLink() is null ? null
        : _router.Unreachable;

    /// <inheritdoc cref="PeerLinks.TroubleOf"/>
    public required Func<NodeId, string?> TroubleOf { get; init; }

    /// <summary>Notices a missing link to the leader while no write needs it.</summary>
    public void CheckLeaderLink() => _router.CheckLeaderLink();

    private RaftRole RaftRole => RoleOf(_hub.Sequencer.Leadership);

    private static RaftRole RoleOf(Leadership leadership) => leadership switch
    {
        { IsLeader: true } => RaftRole.Leader,
        { Leader: not null } => RaftRole.Follower,
        _ => RaftRole.Candidate,
    };

    public (NodeCondition Condition, string Sentence) Describe() => RaftRole switch
    {
        _ when _hub.IsCopying => (NodeCondition.Bootstrapping, Copying),
        _ when _hub.AwaitsMove => (NodeCondition.NoLeader, "no leader: waiting for 'qs hub move'"),
        RaftRole.Leader => (NodeCondition.Leading, "leading"),
        RaftRole.Follower => (NodeCondition.Following, "following"),
        _ => (NodeCondition.NoLeader, "no leader"),
    };

    public NodeStatus Complete(NodeStatus status)
    {
        // Read once, so that role and term belong together.
        var leadership = _hub.Sequencer.Leadership;
        return status with
        {
            RaftRole = RoleOf(leadership), Term = leadership.Term, QueuedCommands = _hub.Sequencer.QueuedCommands,
            Members = [.. _hub.Agreed.Members.Select(member => member.Node.Value)],
            Invited = _hub.Agreed.Invited.Select(member => member.Node.Value).ToArray() is [_, ..] invited ? invited : null,
            ConfiguredMembers = _configured, RaftEndpoint = _endpoint,
            AwaitsMove = status.NotReady is not null && status.NotReady == _hub.Misplacement,
            CannotForward = _router.CheckLeaderLink() is { } leader && TroubleOf(leader) is { } trouble
                ? $"it does not reach the gateway port of the leader {leader} ({trouble})"
                : null,
            Unreached = FindUnreached().Select(port => $"{port.Node} {port.Text}").ToArray() is [_, ..] ports ? ports : null,
            FeatureLevel = Node.Store.Progress.FeatureLevel,
            Holds = [.. Held().Take(MaxHolds).Select(staged => $"{staged.Name} {staged.State.Reason}")],
            Undecided = [.. Undecided().Take(MaxHolds).Select(staged => $"{staged.Name} {staged.State.OpenDoubt?.Text}")],
            Unapproved = [.. FindStaged(state => state.AwaitsApproval).Take(MaxHolds).Select(staged => staged.Name)],
        };
    }

    /// <summary>Lets rollouts see what readers report.</summary>
    public void Observe(IGrainFactory grains) =>
        _hub.Rollouts.Observe = cancellation => RolloutEvidence.LookAsync(grains, _hub.Clock, cancellation);

    private List<StagedKeyspace> Held() => FindStaged(state => state.Phase == RolloutPhase.Held);

    private List<StagedKeyspace> Undecided() => FindStaged(state => state.AwaitsDecision);

    private List<StagedKeyspace> FindStaged(Func<RolloutState, bool> isWanted)
    {
        try
        {
            using var view = Node.Store.AcquireView();
            return [.. Node.Store.Rollouts.Of(view).Staged.Where(staged => isWanted(staged.State)).OrderBy(staged => staged.Name)];
        }
        catch (Exception e) when (e is StorageException or ObjectDisposedException)
        {
            // The status of a node that is damaged or stopped is still wanted.
            return [];
        }
    }

    public Term? TermOf(LogIndex index) => _hub.Raft.TermOf(index);

    public void OnCorrupted(string problem, bool isRepeated)
    {
        // An operator repairs a member, because it leaves the hub for that.
    }

    public void AddTo(Meter meter)
    {
        NodeInstruments.AddLag(meter, this, () => []);
        meter.CreateObservableGauge(
            "quicksilver.audit.lag", () => _audit?.Lag.TotalSeconds ?? 0, unit: "s",
            description: "Age of the oldest change that the audit trail has not logged; 0 if it is off.");
        meter.CreateObservableGauge(
            "quicksilver.sequencer.queue", () => _hub.Sequencer.QueuedCommands, description: "Commands that wait for a Raft entry.");
        meter.CreateObservableCounter(
            "quicksilver.sequencer.refused", () => _hub.Sequencer.RefusedCommands,
            description: "Writes rejected: Limits:MaxQueuedCommands or 64 MiB reached.");
        meter.CreateObservableGauge("quicksilver.raft.entries", () => _hub.Raft.LogEntries,
            description: "Entries in the Raft log, truncated at 50,000 or 128 MiB.");
        meter.CreateObservableGauge("quicksilver.raft.members", () => _hub.Agreed.Members.Count, description: "Voting members.");
        meter.CreateObservableGauge(
            "quicksilver.operations.remembered", () => _hub.Applier.RememberedOperations,
            description: "Operation ids kept to deduplicate retries.");
        meter.CreateObservableGauge(
            "quicksilver.raft.leader", () => _hub.Sequencer.Leadership.IsLeader ? 1 : 0,
            description: "1 on the leader; the sum over the hub is 1.");
        meter.CreateObservableGauge(
            "quicksilver.raft.has.leader", () => RaftRole == RaftRole.Candidate ? 0 : 1,
            description: "1 if this member leads or follows a leader.");
        meter.CreateObservableGauge(
            "quicksilver.raft.members.answering", () => _hub.Raft.AnsweringMembers,
            description: "On the leader: members that have accepted its entries or heartbeats within 10 s, itself included. 0 on the others.");
        meter.CreateObservableGauge("quicksilver.raft.term", () => _hub.Sequencer.Leadership.Term.Value,
            description: "Raft term; it grows with each election.");
        meter.CreateObservableGauge("quicksilver.rollouts.held", () => Held().Count, description: "Staged keyspaces that are held.");
        meter.CreateObservableGauge(
            "quicksilver.rollouts.undecided", () => Undecided().Count,
            description: "Staged keyspaces whose change shows signs of harm, and waits for a person.");
    }

    public void AddTo(IServiceCollection services)
    {
        services.AddSingleton(new HubServices(_hub.Sequencer, _hub)
        {
            TermOf = TermOf, DismissRestore = _dismissal.DismissAsync, RequiresTls = _hub.RequiresTls,
        });
        services.AddSingleton<ISequencer>(_hub.Sequencer);
    }

    public void Start()
    {
        // The engine has run since it was opened: the store gets its data through Raft.
        _audit?.Start();
        _hub.Levels.Ask = DescribeAsync;
    }

    private async Task<MemberBuild?> DescribeAsync(NodeId member)
    {
        try
        {
            return _findPeer(member) is { } peer && await peer.Service.Describe().WaitAsync(DescribeTimeout, Node.Time) is var status
                ? new(status.Version, status.SupportedFeatureLevel)
                : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The leader asks again, and names the member meanwhile.
            return null;
        }
    }

    public async Task StopAsync(CancellationToken cancellation)
    {
        var hasLed = _hub.Raft.Leadership.IsLeader;
        await _hub.StopAsync(cancellation);
        if (hasLed && _hub.Raft.Leadership.Leader is { } successor && successor != Node.Node)
        {
            await _handOver.DrainAsync(cancellation);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (_audit?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _hub.DisposeAsync();
    }
}
