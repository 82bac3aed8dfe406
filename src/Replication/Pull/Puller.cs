using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replication;

/// <summary>
/// All that a replica decides when it pulls, without a thread, timer or socket: steps the <see cref="PullStateMachine"/>, does its actions on the
/// store, and leaves those that wait to a driver. <see cref="Replicator"/> and the simulation are such drivers.
/// One caller at a time may start and step it; any thread may use the other members.
/// </summary>
internal sealed partial class Puller
{
    private readonly ReplicaIdentity _self;
    private readonly PullStateMachine _machine;
    private readonly IPulledStore _store;
    private readonly IHistoryFence _fence;
    private readonly IPullDriver _driver;
    private readonly ReplicaLogClock _clock;
    private readonly ReplicaWriter _writer;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly List<PullAction> _actions = [];

    // The link that the state machine knows of: another may be up already.
    private IPullLink? _followed;
    private ReplicationStatus _status = new(PullState.Disconnected, StopReason.None, PullProblem.None, null, null, null, 0, 0, 0, 0, 0, 0);
    private NodeId[] _path = [];
    private NodeId[] _route = [];
    private bool _awaitsOutcome;
    private (PullState State, PullProblem Problem) _logged = (PullState.Disconnected, PullProblem.None);

    /// <param name="time">Only read, never waited for.</param>
    public Puller(
        ReplicaIdentity self, PullStateMachine machine, IPulledStore store, IHistoryFence fence, IPullDriver driver, ReplicaLogClock clock,
        TimeProvider time, ILogger logger)
    {
        _self = self;
        _machine = machine;
        _store = store;
        _fence = fence;
        _driver = driver;
        _clock = clock;
        _time = time;
        _logger = logger;
        Spans = new(self);
        _writer = new(store, clock, Spans, time, logger);
    }

    public PullSpans Spans { get; }

    /// <inheritdoc cref="Replicator.Path"/>
    public NodeId[] Path => Volatile.Read(ref _path);

    /// <inheritdoc cref="PullStateMachine.Route"/>
    public NodeId[] Route => Volatile.Read(ref _route);

    public ReplicationStatus Status => Volatile.Read(ref _status);

    /// <summary>Before the first step. When it returns, the store holds nothing that is not wanted.</summary>
    public void Start(Subscription wanted)
    {
        _writer.Subscribe(wanted);
        _machine.Reset(_store.Progress);
    }

    /// <summary>True if the last page came from an upstream that an operator has paused. Any thread may read it.</summary>
    public bool IsSourcePaused { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>Returns the outcome of a change of the store, which must be the next event; null if any event may follow.</summary>
    /// <param name="link">The link that a LinkUp is of.</param>
    public PullEvent? Step(PullEvent happened, IPullLink? link = null)
    {
        _followed = link ?? _followed;
        _actions.Clear();
        (_machine.Newest, _machine.Dismissed) = ((_fence.Cluster, _fence.Newest), _fence.Dismissed);
        _machine.MayAdopt = happened is PullEvent.Opened && _store.MayAdopt;
        if (!_awaitsOutcome && CheckDisk() is { } changed)
        {
            _machine.Step(changed, _actions);
        }

        _machine.Step(happened, _actions);
        PullEvent? outcome = null;
        foreach (var action in _actions)
        {
            outcome = Do(action) ?? outcome;
        }

        _awaitsOutcome = outcome is not null;
        Publish(happened is PullEvent.CallFailed { IsLinkLost: true });
        return outcome;
    }

    /// <summary>The event for a disk that has become low, or has space again. It needs no timer: a pause has events of its own.</summary>
    private PullEvent? CheckDisk()
    {
        var low = _store.LowDisk;
        if (low.HasValue == _machine.IsPausedBy(PauseCauses.LowDisk) || _machine.State == PullState.Stopped)
        {
            return null;
        }

        if (low is var (problem, path))
        {
            LogNoRoom(problem, path);
            return new PullEvent.Paused(PauseCauses.LowDisk);
        }

        LogRoom();
        return new PullEvent.Resumed(PauseCauses.LowDisk);
    }

    private PullEvent? Do(PullAction action)
    {
        switch (action)
        {
            case PullAction.Apply apply:
                return _writer.Apply(apply);
            case PullAction.Level level:
                return _writer.Level(level.Page, level.At);
            case PullAction.Install install:
                return _writer.Install(install);
            case PullAction.Subscribe subscribe:
                _writer.Subscribe(subscribe.Wanted, mayWiden: true);
                return new PullEvent.StoreChanged(_store.Progress);
            case PullAction.Adopt adopt:
                return _writer.Adopt(adopt.History);
            case PullAction.LeaveSource leave:
                LogLeaves(_followed?.Gateway ?? "", leave.Why);
                _followed?.Leave(leave.Fault, leave.Why);
                return null;
            case PullAction.DiscardSnapshot:
                _writer.DiscardSnapshot();
                return null;
            case PullAction.Open:
                _writer.BeginSession();
                break;
        }

        _driver.Begin(action);
        return null;
    }

    /// <summary>Request and answer name the newest history of each side: so either learns that it needs a copy.</summary>
    public OpenPullRequest RequestOf(PullAction.Open open)
    {
        var keyspaces = (open.Trial ?? _store.Progress.Subscription).Patterns?.ToArray();
        return new(_self.Node, _self.Region, _self.Gateway, open.Cluster, open.Position, open.Chain, open.Accepts, keyspaces)
        {
            Newest = _fence.Newest,
        };
    }

    /// <summary>To be called as soon as the answer arrives. Returns its event.</summary>
    public PullEvent OnOpened(PullAction.Open open, OpenPullAnswer answer)
    {
        if (!_fence.HearFromSource(answer, open.Neighbour) && answer.Status is not (OpenPullStatus.Self or OpenPullStatus.Cycle))
        {
            return new PullEvent.Disbelieved(open.Attempt);
        }

        if (answer.Status == OpenPullStatus.Open)
        {
            _clock.Hear(answer.LogTime, answer.Source.Revision, _time.GetTimestamp());
        }
        else if (answer.Status == OpenPullStatus.Diverged && _fence.IsReplaced && answer.Source.History == _fence.Newest)
        {
            // Writes need the hub's time before the snapshot is here. Revisions of two histories say nothing of a lag.
            _clock.Hear(answer.LogTime, open.Position.Revision, _time.GetTimestamp());
        }

        return new PullEvent.Opened(open.Attempt, answer);
    }

    /// <summary>To be called as soon as a page arrives. Returns its event.</summary>
    public PullEvent OnPage(PullAction.Next next, LogPage page, IPullLink link)
    {
        var at = _time.GetTimestamp();

        // A null page is a fault of the program. It must throw in a step, which stops replication; here it would count as a failed call.
        if (page is { Status: PageStatus.Ok })
        {
            _clock.Hear(page.LogTime, page.Source.Revision, at);
            link.Heard(page.SourceAge, page.Source, page.IsSourcePaused);
            IsSourcePaused = page.IsSourcePaused;
        }

        return new PullEvent.PageArrived(next.Attempt, next.Request.Number, page, at);
    }

    /// <summary>To be called as soon as a description arrives. Returns its event.</summary>
    public PullEvent OnDescribed(PullAction.Describe describe, SourceDescription seen, IPullLink link)
    {
        // No session has checked the cluster of this source.
        var hasTime = seen.LogTime != LogTime.None && seen.Cluster == _fence.Cluster;
        _clock.Hear(hasTime ? seen.LogTime : _clock.Now, seen.Position.Revision, _time.GetTimestamp());
        link.Heard(seen.Age, seen.Position, isPaused: false);
        return new PullEvent.Described(describe.Attempt, seen);
    }

    /// <summary>A step threw: a fault of this code. It must be seen, and reads must go on. No step may follow.</summary>
    public void OnFailed(Exception e)
    {
        LogFailed(e);
        Volatile.Write(ref _status, Status with { State = PullState.Stopped, StopReason = StopReason.InternalError, Trouble = e.Message });
    }

    /// <param name="isLinkLost">True if a call has ended with its link. The link says why, and the node may have left it by choice.</param>
    private void Publish(bool isLinkLost)
    {
        Volatile.Write(ref _path, _machine.Path);
        Volatile.Write(ref _route, _machine.Route);
        var gateway = _driver.Gateway;
        Volatile.Write(ref _status, new(
            _machine.State, _machine.StopReason, _machine.Problem, _machine.Trouble, gateway, _machine.Source,
            _machine.Sessions, _machine.RefusedPages, _machine.Bootstraps, _writer.AppliedPages, _writer.AppliedRecords, _writer.ReceivedBytes));

        // One line for a change that means something. Tries and waits go in circles while a problem lasts.
        var (state, problem) = (_machine.State, _machine.State == PullState.Waiting ? _machine.Problem : PullProblem.None);
        if (state == PullState.Probing || (state == PullState.Pulling && _machine.Problem != PullProblem.None) || (state, problem) == _logged)
        {
            return;
        }

        _logged = (state, problem);
        var revision = _store.Progress.Position.Revision.Value;
        switch (state)
        {
            case PullState.Pulling:
                if (!_machine.IsAdding)
                {
                    // Begun and not needed after all.
                    _writer.DiscardSnapshot();
                }

                LogPulling(gateway ?? "its upstream", revision);
                break;
            case PullState.Disconnected:
                LogDisconnected(revision);
                break;
            case PullState.Waiting when !isLinkLost:
                LogHeldUp(revision, _machine.Trouble ?? "");
                break;
            case PullState.Bootstrapping:
                LogBootstrapping(gateway ?? "its upstream", revision);
                break;
            case PullState.Stopped:
                LogStopped(_machine.StopReason, _machine.Trouble ?? "");
                break;
        }
    }

    [LoggerMessage(1, LogLevel.Information, "Replicating from {Source} (at revision {Revision})")]
    private partial void LogPulling(string source, long revision);

    [LoggerMessage(7, LogLevel.Warning, "Replication stalled at revision {Revision}, retrying: {Why}. If this lasts, check the upstream")]
    private partial void LogHeldUp(long revision, string why);

    // It is also said between two upstreams. The link warns of a connection that is lost or fails.
    [LoggerMessage(8, LogLevel.Information, "Not connected to an upstream (at revision {Revision}); serving reads from local data. If this lasts, check the upstream and the network")]
    private partial void LogDisconnected(long revision);

    [LoggerMessage(2, LogLevel.Error, "Replication stopped ({Reason}): {Why}. Serving reads from the last applied revision. See docs/troubleshooting.md#quicksilverreplicationstopped")]
    private partial void LogStopped(StopReason reason, string why);

    [LoggerMessage(6, LogLevel.Error, "Unexpected error; replication is stopped until this node restarts. Reads continue. Report this as a bug, and restart the node")]
    private partial void LogFailed(Exception e);

    [LoggerMessage(9, LogLevel.Warning, "Installing a snapshot from {Source} (this node is at revision {Revision}); serving reads from local data. If this repeats, see docs/troubleshooting.md#quicksilversnapshotsrepeated")]
    private partial void LogBootstrapping(string source, long revision);

    [LoggerMessage(13, LogLevel.Warning, "Failing over from upstream {Source}: {Why}. No action is needed if another upstream works")]
    private partial void LogLeaves(string source, string why);

    [LoggerMessage(19, LogLevel.Error, "{Problem}. Its data directory is {Path}; replication is paused, reads continue. See docs/troubleshooting.md#quicksilverdisklow")]
    private partial void LogNoRoom(string problem, string path);

    [LoggerMessage(20, LogLevel.Information, "The disk has free space again; replicating")]
    private partial void LogRoom();
}
