using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>Lets <see cref="SourceSelector"/> decide for the link of a replica. Safe for concurrent use: the replica says at any time what it hears.</summary>
internal sealed class UpstreamPolicy(
    NodeId self, Func<IReadOnlyList<string>> candidates, HistoryFence fence, Func<ClusterUuid> cluster, SourceSelector choice, TimeProvider time)
    : GatewayPolicy(candidates, time)
{
    private static readonly TimeSpan DescribeTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(250);

    /// <summary>How long another source is watched while the current one is in trouble: an election ends within it.</summary>
    private static readonly TimeSpan WatchFor = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly SourcePulse _pulse = new();
    private TimeSpan _connectedAt;
    private LinkSession? _session;
    private bool _looksInTrouble;

    /// <summary>True for the gateway of a node that pulls from this one.</summary>
    public Func<string, bool> IsDownstream { get; init; } = static _ => false;

    /// <summary>Asks the node of a session how it is as a source.</summary>
    public Func<LinkSession, Task<SourceDescription>> Describe { get; init; } =
        static session => session.Grains.GetGrain<ILogSourceGrain>(session.Hello.Node.Value).Describe().AsTask();

    public TimeSpan ConnectedFor => Locked(() => Now - _connectedAt);

    public int Others => Locked(() => choice.Others);

    /// <inheritdoc/>
    public override TimeSpan? Period => Locked(() => IsWatched) ? Tick : TimeSpan.FromSeconds(1);

    /// <summary>Under the lock. The age of a replica says nothing so soon, and without another source there is nothing to choose.</summary>
    private bool IsWatched => _session?.Hello.Role == NodeRole.Hub && choice.Others > 0;

    /// <inheritdoc/>
    public override IReadOnlyList<string> Order() => Locked(() =>
    {
        choice.SetCandidates(Gateways);
        return choice.Order(Now);
    }).Where(gateway => !IsDownstream(gateway)).ToList();

    /// <inheritdoc/>
    public override void OnFailed(string gateway) => OnLeft(gateway, SourceFault.Failing);

    /// <summary>The replica gave a source up.</summary>
    public void OnLeft(string gateway, SourceFault fault) => Locked(() => choice.OnLeft(gateway, fault, Now));

    /// <inheritdoc/>
    public override void OnConnected(LinkSession session, bool isReturn) => Locked(() =>
    {
        (_connectedAt, _session) = (Now, session);
        _pulse.OnUp(Now);
        choice.OnUp(session.Gateway, Now);
    });

    /// <inheritdoc/>
    public override void OnLost() => Locked(() => choice.OnLost(Now));

    /// <summary>A source said how far it is.</summary>
    public void OnHeard(string gateway, TimeSpan? age, LogPosition position)
    {
        // For every page.
        lock (_gate)
        {
            if (choice.Current == gateway)
            {
                choice.OnHeard(age, position, Now);
                _pulse.OnPage(age, Now);
            }
        }
    }

    /// <inheritdoc/>
    public override IReadOnlyList<string> TakeProbes(bool isFit)
    {
        _ = AskCurrentAsync(isUrgent: false);
        return Locked(() =>
        {
            choice.SetCandidates(Gateways);
            _looksInTrouble = IsInTrouble;
            return _looksInTrouble ? choice.NextLooksInTrouble(Now) : choice.NextLook(Now) is { } look ? [look] : [];
        }).Where(gateway => !IsDownstream(gateway)).ToList();
    }

    /// <summary>Under the lock.</summary>
    private bool IsInTrouble => IsWatched && _pulse.Trouble(Now) is not null;

    /// <summary>If nothing is written, pages come only every few seconds: too rarely to tell that a member has lost its leader.</summary>
    private async Task AskCurrentAsync(bool isUrgent)
    {
        if (Locked(() => IsWatched && _pulse.TryAsk(Now, isUrgent) ? _session : null) is not { } session)
        {
            return;
        }

        SourceDescription? seen = null;
        try
        {
            seen = await Describe(session).WaitOrAbandonAsync(session).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Whether its session is lost is found out by the heartbeat.
        }

        lock (_gate)
        {
            if (!ReferenceEquals(session, _session))
            {
                return;
            }

            if (seen is null)
            {
                _pulse.OnNoAnswer(Now);
                return;
            }

            _pulse.OnAnswer(seen.Age, Now);
            choice.OnHeard(seen.Age, seen.Position, Now);
        }
    }

    /// <inheritdoc/>
    public override async Task<bool> IsBetterAsync(LinkSession other, CancellationToken stop)
    {
        var until = Now + WatchFor;
        for (var wasBetter = false; ;)
        {
            var seen = await Describe(other).WaitOrAbandonAsync(DescribeTimeout, Time, stop).ConfigureAwait(false);
            fence.HearFromUpstream(seen.Cluster, seen.Position.History);
            if (fence.Excludes(seen.Cluster, seen.Position.History))
            {
                return false;
            }

            lock (_gate)
            {
                if (!IsInTrouble || seen.Cluster.IsNone || seen.Cluster != cluster() || seen.Node == self)
                {
                    return IsPreferred(other, seen);
                }

                // Twice in a row, with a question to the current source in between: after an election, members learn of the leader one by one.
                var isBetter = _pulse.IsWorseThan(seen, self, Now);
                if (isBetter && wasBetter)
                {
                    _pulse.OnLeft(Now);
                    choice.OnFailover(other.Gateway, Now);
                    return true;
                }

                // Only a member is worth waiting for. A replica gets its news seconds later.
                if (!isBetter && (Now >= until || other.Hello.Role != NodeRole.Hub))
                {
                    return IsPreferred(other, seen);
                }

                wasBetter = isBetter;
            }

            await Task.Delay(Tick, Time, stop).ConfigureAwait(false);
            var asked = AskCurrentAsync(isUrgent: true);
            if (wasBetter)
            {
                // It may have a leader again by now. One that is silent still owes the last answer, and is not waited for.
                await asked.WaitAsync(SourcePulse.AskAfter, Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>Under the lock. Neither an election nor a member without a leader is a reason to fail back.</summary>
    private bool IsPreferred(LinkSession other, SourceDescription seen)
    {
        var isLeaderless = other.Hello.Role == NodeRole.Hub && seen.Age >= SourcePulse.MaxLeaderless;
        return (choice.IsStale(Now) || !(_looksInTrouble || isLeaderless)) && choice.OnDescribed(other.Gateway, seen, self, cluster(), Now);
    }

    private void Locked(Action action)
    {
        lock (_gate)
        {
            action();
        }
    }

    private T Locked<T>(Func<T> function)
    {
        lock (_gate)
        {
            return function();
        }
    }
}
