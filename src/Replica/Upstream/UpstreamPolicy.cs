using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Lets <see cref="UpstreamChooser"/> decide for the link of a replica. Safe for concurrent use: the replica says at any time what it hears.</summary>
internal sealed partial class UpstreamPolicy(
    NodeId self, Func<IReadOnlyList<string>> candidates, HistoryFence fence, Func<ClusterUuid> cluster, SourceSelector choice, TimeProvider time,
    Func<string, bool>? isNeighbour = null)
    : GatewayPolicy(candidates, time)
{
    private static readonly TimeSpan DescribeTimeout = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly UpstreamChooser _chooser = new(self, choice, isNeighbour);
    private readonly HistoryFence _fence = fence;
    private TimeSpan _connectedAt;
    private LinkSession? _session;
    private (LinkSession? Session, TimeSpan RoundTrip) _standby;

    /// <summary>Which sources are of the newest history.</summary>
    public UpstreamHistory History { get; } = new(fence, isNeighbour ?? (static _ => false), time);

    /// <summary>True for the gateway of a node that pulls from this one.</summary>
    public Func<string, bool> IsDownstream { get; init; } = static _ => false;

    /// <summary>Asks the node of a session how it is as a source.</summary>
    public Func<LinkSession, Task<SourceDescription>> Describe { get; init; } =
        static session => session.Grains.GetGrain<ILogSourceGrain>(session.Hello.Node.Value).Describe().AsTask();

    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>Names the node whose snapshot is being received. The link stays with that node, or returns to it. Set before the start.</summary>
    public Func<NodeId?> SnapshotSource { get; set; } = static () => null;

    public TimeSpan ConnectedFor => Locked(() => Now - _connectedAt);

    public int Others => Locked(() => _chooser.Others);

    /// <inheritdoc cref="UpstreamConnection.RoundTrip"/>
    public TimeSpan? RoundTripOf(LinkSession session) =>
        Locked(() => ReferenceEquals(_standby.Session, session) ? _standby.RoundTrip : (TimeSpan?)null);

    /// <inheritdoc cref="UpstreamChooser.StandingOf"/>
    public SourceStanding StandingOf(string linked) => Locked(() => _chooser.StandingOf(linked, IsDownstream, Now));

    /// <inheritdoc cref="UpstreamChooser.Pin"/>
    public void Pin(string? gateway) => Locked(() => _chooser.Pin = gateway);

    /// <inheritdoc cref="UpstreamChooser.Excludes"/>
    public bool Excludes(string gateway) => Locked(() => _chooser.Excludes(gateway));

    /// <inheritdoc/>
    public override TimeSpan? Period => Locked(() => _chooser.Period);

    /// <inheritdoc/>
    public override IReadOnlyList<string> Order() => Locked(() => _chooser.Order(Gateways, IsDownstream, Now));

    /// <inheritdoc/>
    public override void OnFailed(string gateway) => OnLeft(gateway, SourceFault.Failing);

    /// <summary>The replica gave a source up.</summary>
    public void OnLeft(string gateway, SourceFault fault) => Locked(() => _chooser.OnLeft(gateway, fault, Now));

    /// <inheritdoc/>
    public override void OnConnected(LinkSession session, bool isReturn) => Locked(() =>
    {
        (_connectedAt, _session) = (Now, session);
        _chooser.OnConnected(session.Gateway, session.Hello.Role == NodeRole.Hub, Now);
    });

    /// <inheritdoc/>
    public override void OnLost() => Locked(() => _chooser.OnLost(Now));

    /// <inheritdoc cref="UpstreamChooser.ForgiveNeighbours"/>
    public void ForgiveNeighbours() => Locked(() => _chooser.ForgiveNeighbours(Gateways));

    /// <summary>Another node of the region is ahead of this one.</summary>
    public void OnBehind() => Locked(() => _chooser.OnBehind(Now));

    /// <summary>A source said how far it is.</summary>
    public void OnHeard(string gateway, TimeSpan? age, LogPosition position, bool isPaused = false)
    {
        // For every page.
        lock (_gate)
        {
            _chooser.OnHeard(gateway, age, position, Now, isPaused);
        }
    }

    /// <inheritdoc/>
    public override IReadOnlyList<string> TakeProbes(bool isFit)
    {
        _ = AskCurrentAsync(isUrgent: false);
        return Locked(() => WithSnapshot().TakeProbes(Gateways, IsDownstream, Now) is { Count: > 0 } probes
            ? probes
            : _chooser.TakeStandbys(IsDownstream, Now));
    }

    private UpstreamChooser WithSnapshot()
    {
        _chooser.Snapshot = SnapshotSource() is { } source ? (source, source == _session?.Hello.Node) : null;
        return _chooser;
    }

    private async Task AskCurrentAsync(bool isUrgent)
    {
        if (Locked(() => _chooser.TryAsk(isUrgent, Now) ? _session : null) is not { } session)
        {
            return;
        }

        SourceDescription? seen = null;
        try
        {
            seen = await Describe(session).WaitOrAbandonAsync(session).ConfigureAwait(false);
            _fence.HearDismissed(seen.Cluster, seen.Dismissed);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Whether its session is lost is found out by the heartbeat.
        }

        lock (_gate)
        {
            if (ReferenceEquals(session, _session))
            {
                _chooser.OnAsked(seen, Now);
            }
        }
    }

    /// <inheritdoc/>
    public override async Task<bool> IsBetterAsync(LinkSession other, CancellationToken stop)
    {
        if (IsStandby(other) && await RaceAsync(other, stop).ConfigureAwait(false))
        {
            LogRelayLags(Logger, other.Gateway);
            Locked(() => _chooser.OnRaceLost(other.Gateway, Now));
            return true;
        }

        var look = new SourceLook(other.Gateway, other.Hello.Role == NodeRole.Hub, Now);
        while (!other.Lost.IsCancellationRequested)
        {
            var seen = await Describe(other).WaitOrAbandonAsync(DescribeTimeout, Time, stop).ConfigureAwait(false);
            if (!Believes(other, seen))
            {
                return false;
            }

            if (Locked(() => WithSnapshot().IsBetter(look, seen, cluster(), Now)) is { } isBetter)
            {
                return isBetter;
            }

            await Task.Delay(UpstreamChooser.Tick, Time, stop).ConfigureAwait(false);
            var asked = AskCurrentAsync(isUrgent: true);
            if (look.Patience > TimeSpan.Zero)
            {
                await asked.WaitAsync(look.Patience, Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        return false;
    }

    private bool Believes(LinkSession other, SourceDescription seen)
    {
        _fence.HearDismissed(seen.Cluster, seen.Dismissed);
        return History.Learn(other, seen.Cluster, seen.Position.History) && !_fence.Excludes(seen.Cluster, seen.Position.History);
    }

    private bool IsStandby(LinkSession other) =>
        !other.Lost.IsCancellationRequested && Locked(() => WithSnapshot().IsStandby(other.Gateway, Gateways, Now));

    /// <summary>Waits for as long as a source is the standby. True if it has a revision that the relay does not deliver.</summary>
    private async Task<bool> RaceAsync(LinkSession standby, CancellationToken stop)
    {
        LogPosition Relay() => Locked(() => _chooser.Position);
        var race = new StandbyRace(self, Locked(() => _session!.Hello.Node));
        LogStandby(Logger, standby.Gateway);
        for (var asking = DescribeStandbyAsync(standby); IsStandby(standby); _ = AskCurrentAsync(isUrgent: false))
        {
            await ((Task)asking).WaitAsync(UpstreamChooser.Tick, Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            stop.ThrowIfCancellationRequested();
            if (!asking.IsCompleted)
            {
                continue;
            }

            var seen = asking.IsCompletedSuccessfully && Believes(standby, asking.Result) ? asking.Result : null;
            if (seen is not null && race.OnDescribed(seen, Relay(), cluster()))
            {
                return true;
            }

            await Task.Delay(seen is { IsFarAhead: false } ? StandbyRace.Step : UpstreamChooser.Tick, Time, stop).ConfigureAwait(false);
            for (; race.IsRunning; await Task.Delay(StandbyRace.Step, Time, stop).ConfigureAwait(false))
            {
                if (race.OnStep(Relay()))
                {
                    return true;
                }

                // If this node is paused or busy, no page tells that the relay has advanced.
                _ = race.IsRunning ? AskCurrentAsync(isUrgent: true) : null;
            }

            asking = AwaitChangeAsync(standby, Relay().Revision);
        }

        return false;
    }

    private static async Task<SourceDescription> AwaitChangeAsync(LinkSession standby, Revision revision) =>
        await standby.Grains.GetGrain<ILogHeadGrain>(standby.Hello.Node.Value).After(revision, CancellationToken.None).AsTask()
            .WaitOrAbandonAsync(standby).ConfigureAwait(false);

    /// <summary>A plain description does not say how much the relay lacks, so it starts no race.</summary>
    private async Task<SourceDescription> DescribeStandbyAsync(LinkSession standby)
    {
        // The first call also compiles code.
        await Describe(standby).WaitOrAbandonAsync(standby).ConfigureAwait(false);
        var began = Now;
        var seen = await Describe(standby).WaitOrAbandonAsync(standby).ConfigureAwait(false);
        Locked(() => _standby = (standby, Now - began));
        return seen with { IsFarAhead = true };
    }

    [LoggerMessage(4, LogLevel.Information, "Keeping a second connection to {Gateway}, in case the relay fails")]
    private static partial void LogStandby(ILogger logger, string gateway);

    [LoggerMessage(5, LogLevel.Information, "The relay has not delivered a change that {Gateway} has; replicating from there")]
    private static partial void LogRelayLags(ILogger logger, string gateway);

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
