using Quicksilver.Model;

namespace Quicksilver.Replication;

/// <summary>Another source that is compared with the current one, over one or more of its descriptions.</summary>
internal sealed class SourceLook(string gateway, bool isHub, TimeSpan began)
{
    public string Gateway => gateway;

    public bool IsHub => isHub;

    public TimeSpan Began => began;

    /// <summary>It was better at its last description.</summary>
    public bool WasBetter { get; set; }

    /// <summary>
    /// How long the next description waits for the answer of the current source, which may have a leader again by now. One that is silent still owes
    /// the last answer, and is not waited for.
    /// </summary>
    public TimeSpan Patience => WasBetter ? SourcePulse.AskAfter : TimeSpan.Zero;
}

/// <summary>
/// All that the link of a replica decides: joins the preferences of <see cref="SourceSelector"/> with the early failover of <see cref="SourcePulse"/>
/// and <see cref="RelayStall"/>. The link's policy and the simulation make the calls and do the waiting. No clock or sockets; not thread-safe.
/// </summary>
/// <param name="isNeighbour">True for a source that is not a configured upstream, but a node of this region; null if there are none.</param>
internal sealed class UpstreamChooser(NodeId self, SourceSelector choice, Func<string, bool>? isNeighbour = null)
{
    /// <summary>Between two questions to a source that is watched.</summary>
    public static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(250);

    /// <summary>How long another source is watched while the current one is in trouble: an election ends within it.</summary>
    private static readonly TimeSpan WatchFor = TimeSpan.FromSeconds(5);

    /// <summary>The same for the successor of a stalled relay, which notices the stall when this node does.</summary>
    private static readonly TimeSpan WatchSuccessorFor = TimeSpan.FromSeconds(3);

    /// <summary>Between two attempts to connect to a standby.</summary>
    private static readonly TimeSpan StandbyPause = TimeSpan.FromSeconds(5);

    private readonly SourcePulse _pulse = new();
    private readonly RelayStall _stall = new();
    private IReadOnlyList<string> _candidates = [];
    private bool _isAtHub;
    private bool _isAtNeighbour;
    private bool _looksInTrouble;
    private TimeSpan _standbyAt;

    // The upstream that was left with SourceFault.DivergedLast, until it is linked again.
    private string? _divergedLast;

    /// <summary>
    /// Also those that a pin rules out: with no other source, the replica would stop for good at a pinned one that is wrong.
    /// </summary>
    public int Others => choice.Others;

    /// <summary>The only gateway that the link may use, as an operator has set it; null for any.</summary>
    public string? Pin { get; set; }

    /// <summary>The source of the snapshot that is being received; null for none. Only that node can resume it, so no other is better.</summary>
    public (NodeId Source, bool IsLinked)? Snapshot { get; set; }

    /// <summary>True for a gateway that the pin rules out. A link to it is to be dropped, which is not the fault of that source.</summary>
    public bool Excludes(string gateway) => Pin is not null && Pin != gateway;

    /// <summary>Between two calls of <see cref="TakeProbes"/>.</summary>
    public TimeSpan Period => IsWatched ? Tick : TimeSpan.FromSeconds(1);

    /// <summary>The age of another region says nothing so soon, and without another source there is nothing to choose.</summary>
    private bool IsWatched => (_isAtHub || _isAtNeighbour) && choice.Others > 0;

    /// <summary>The sources to try now, best first.</summary>
    /// <param name="isDownstream">True for the gateway of a node that pulls from this one.</param>
    public IReadOnlyList<string> Order(IReadOnlyList<string> candidates, Func<string, bool> isDownstream, TimeSpan now)
    {
        SetCandidates(candidates);
        IReadOnlyList<string> usable = [.. Usable(isDownstream, now)];

        // The neighbour that was to be asked may have stopped since. The replica stops when this upstream contradicts it again, and would
        // serve its diverged data for as long as that is distrusted.
        return usable is [] && _divergedLast is { } last && !Excludes(last) ? [last] : usable;
    }

    /// <summary>What the linked source is among the candidates that were last given.</summary>
    public SourceStanding StandingOf(string linked, Func<string, bool> isDownstream, TimeSpan now) =>
        new(IsNeighbour(linked), Upstreams, Usable(isDownstream, now).Count(gateway => gateway != linked && IsNeighbour(gateway)));

    private int Upstreams => _candidates.Count(gateway => !IsNeighbour(gateway));

    private IEnumerable<string> Usable(Func<string, bool> isDownstream, TimeSpan now) =>
        choice.Order(now).Where(gateway => !Excludes(gateway) && !isDownstream(gateway));

    /// <summary>A pinned neighbour stays a candidate, although it may not be among the first nodes of the region any more.</summary>
    private void SetCandidates(IReadOnlyList<string> candidates)
    {
        _candidates = candidates;
        if (Pin is { } pin && !candidates.Contains(pin))
        {
            _candidates = [.. candidates, pin];
        }

        choice.SetCandidates(_candidates);
    }

    /// <summary>A source was given up, or could not be used.</summary>
    public void OnLeft(string gateway, SourceFault fault, TimeSpan now)
    {
        _divergedLast = fault == SourceFault.DivergedLast ? gateway : _divergedLast;
        choice.OnLeft(gateway, fault, now);
    }

    /// <summary>A neighbour has data now: that it had none does not count any more.</summary>
    public void ForgiveNeighbours(IReadOnlyList<string> candidates)
    {
        foreach (var gateway in candidates.Where(IsNeighbour))
        {
            choice.Forgive(gateway);
        }
    }

    /// <param name="isHub">The source is a hub member.</param>
    public void OnConnected(string gateway, bool isHub, TimeSpan now)
    {
        (_isAtHub, _isAtNeighbour) = (isHub, !isHub && IsNeighbour(gateway));
        _divergedLast = gateway == _divergedLast ? null : _divergedLast;
        _standbyAt = now + Tick;
        _pulse.OnUp(now);
        _stall.OnUp(now);
        choice.OnUp(gateway, now);
    }

    public void OnLost(TimeSpan now) => choice.OnLost(now);

    /// <inheritdoc cref="SourceSelector.OnBehind"/>
    public void OnBehind(TimeSpan now) => choice.OnBehind(now);

    /// <summary>A page of a source said how far it is.</summary>
    /// <param name="isPaused">An operator has paused that source.</param>
    public void OnHeard(string gateway, TimeSpan? age, LogPosition position, TimeSpan now, bool isPaused = false)
    {
        if (choice.Current == gateway)
        {
            choice.OnHeard(age, position, now);
            choice.SetPaused(isPaused);
            _pulse.OnPage(age, now);
            _stall.OnHeard(age, position, now);
        }
    }

    /// <summary>
    /// True if the current source is to be asked for its description; <see cref="OnAsked"/> follows unless another source is linked by then. If nothing
    /// is written, pages come only every few seconds: too rarely to tell that a member has lost its leader.
    /// </summary>
    public bool TryAsk(bool isUrgent, TimeSpan now) => IsWatched && _pulse.TryAsk(now, isUrgent);

    /// <param name="seen">Null if the call failed.</param>
    public void OnAsked(SourceDescription? seen, TimeSpan now)
    {
        if (seen is null)
        {
            _pulse.OnNoAnswer(now);
            return;
        }

        _pulse.OnAnswer(seen.Age, now);
        _stall.OnDescribed(seen, now);
        choice.OnHeard(seen.Age, seen.Position, now);
    }

    /// <summary>The sources that may be better than the current one and are to be looked at now, best first.</summary>
    public IReadOnlyList<string> TakeProbes(IReadOnlyList<string> candidates, Func<string, bool> isDownstream, TimeSpan now)
    {
        SetCandidates(candidates);
        if (Snapshot is { IsLinked: true })
        {
            return [];
        }

        _looksInTrouble = IsInTrouble(now) || choice.IsBehind(now) || Snapshot is not null;
        IReadOnlyList<string> probes = _looksInTrouble ? choice.NextLooksInTrouble(now) : choice.NextLook(now) is { } look ? [look] : [];
        if (_isAtNeighbour && IsInTrouble(now))
        {
            // The neighbours behind the upstreams pull from the same relay, and there may be a hundred of them.
            var near = candidates.TakeWhile(IsNeighbour).ToList();
            probes = [.. probes.Where(gateway => near.Contains(gateway) || !IsNeighbour(gateway))];
        }

        return [.. probes.Where(gateway => !Excludes(gateway) && !isDownstream(gateway))];
    }

    /// <summary>What the current source has said last.</summary>
    public LogPosition Position => choice.Position;

    /// <summary>The sources to connect to now, of which the first that answers becomes the standby of a <see cref="StandbyRace"/>.</summary>
    public IReadOnlyList<string> TakeStandbys(Func<string, bool> isDownstream, TimeSpan now)
    {
        IReadOnlyList<string> due = now < _standbyAt ? [] : [.. Usable(isDownstream, now).Where(gateway => IsStandby(gateway, now))];
        _standbyAt = due.Count > 0 ? now + StandbyPause : _standbyAt;
        return due;
    }

    /// <summary>
    /// True for the source after the relay, as long as that relay is the first choice and the slower rules find no fault with it. Only
    /// the relay's successor has an upstream in that place, so a region has one standby over the WAN.
    /// </summary>
    private bool IsStandby(string gateway, TimeSpan now) =>
        _isAtNeighbour && Pin is null && Snapshot is null && _candidates is [var first, var second, ..] && first == choice.Current
        && (IsNeighbour(second) ? gateway == second : !IsNeighbour(gateway)) && !IsInTrouble(now) && !choice.IsStale(now);

    /// <summary>The candidates may change while the link waits at a standby.</summary>
    public bool IsStandby(string gateway, IReadOnlyList<string> candidates, TimeSpan now)
    {
        SetCandidates(candidates);
        return IsStandby(gateway, now);
    }

    /// <summary>The relay has lost the race, and the link moves to the standby.</summary>
    public void OnRaceLost(string standby, TimeSpan now) => choice.OnFailover(standby, now);

    /// <summary>
    /// True if the link is to move to the source that was described. Null if that is still open: then, after a <see cref="Tick"/>, the current source
    /// is asked urgently, and the other one described again.
    /// </summary>
    /// <param name="cluster">That of this replica's data.</param>
    public bool? IsBetter(SourceLook look, SourceDescription seen, ClusterUuid cluster, TimeSpan now)
    {
        if (Excludes(look.Gateway))
        {
            return false;
        }

        if (Snapshot is var (source, isLinked))
        {
            return !isLinked && seen.Node == source;
        }

        var isOtherCluster = !cluster.IsNone && !seen.Cluster.IsNone && seen.Cluster != cluster;
        if (isOtherCluster && _isAtNeighbour && !IsNeighbour(look.Gateway) && Upstreams == 1 && (IsInTrouble(now) || choice.IsStale(now)))
        {
            // That is why the relay receives nothing. The replicator must hear it and stop too, or this node would stay ready.
            return true;
        }

        if (!IsInTrouble(now) || seen.Cluster.IsNone || seen.Cluster != cluster || seen.Node == self)
        {
            return IsPreferred(look, seen, cluster, now);
        }

        // Twice in a row, with a question to the current source in between: after an election, members learn of the leader one by one.
        var isBetter = SourcePulse.WasInSyncDuring(Trouble(now), seen, self);
        if (isBetter && look.WasBetter)
        {
            if (_isAtHub)
            {
                _pulse.OnLeft(now);
            }

            choice.OnFailover(look.Gateway, now);
            return true;
        }

        if (!isBetter && now >= look.Began + WatchTimeOf(look))
        {
            return IsPreferred(look, seen, cluster, now);
        }

        look.WasBetter = isBetter;
        return null;
    }

    /// <summary>Only a member or the successor of a relay is worth waiting for. Any other replica gets its news seconds later.</summary>
    private TimeSpan WatchTimeOf(SourceLook look)
    {
        if (look.IsHub)
        {
            return WatchFor;
        }

        return _isAtNeighbour && IsNeighbour(look.Gateway) ? WatchSuccessorFor : TimeSpan.Zero;
    }

    private bool IsNeighbour(string gateway) => isNeighbour?.Invoke(gateway) == true;

    private bool IsInTrouble(TimeSpan now) => IsWatched && Trouble(now) is not null;

    private TimeSpan? Trouble(TimeSpan now)
    {
        if (_isAtHub)
        {
            return _pulse.Trouble(now);
        }

        // A stale neighbour is left by the slower rule, for any source that has more.
        return choice.IsStale(now) ? null : _stall.Trouble(now);
    }

    /// <summary>Neither an election nor a member without a leader is a reason to fail back.</summary>
    private bool IsPreferred(SourceLook look, SourceDescription seen, ClusterUuid cluster, TimeSpan now)
    {
        var isLeaderless = look.IsHub && seen.Age >= SourcePulse.MaxLeaderless;
        return (choice.IsStale(now) || !(_looksInTrouble || isLeaderless)) && choice.OnDescribed(look.Gateway, seen, self, cluster, now);
    }
}
