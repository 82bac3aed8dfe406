using System.Runtime.CompilerServices;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replication;

/// <summary>When a replica leaves a source, and when it comes back.</summary>
internal sealed record SourceOptions
{
    /// <summary>A source that was not level with the hub for longer is left for one that is further. Default 30 s.</summary>
    public TimeSpan StaleAfter { get; init; } = KnownSettings.StaleSourceAfter.Default;

    /// <summary>How long another source is pulled from before a better one is looked at, and between two looks at it. Default 30 s.</summary>
    public TimeSpan ReturnAfter { get; init; } = KnownSettings.ReturnAfter.Default;

    /// <summary>As <see cref="ReturnAfter"/>, for the first two sources of a process: nodes that start together see each other late, and one that begins with a neighbour's copy goes on elsewhere. Default 3 s.</summary>
    public TimeSpan FirstReturnAfter { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>A better source is returned to where it was level with the hub at most so long ago. Default 10 s: where nothing is written, each tier adds up to three.</summary>
    public TimeSpan GoodAge { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Between two looks at others while the source is stale. Default 5 s.</summary>
    public TimeSpan LookPeriod { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a source is avoided that failed, was full, behind or stale. Default 10 s.</summary>
    public TimeSpan AvoidFor { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a source is avoided that is damaged, diverged or the wrong one. Default 60 s.</summary>
    public TimeSpan DistrustFor { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>Share by which every time above is made longer or shorter at random, so that children of one source do not move together. Default 0.2.</summary>
    public double Jitter { get; init; } = 0.2;

    /// <inheritdoc cref="EndpointTimes.MaxReturnAfter"/>
    internal TimeSpan MaxReturnAfter { get; init; } = new EndpointTimes().MaxReturnAfter;
}

/// <summary>
/// Which source a replica pulls from: an <see cref="EndpointSelector"/> that knows how far a source is behind the hub, and what was wrong with one.
/// Invariant: it never leaves a source that works unless another was seen to be better.
/// </summary>
internal sealed class SourceSelector(SourceOptions options, Random random)
{
    private readonly EndpointSelector _selector = new(
        new()
        {
            ReturnAfter = options.ReturnAfter, MaxReturnAfter = options.MaxReturnAfter, ProbePeriod = options.LookPeriod,
            Jitter = options.Jitter,
        },
        random);

    /// <summary>A source that works has the news of a neighbour within this time.</summary>
    private static readonly TimeSpan BehindAfter = TimeSpan.FromMilliseconds(500);

    private TimeSpan _upSince;
    private int _ups;
    private string? _better;
    private TimeSpan _heardAt;
    private TimeSpan? _age;
    private LogPosition _position;
    private bool _isPaused;

    // Since when the current source has not known its age, or has been too old.
    private TimeSpan? _staleSince;

    // When a neighbour was first seen to be ahead, since the current source last advanced.
    private TimeSpan? _behindAt;

    /// <summary>The source that is linked, or null.</summary>
    public string? Current => _selector.Current;

    /// <summary>What the current source has said last.</summary>
    internal LogPosition Position => _position;

    /// <summary>How many sources there are beside the current one.</summary>
    public int Others => _selector.Others;

    /// <summary>Sets the sources, best first.</summary>
    public void SetCandidates(IReadOnlyList<string> candidates) => _selector.SetEndpoints(candidates);

    /// <summary>
    /// The sources to try, best first. Those that are avoided come last, the one whose time is over first at their head; those that are
    /// distrusted do not come at all. Empty where all are distrusted.
    /// </summary>
    public IReadOnlyList<string> Order(TimeSpan now) => _selector.Order(now);

    /// <summary>A source is linked. The first two of a process are left sooner for a better one.</summary>
    public void OnUp(string source, TimeSpan now)
    {
        (_upSince, _heardAt, _age, _position, _staleSince) = (now, now, null, default, null);
        _selector.OnConnected(source, now, isReturn: source == _better, ++_ups <= 2 ? options.FirstReturnAfter : options.ReturnAfter);
        (_better, _behindAt, _isPaused) = (null, null, false);
    }

    /// <summary>The current source is not linked any more.</summary>
    public void OnLost(TimeSpan now) => _selector.OnLost(now, isFault: _better is null);

    /// <summary>What the current source says of itself.</summary>
    /// <param name="age">How long ago it was level with the hub; null where it does not know.</param>
    public void OnHeard(TimeSpan? age, LogPosition position, TimeSpan now)
    {
        (_heardAt, _position, _behindAt) = (now, position, position == _position ? _behindAt : null);
        _age = SourceAge.Known(age);
        _staleSince = _age is { } known && known <= options.StaleAfter ? null : _staleSince ?? now;
    }

    /// <summary>The same where the source is still of the history that it had.</summary>
    [OverloadResolutionPriority(-1)]
    public void OnHeard(TimeSpan? age, Revision revision, TimeSpan now) => OnHeard(age, _position with { Revision = revision }, now);

    /// <summary>Whether an operator has paused the current source. It is stale then, whatever its age.</summary>
    internal void SetPaused(bool isPaused) => _isPaused = isPaused;

    /// <summary>The current source was given up.</summary>
    public void OnLeft(string source, SourceFault fault, TimeSpan now)
    {
        var isDistrusted = fault is SourceFault.Damaged or SourceFault.Diverged or SourceFault.DivergedLast or SourceFault.Wrong;

        // A downstream is not a last resort either: it would be tried again at once for as long as the hub is down.
        _selector.Avoid(source, isDistrusted ? options.DistrustFor : options.AvoidFor, now, isDistrusted || fault == SourceFault.Cycle);
    }

    /// <summary>A source that is worth a look now, or null: a better one than the current, or any where the current is stale.</summary>
    public string? NextLook(TimeSpan now) => _selector.TakeProbes(now, IsStale(now), max: 1) is [var next] ? next : null;

    /// <summary>The others that are worth a look now because the current source has no leader or is silent, best first.</summary>
    internal IReadOnlyList<string> NextLooksInTrouble(TimeSpan now) => _selector.TakeProbes(now, isUnfit: true);

    /// <summary>The current source is given up for one that was seen to work.</summary>
    internal void OnFailover(string better, TimeSpan now)
    {
        if (Current is { } current)
        {
            OnLeft(current, SourceFault.Stale, now);
            _selector.OnFault(now);
            _selector.Forgive(better);
        }
    }

    /// <inheritdoc cref="EndpointSelector.Forgive"/>
    internal void Forgive(string source) => _selector.Forgive(source);

    /// <summary>A neighbour is ahead of this node, and a read has failed for it. Unless the source advances soon, it counts as stale for a while.</summary>
    internal void OnBehind(TimeSpan now) => _behindAt = now - _behindAt < 2 * options.LookPeriod + BehindAfter ? _behindAt : now;

    internal bool IsBehind(TimeSpan now) => now - _behindAt is { } since && since >= BehindAfter && since < 2 * options.LookPeriod + BehindAfter;

    internal bool IsStale(TimeSpan now) => _isPaused || AgeAt(now) > options.StaleAfter || IsBehind(now);

    /// <summary>Age of the current source now: what it said last, and the time since. One that never knew its age is as old as the link.</summary>
    private TimeSpan AgeAt(TimeSpan now) => _age is { } age ? age + (now - _heardAt) : now - (_staleSince ?? _upSince);

    /// <summary>
    /// What was seen of a source that was looked at; null where it did not answer. True: leave the current source, the other is better.
    /// </summary>
    public bool OnDescribed(string source, SourceDescription? seen, NodeId self, ClusterUuid cluster, TimeSpan now)
    {
        if (seen is null || Current is not { } current || source == current || !_selector.Contains(source))
        {
            return false;
        }

        if (seen.Node == self || (!cluster.IsNone && !seen.Cluster.IsNone && seen.Cluster != cluster))
        {
            OnLeft(source, SourceFault.Wrong, now);
            return false;
        }

        // Not now. It may be looked at again soon: a region that starts sorts itself out, and one that has not heard of a restore will.
        if (seen.Path.Contains(self) || seen.Cluster.IsNone || _position.History.Replaces(seen.Position.History))
        {
            return false;
        }

        var age = AgeAt(now);
        var theirs = SourceAge.Known(seen.Age);

        // Revisions of two histories say nothing of each other: the one that the hub was restored to is further.
        var isFurther = seen.Position.History.Replaces(_position.History)
            || seen.Position.Revision > _position.Revision
            || (seen.Position.Revision == _position.Revision && theirs is { } other
                && (_isPaused || other + (options.StaleAfter / 2) < age));
        if (isFurther && (IsStale(now) || (!_position.History.IsNone && seen.Position.History.Replaces(_position.History))))
        {
            OnLeft(current, SourceFault.Stale, now);
            _better = source;
            return true;
        }

        // A better one, by preference. It need not be as far: a relay is always a little behind the hub.
        var isBetter = _selector.RankOf(source) < _selector.RankOf(current) && theirs is { } fresh && fresh <= options.GoodAge;
        _better = isBetter ? source : _better;
        return isBetter;
    }
}
