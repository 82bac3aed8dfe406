using Microsoft.Extensions.Logging;
using Quicksilver.Core.Protocol;

namespace Quicksilver.Core;

/// <summary>
/// Keeps a session with a ready node that is in the region of the first link's node, and is not that node; or with a node of
/// another region, if it has <see cref="InPlaceOf"/>. Owns one loop, from <see cref="Start"/> to <see cref="DisposeAsync"/>.
/// Safe for concurrent use.
/// </summary>
/// <param name="dialer">Belongs to the first link.</param>
/// <param name="client">The client's session, which knows its cluster and the histories that a restore has replaced.</param>
internal sealed partial class SpareLink(
    ILink first, IReadOnlyList<string> gateways, IGatewayDialer dialer, Session client, TimeProvider time, ILogger logger)
    : IAsyncDisposable
{
    private const int TriesAtBalancer = 3;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(250);

    /// <summary>Between searches while a node is down or not ready. In a rolling restart, the next node stops soon after it is back.</summary>
    private static readonly TimeSpan PauseWhileDown = TimeSpan.FromSeconds(2);

    /// <summary>Between searches while the addresses lead to no other node of the region.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan InspectPeriod = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Longer than any call that is still on a released session.</summary>
    private static readonly TimeSpan DrainFor = TimeSpan.FromSeconds(15);

    private readonly CancellationTokenSource _stop = new();
    private readonly DrainingConnections _draining = new(time);

    /// <summary>The HTTP addresses at which different nodes have answered.</summary>
    private readonly HashSet<string> _balancers = [];
    private Task _loop = Task.CompletedTask;
    private volatile LinkSession? _session;
    private volatile FallbackNode? _fallback;
    private long _roundTripTicks;

    // Written by the loop.
    private volatile NodeHealth? _firstHealth;

    private enum Candidate
    {
        Usable,

        /// <summary>The node of the first link, or a node of the wrong region.</summary>
        Unsuitable,

        /// <summary>A node that does not answer, or is not ready.</summary>
        Down,
    }

    public Func<LinkSession, Task<NodeHealth>> Health { get; init; } = static session => session.AskHealthAsync();

    /// <summary>The spare in the first node's region. If it is set, this link has a session only while that one has none.</summary>
    public SpareLink? InPlaceOf { get; init; }

    /// <summary>Null without a session in another region.</summary>
    public FallbackNode? Fallback => Current is null ? null : _fallback;

    /// <summary>The session, or null while there is none.</summary>
    public LinkSession? Current => _session is { Lost.IsCancellationRequested: false } session ? session : null;

    /// <summary>True if the node of the first link was paused at the last inspection.</summary>
    public bool IsFirstPaused => _firstHealth?.Staleness == Staleness.Paused;

    /// <summary>The shortest time in which the node has answered a ping.</summary>
    public TimeSpan RoundTrip => new(Volatile.Read(ref _roundTripTicks));

    /// <summary>Begins the search after a delay. To be called at most once.</summary>
    public void Start(TimeSpan delay) => _loop = Task.Run(() => RunAsync(delay));

    private async Task RunAsync(TimeSpan delay)
    {
        await DelayAsync(delay, _stop.Token).ConfigureAwait(false);
        for (var pause = FirstPause; !_stop.IsCancellationRequested;)
        {
            var best = await SearchAsync().ConfigureAwait(false);
            var longest = best switch { Candidate.Usable => FirstPause, Candidate.Down => PauseWhileDown, _ => LongestPause };
            pause = pause < longest ? pause : longest;
            await DelayAsync(Backoff.Jittered(pause), _stop.Token).ConfigureAwait(false);
            pause *= 3;
        }
    }

    /// <summary>Tries the addresses in their order, and holds the first usable session for as long as it is usable.</summary>
    private async Task<Candidate> SearchAsync()
    {
        if (first.Current is not { } own || InPlaceOf?.Current is not null)
        {
            return Candidate.Down;
        }

        // The address of the first link comes last: it can lead to another node only if it is that of a load balancer.
        var result = Candidate.Unsuitable;
        foreach (var gateway in gateways.Select(GatewayAddress.Normalize).OrderBy(gateway => gateway == own.Gateway))
        {
            var candidate = await TryAsync(gateway, own).ConfigureAwait(false);
            if (candidate == Candidate.Usable || _stop.IsCancellationRequested)
            {
                return candidate;
            }

            result = candidate == Candidate.Down ? candidate : result;
        }

        return result;
    }

    private async Task<Candidate> TryAsync(string gateway, LinkSession own)
    {
        if (gateway == own.Gateway && own.IsDirect)
        {
            return Candidate.Unsuitable;
        }

        try
        {
            var found = await dialer.FindAsync([gateway], _stop.Token).ConfigureAwait(false);
            if (found is not { Gateway: not null, Probe.Hello: { } hello })
            {
                // Frequent probes would keep the node of the first link busy.
                var isOwnNodeBusy = found.IsBusy && gateway == own.Gateway && !_balancers.Contains(gateway);
                return found.IsWrongCounterpart || isOwnNodeBusy ? Candidate.Unsuitable : Candidate.Down;
            }

            var isOther = hello.Node != own.Hello.Node;
            if (isOther && gateway == own.Gateway && own.Node is GrpcCalls)
            {
                _balancers.Add(gateway);
            }

            if (!IsInWantedRegion(hello, own) || !(isOther || _balancers.Contains(gateway)))
            {
                return Candidate.Unsuitable;
            }

            // Behind a load balancer, the probe does not say which node a connection will reach.
            var tries = _balancers.Contains(gateway) ? TriesAtBalancer : 1;
            var candidate = Candidate.Unsuitable;
            for (; tries > 0 && candidate == Candidate.Unsuitable; tries--)
            {
                candidate = await ConnectAsync(found).ConfigureAwait(false);
            }

            return candidate;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            LogFailed(logger, gateway, e.Message);
            return Candidate.Down;
        }
    }

    private bool IsInWantedRegion(GatewayHello hello, LinkSession own) =>
        InPlaceOf is null ? hello.Region == own.Hello.Region : hello.Region != own.Hello.Region;

    /// <summary>Opens a session and, if it is usable, holds it.</summary>
    private async Task<Candidate> ConnectAsync(FoundGateway found)
    {
        var connection = dialer.Create(found);
        try
        {
            var session = await connection.OpenAsync(_stop.Token).ConfigureAwait(false);
            var candidate = await InspectAsync(session).ConfigureAwait(false);
            if (candidate == Candidate.Usable)
            {
                await HoldAsync(session).ConfigureAwait(false);
            }

            return candidate;
        }
        finally
        {
            var mayHaveCalls = Current is not null;
            _session = null;
            _draining.Add(connection, mayHaveCalls ? DrainFor : TimeSpan.Zero);
        }
    }

    /// <summary>Offers a session until it is lost or no longer usable. It stays while the first link has none, because it then takes all calls.</summary>
    private async Task HoldAsync(LinkSession session)
    {
        _fallback = InPlaceOf is null ? null : new(session, first, client, _firstHealth, Health, time);
        _session = session;
        LogOpen(logger, session.Gateway);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(session.Lost, _stop.Token);
        var (compared, inspectedAt) = (first.Current, time.GetTimestamp());
        while (!ended.IsCancellationRequested && InPlaceOf?.Current is null)
        {
            if (first.Current is { } own && (own != compared || time.GetElapsedTime(inspectedAt) >= InspectPeriod))
            {
                (compared, inspectedAt) = (own, time.GetTimestamp());
                if (await InspectAsync(session).ConfigureAwait(false) != Candidate.Usable)
                {
                    return;
                }
            }

            await DelayAsync(FirstPause, ended.Token).ConfigureAwait(false);
        }
    }

    private async Task<Candidate> InspectAsync(LinkSession session)
    {
        if (await AskAsync(session).ConfigureAwait(false) is not { NotReady: null } health || client.HasLeft(health.Context))
        {
            return Candidate.Down;
        }

        var asked = time.GetTimestamp();
        await session.Node.PingAsync().AsTask().WaitOrAbandonAsync(AskTimeout, time, _stop.Token).ConfigureAwait(false);
        var ticks = time.GetElapsedTime(asked).Ticks;
        Volatile.Write(ref _roundTripTicks, _session is null ? ticks : Math.Min(_roundTripTicks, ticks));

        // If the first link does not answer, the spare is needed most.
        if (first.Current is not { } own || await AskAsync(own).ConfigureAwait(false) is not { } ownHealth)
        {
            return client.Cluster.IsNone || client.Cluster == health.Context.Cluster ? Candidate.Usable : Candidate.Unsuitable;
        }

        _firstHealth = ownHealth;
        _fallback?.OnFirstAnswered(ownHealth);

        // A load balancer may have sent the probe, which got the hello, to another node than the connection.
        var isOther = (health.Node ?? session.Hello.Node.Value) != (ownHealth.Node ?? own.Hello.Node.Value);
        var isWanted = IsInWantedRegion(session.Hello, own) && health.Context.Cluster == ownHealth.Context.Cluster;
        return isOther && isWanted ? Candidate.Usable : Candidate.Unsuitable;
    }

    /// <summary>Null if the node does not answer.</summary>
    private async Task<NodeHealth?> AskAsync(LinkSession session)
    {
        try
        {
            return await Health(session).WaitOrAbandonAsync(AskTimeout, time, _stop.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }

    private async Task DelayAsync(TimeSpan delay, CancellationToken stop) =>
        await Task.Delay(delay, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _loop.ConfigureAwait(false);
        await _draining.DisposeAsync().ConfigureAwait(false);
        _stop.Dispose();
    }

    [LoggerMessage(1, LogLevel.Debug, "Gateway {Gateway} is the second node")]
    private static partial void LogOpen(ILogger logger, string gateway);

    [LoggerMessage(2, LogLevel.Debug, "Gateway {Gateway} cannot be the second node: {Why}")]
    private static partial void LogFailed(ILogger logger, string gateway, string why);
}
