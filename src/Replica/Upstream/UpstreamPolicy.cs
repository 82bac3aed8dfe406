using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>Lets <see cref="UpstreamChooser"/> decide for the link of a replica. Safe for concurrent use: the replica says at any time what it hears.</summary>
internal sealed class UpstreamPolicy(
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

    /// <summary>Which sources are of the newest history.</summary>
    public UpstreamHistory History { get; } = new(fence, isNeighbour ?? (static _ => false), time);

    /// <summary>True for the gateway of a node that pulls from this one.</summary>
    public Func<string, bool> IsDownstream { get; init; } = static _ => false;

    /// <summary>Asks the node of a session how it is as a source.</summary>
    public Func<LinkSession, Task<SourceDescription>> Describe { get; init; } =
        static session => session.Grains.GetGrain<ILogSourceGrain>(session.Hello.Node.Value).Describe().AsTask();

    /// <summary>Names the node whose snapshot is being received. The link stays with that node, or returns to it. Set before the start.</summary>
    public Func<NodeId?> SnapshotSource { get; set; } = static () => null;

    public TimeSpan ConnectedFor => Locked(() => Now - _connectedAt);

    public int Others => Locked(() => _chooser.Others);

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
        return Locked(() => WithSnapshot().TakeProbes(Gateways, IsDownstream, Now));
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
        var look = new SourceLook(other.Gateway, other.Hello.Role == NodeRole.Hub, Now);
        while (true)
        {
            var seen = await Describe(other).WaitOrAbandonAsync(DescribeTimeout, Time, stop).ConfigureAwait(false);
            _fence.HearDismissed(seen.Cluster, seen.Dismissed);
            if (!History.Learn(other, seen.Cluster, seen.Position.History) || _fence.Excludes(seen.Cluster, seen.Position.History))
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
