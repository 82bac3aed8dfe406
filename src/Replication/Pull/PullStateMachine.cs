using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>
/// How one replica follows one source: a synchronous state machine, an event in, effects out. It owns no clock, socket or disk.
///
/// Disconnected -> Probing -> Pulling; any loss, reorder or doubt leads back to Probing, with a growing wait in between where
/// something failed. Where the source's log begins after the replica's position: Probing -> Bootstrapping -> Probing. What no retry can
/// mend ends in Stopped. The replica's own position is all it ever resumes from. An operator or a low disk leads to Paused, and
/// back to Probing.
///
/// A source that fails again and again, or is the wrong one, is left for another where there is one. Where a source has other records at
/// the same position, it is distrusted first. The replica's own state is given up, and kept aside, only when two independent sources agree
/// against it: neither pulls from the other, and one of them is a replica. Members of the hub are one word, however many say it: all of them
/// can have been put back from old copies. Where every configured upstream contradicts and no neighbour decides it, the replica stops.
///
/// A replica that is to hold more keyspaces than it does takes a copy of those, pulls to the revision that the copy is of, and puts it in place.
/// Where no such copy comes, it pulls what it holds for a while before it tries again.
///
/// Invariant: pages are applied in the order of their request numbers, and only where a page starts right after the applied
/// position. Everything else about a page is checked where it is applied, against the chains.
/// </summary>
internal sealed partial class PullStateMachine(PullOptions options, Random random, NodeId self = default, Subscription? wanted = null)
{
    // What the store has. A replica that has nothing yet belongs to no cluster, whatever a source has promised it.
    private (ClusterUuid Cluster, LogPosition Position, ChainHash Chain) _own;

    // Names what is on its way now: events of earlier attempts are ignored.
    private long _attempt;

    // Failures since something came through, at any source: how long to wait.
    private int _failures;

    private Link _link = new();
    private Pull _pull = new();
    private Addition? _addition;

    // In Bootstrapping: whether the copy is of everything, or of the keyspaces to add.
    private bool _replaces;

    // What is on disk is damaged, and to be replaced by a copy: until one is installed.
    private bool _isDamaged;

    // Two independent sources have contradicted what is on disk: it is kept aside when a copy replaces it.
    private bool _isContradicted;

    // Copies of everything that the store has taken, and whom the last one is from.
    private long _copies;
    private NodeId _copiedFrom;

    /// <summary>The source that is linked, or was last.</summary>
    private sealed class Link
    {
        public NodeId Node { get; set; }

        public bool IsUp { get; set; }

        /// <summary>Sources that could be tried in its place.</summary>
        public int Others { get; set; }

        public SourceStanding Standing { get; set; } = new(IsNeighbour: false, Upstreams: 1, Witnesses: 0);

        public TimeSpan RoundTrip { get; set; }

        /// <summary>Failures in a row at this source; after some it is left, where there is another.</summary>
        public int Failures { get; set; }

        /// <summary>Those of them that were pages which did not pass the checks: a page without records makes good for the others only.</summary>
        public int Refusals { get; set; }
    }

    /// <summary>What is pulled in one session. Counts in Probing and Pulling, and begins anew with each attempt.</summary>
    private sealed class Pull
    {
        public long Session { get; set; }

        /// <summary>The cluster and position that the next page continues: those of the store, or for an empty replica what the source said when it opened.</summary>
        public ClusterUuid Cluster { get; set; }

        /// <inheritdoc cref="Cluster"/>
        public LogPosition Position { get; set; }

        public long NextRequest { get; set; }

        public long NextPage { get; set; }

        /// <summary>Pages that came before their turn, by request.</summary>
        public Dictionary<long, (LogPage Page, long At)> Arrived { get; } = [];
    }

    public PullState State { get; private set; }

    /// <summary>A copy of keyspaces to add is here, or is being received.</summary>
    public bool IsAdding => _addition is not null;

    public StopReason StopReason { get; private set; }

    /// <summary>For people, where the state is Stopped; else what went wrong last, or null.</summary>
    public string? Trouble { get; private set; }

    /// <summary>What keeps this replica from pulling, until something came through again.</summary>
    public PullProblem Problem { get; private set; }

    /// <summary>Position of the source as it last said; null before it said anything.</summary>
    public LogPosition? Source { get; private set; }

    /// <summary>Sessions opened so far.</summary>
    public long Sessions { get; private set; }

    /// <summary>Pages that did not pass the checks.</summary>
    public long RefusedPages { get; private set; }

    /// <summary>Copies of a source's state that took the place of what was there.</summary>
    public long Bootstraps { get; private set; }

    /// <summary>The source, the node it pulls from, and so on up to the hub; empty where there is no session.</summary>
    public NodeId[] Path => IsPausedBy(PauseCauses.Operator) ? [] : Route;

    /// <summary>The nodes that writes pass on their way to the hub: as <see cref="Path"/>, but also during a pause.</summary>
    internal NodeId[] Route { get; private set; } = [];

    /// <summary>Sets where the replica stands. Before the first event, and after its store was filled by other means.</summary>
    public void Reset(StoreProgress progress)
    {
        // One without a record may still follow any cluster, whatever it has taken part in.
        _own = progress.Position.Revision == Revision.None ? default : (progress.Cluster, progress.Position, progress.Chain);
        _pull = new() { Cluster = _own.Cluster, Position = _own.Position };
        _copies = progress.FullCopies;
        _chooser?.OnHeld(progress.Subscription);
        _addition = Wanted is not null && !_own.Cluster.IsNone && !progress.Subscription.Equals(Wanted) ? new() : null;
    }

    public void Step(PullEvent happened, List<PullAction> effects)
    {
        if (State == PullState.Stopped)
        {
            return;
        }

        switch (happened)
        {
            case PullEvent.LinkUp up:
                OnLinked(up, effects);
                break;
            case PullEvent.LinkLost:
                _link.IsUp = false;
                Leave(PullState.Disconnected);
                break;
            case PullEvent.WaitOver over when over.Attempt == _attempt && State == PullState.Waiting:
                Probe(effects);
                break;
            case PullEvent.Paused paused:
                OnPaused(paused.Cause, effects);
                break;
            case PullEvent.Resumed resumed:
                OnResumed(resumed.Cause, effects);
                break;
            case PullEvent.WaitOver over when over.Attempt == _attempt && State == PullState.Paused:
                effects.Add(new PullAction.Describe(_attempt));
                break;
            case PullEvent.Described described when described.Attempt == _attempt && State == PullState.Paused:
                OnDescribed(described.Seen, effects);
                break;
            case PullEvent.CallFailed failed when failed.Attempt == _attempt && State == PullState.Paused:
                OnDescribed(null, effects);
                break;
            case PullEvent.Opened opened when opened.Attempt == _attempt && State == PullState.Probing:
                OnOpened(opened.Answer, effects);
                break;
            case PullEvent.Disbelieved stray when stray.Attempt == _attempt && State == PullState.Probing:
                BackOff(PullProblem.SourceUnavailable, $"{_link.Node} reports a restore that no upstream has confirmed", effects);
                break;
            case PullEvent.PageArrived arrived when arrived.Attempt == _attempt && State == PullState.Pulling:
                _pull.Arrived[arrived.Number] = (arrived.Page, arrived.At);
                TakePages(effects);
                break;
            case PullEvent.CallFailed failed when failed.Attempt == _attempt && State is PullState.Probing or PullState.Pulling:
                BackOff(PullProblem.CallFailed, $"a call to the upstream failed: {failed.Why}", effects);
                break;
            case PullEvent.Applied applied:
                _pull.Position = applied.Position;
                _own = (_pull.Cluster, applied.Position, applied.Chain);
                Succeed(hasApplied: true);
                if (_addition?.At == applied.Position.Revision)
                {
                    InstallAdded(effects);
                    break;
                }

                TakePages(effects);
                break;
            case PullEvent.Damaged damaged:
                OnDamaged(damaged, effects);
                break;
            case PullEvent.AddDue:
                OnAddDue(effects);
                break;
            case PullEvent.StoreChanged changed:
                Reset(changed.Progress);
                Probe(effects);
                break;
            case PullEvent.Refused refused:
                RefusedPages++;
                BackOff(PullProblem.PageRefused, $"a page was rejected: {refused.Why}", effects);
                break;
            case PullEvent.ApplyFailed failed:
                Stop(StopReason.StorageFailed, failed.Why);
                break;
            case PullEvent.SnapshotReceived received when received.Attempt == _attempt && State == PullState.Bootstrapping:
                OnReceived(received.At, effects);
                break;
            case PullEvent.Installed installed:
                Reset(installed.Progress);
                Bootstraps++;
                _failures = _link.Failures = 0;

                // Keyspaces that were added mend nothing of what was there.
                (_isContradicted, _isDamaged) = (false, _isDamaged && !_replaces);
                _against.Clear();
                Probe(effects);
                break;
            case PullEvent.BootstrapFailed failed when failed.Attempt == _attempt && State == PullState.Bootstrapping:
                OnBootstrapFailed(failed.Why, effects);
                break;
        }
    }

    private void OnLinked(PullEvent.LinkUp up, List<PullAction> effects)
    {
        if (up.Node != _link.Node)
        {
            // It may have what the last one had not.
            _link = new();
            if (_addition is not null)
            {
                (_addition.FailuresHere, _addition.IsPaused) = (0, false);
            }
        }

        (_link.Node, _link.IsUp, _link.Others, _link.RoundTrip) = (up.Node, true, up.Others, up.RoundTrip);
        _link.Standing = up.Standing ?? new(IsNeighbour: false, up.Others + 1, Witnesses: 0);
        _chooser?.OnLinked();
        Probe(effects);
    }

    private void Probe(List<PullAction> effects)
    {
        Leave(PullState.Probing);
        if (IsPausedBy(PauseCauses.Operator))
        {
            EnterPause(effects);
            return;
        }

        effects.Add(new PullAction.Open(
            _attempt, _own.Cluster, _own.Position, _own.Chain, _link.RoundTrip >= options.CompressFrom ? PageEncoding.Zstd : PageEncoding.None)
        {
            Neighbour = _link.Standing.IsNeighbour ? _link.Node : null, Trial = _chooser?.BeginOpen(),
        });
    }

    private void OnOpened(OpenPullAnswer answer, List<PullAction> effects)
    {
        switch (answer.Status)
        {
            case not (OpenPullStatus.Self or OpenPullStatus.Cycle) when IsReplaced(answer.Cluster, answer.Source.History):
                LeaveOrWait(PullProblem.SourceBehind, NotRestored, effects);
                break;
            case OpenPullStatus.Open when answer.Cluster.IsNone:
                LeaveOrWait(PullProblem.WrongSource, "the upstream has no cluster id yet", effects);
                break;
            case var status when _chooser?.OnOpened(status, Wanted!, _link.Others > 0 && !_own.Cluster.IsNone) is { } chosen:
                Want(chosen, effects);
                break;
            case OpenPullStatus.Open:
                if (!TakePath(answer.Path, effects) || !TakeAgreement(answer, effects))
                {
                    break;
                }

                if (_isDamaged || (_own.Cluster.IsNone && answer.Source.Revision.Value > options.MaxRecordsToBegin))
                {
                    Bootstrap(effects);
                    break;
                }

                if (_addition is { At: null, IsPaused: false })
                {
                    Leave(PullState.Bootstrapping);
                    _replaces = false;
                    effects.Add(new PullAction.Bootstrap(_attempt, Adds: true));
                    break;
                }

                BeginPull(answer, effects);
                break;
            case OpenPullStatus.TooOld:
                Source = answer.Source;
                Bootstrap(effects);
                break;
            case OpenPullStatus.Diverged:
                OnDiverged(answer, effects);
                break;
            case OpenPullStatus.OtherCluster:
                LeaveOrStop(StopReason.OtherCluster, OfOtherCluster(answer.Cluster), effects);
                break;
            case OpenPullStatus.Self:
                LeaveOrStop(StopReason.Self, "the upstream is this node itself; correct Quicksilver:Upstreams", effects);
                break;
            case OpenPullStatus.Cycle:
                LeaveOrWait(PullProblem.Cycle, Loop, effects);
                break;
            case OpenPullStatus.NotHeld:
                LeaveOrWait(PullProblem.NotHeld, "the upstream does not replicate all keyspaces that this node needs (Quicksilver:Keyspaces)", effects);
                break;
            case OpenPullStatus.Refused:
                LeaveOrWait(PullProblem.SourceUnavailable, "the upstream refuses the certificate of this node, see its log", effects);
                break;
            case OpenPullStatus.SourceBehind:
                Source = answer.Source;
                BackOff(PullProblem.SourceBehind, $"the upstream is at revision {answer.Source.Revision}, behind this replica", effects);
                break;
            default:
                // Not available, or something that only a newer source says.
                BackOff(PullProblem.SourceUnavailable, "the upstream is not available", effects);
                break;
        }
    }

    private void BeginPull(OpenPullAnswer answer, List<PullAction> effects)
    {
        Source = answer.Source;
        if (IsPausedBy(PauseCauses.LowDisk))
        {
            if (!IsAdding)
            {
                // A snapshot that is not needed after all may be what fills the disk.
                effects.Add(new PullAction.DiscardSnapshot());
            }

            EnterPause(effects);
            return;
        }

        if (_pull.Cluster.IsNone)
        {
            _pull.Cluster = answer.Cluster;
            _pull.Position = answer.Source with { Revision = Revision.None };
        }

        State = PullState.Pulling;
        Sessions++;
        _pull.Session = answer.Session;
        while (_pull.NextRequest < Window)
        {
            Ask(effects);
        }
    }

    private void Succeed(bool hasApplied)
    {
        // A page without records proves nothing of those that were refused.
        _link.Refusals = hasApplied ? 0 : _link.Refusals;
        _failures = _link.Failures = _link.Refusals;
        (Problem, Trouble) = (PullProblem.None, _addition?.Trouble);
    }

    /// <summary>Takes what has arrived in its turn, up to the first page with records: the rest waits until those are applied.</summary>
    private void TakePages(List<PullAction> effects)
    {
        while (State == PullState.Pulling && _pull.Arrived.Remove(_pull.NextPage, out var next))
        {
            var (page, at) = next;
            _pull.NextPage++;
            if (IsReplaced(page.Cluster, page.Source.History))
            {
                // Not left at once: the next request to open a session tells it of the restore.
                BackOff(PullProblem.SourceBehind, NotRestored, effects);
                return;
            }

            switch (page.Status)
            {
                case PageStatus.Ok:
                    break;
                case PageStatus.TooOld:
                    Bootstrap(effects);
                    return;
                case PageStatus.SourceDamaged:
                    LeaveOrWait(PullProblem.SourceDamaged, "the upstream's change log is corrupted", effects);
                    return;
                default:
                    // Lost, or something that only a newer source says.
                    BackOff(PullProblem.SessionLost, "the upstream closed the session", effects);
                    return;
            }

            if (page.Cluster != _pull.Cluster)
            {
                LeaveOrStop(StopReason.OtherCluster, OfOtherCluster(page.Cluster), effects);
                return;
            }

            if (page.Source.History != _pull.Position.History)
            {
                // Asked again, it says what it has at this replica's position.
                RefusedPages++;
                BackOff(PullProblem.PageRefused, $"the upstream has history {page.Source.History}, this replica has {_pull.Position.History}", effects);
                return;
            }

            if (page.Path is not null && !TakePath(page.Path, effects))
            {
                return;
            }

            if (page.To == page.From && page.Records.Length > 0)
            {
                RefusedPages++;
                BackOff(PullProblem.PageRefused, $"a page has records but no revisions (expected {page.From})", effects);
                return;
            }

            if (page.From != _pull.Position.Revision.Next || page.To < page.From)
            {
                // Lost, repeated or reordered on the way: never applied, asked for again from where this replica stands.
                RefusedPages++;
                BackOff(PullProblem.PageRefused, $"a page starts at revision {page.From}, expected {_pull.Position.Revision.Next}", effects);
                return;
            }

            if (page.To.Value > page.Source.Revision.Value + 1)
            {
                // Of a part of the log nothing else bounds it: this replica would believe to be where nobody is.
                RefusedPages++;
                BackOff(PullProblem.PageRefused, $"a page ends at revision {page.To}, but the upstream is at {page.Source.Revision}", effects);
                return;
            }

            Source = page.Source;
            Ask(effects);
            if (page.To > page.From)
            {
                effects.Add(new PullAction.Apply(page, at, _addition?.At < page.To ? _addition.At : null));
                return;
            }

            Succeed(hasApplied: false);
            effects.Add(new PullAction.Level(page, at));
        }
    }

    /// <summary>Requests to keep open: one for each period of a round trip, and one that is being answered.</summary>
    private int Window => (int)Math.Clamp(
        Math.Ceiling(_link.RoundTrip / options.PagePeriod) + 1, options.Window, Math.Max(options.Window, options.MaxWindow));

    private void Ask(List<PullAction> effects)
    {
        // A way of one period needs no pace: the next request is there when the next record is.
        var pace = Window > options.Window ? _link.RoundTrip / Window : TimeSpan.Zero;
        effects.Add(new PullAction.Next(
            _attempt,
            new(_pull.Session, _pull.NextRequest++, _pull.Position.Revision, Math.Min(options.PageBytes, options.MaxBytesInFlight / Window), options.MaxWait, pace)));
    }

    private void BackOff(PullProblem problem, string why, List<PullAction> effects)
    {
        _link.Refusals += problem == PullProblem.PageRefused ? 1 : 0;
        if (++_link.Failures >= options.FailuresBeforeLeaving && _link is { Others: > 0, IsUp: true })
        {
            _failures++;
            LeaveSource(problem, why, effects);
            return;
        }

        Leave(_link.IsUp ? PullState.Waiting : PullState.Disconnected);
        (Problem, Trouble) = (problem, why);
        effects.Add(new PullAction.Wait(_attempt, Pause(options.MinBackoff, options.MaxBackoff, _failures++)));
    }

    /// <summary>Doubles with each failure. Half of it at random, so that the children of a source that came back do not all ask at once.</summary>
    private TimeSpan Pause(TimeSpan first, TimeSpan longest, int failures)
    {
        var limit = Math.Min(longest.TotalMilliseconds, first.TotalMilliseconds * Math.Pow(2, Math.Min(failures, 20)));
        return TimeSpan.FromMilliseconds((limit / 2) + (random.NextDouble() * limit / 2));
    }

    /// <summary>Ends the current attempt: whatever is still on its way for it is ignored from here on.</summary>
    private void Leave(PullState next)
    {
        State = next;
        _attempt++;
        _pull = new() { Cluster = _own.Cluster, Position = _own.Position };
        Route = [];
    }
}
