using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// The <see cref="GatewayLink"/> to one peer, and its policy: attempts are frequent only while callers want the peer, and a
/// caller waits for one attempt. Safe for concurrent use.
/// </summary>
internal sealed partial class PeerLink : GatewayPolicy, IAsyncDisposable
{
    /// <summary>Between two attempts while callers want the peer, and while none does.</summary>
    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(130), MaxPause = TimeSpan.FromSeconds(2);

    /// <summary>How long a caller waits for a sign of life: in the first attempt, and after one has failed.</summary>
    private static readonly TimeSpan FirstWait = TimeSpan.FromSeconds(3), LaterWait = TimeSpan.FromSeconds(1);

    /// <summary>How much longer a caller waits for a peer that has answered the probe.</summary>
    private static readonly TimeSpan OpenWait = TimeSpan.FromSeconds(4);

    /// <summary>Longer than a restart takes.</summary>
    private static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(30);

    private readonly PeerDialer _dialer;
    private readonly GatewayLink _link;
    private readonly ILogger _logger;
    private volatile Attempt _attempt = new(isFirst: true);
    private TimeSpan _downSince;
    private bool _isReported;

    public PeerLink(PeerDialer dialer, TimeProvider time, ILogger logger)
        : base(static () => [], time)
    {
        (_dialer, _logger, _downSince) = (dialer, logger, Now);

        // The log of the link would warn of every restart of a peer.
        _link = new(new() { Gateways = [], RetryPeriod = MinPause / 2 }, this, dialer, time, NullLoggerFactory.Instance);
    }

    private sealed class Attempt(bool isFirst)
    {
        public bool IsFirst => isFirst;

        public TaskCompletionSource Wanted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <summary>The peer if the link is up. If not, the next attempt is made early.</summary>
    public Peer? Current
    {
        get
        {
            if (_dialer.Peer is { Lost.IsCancellationRequested: false } peer)
            {
                return peer;
            }

            _attempt.Wanted.TrySetResult();
            return null;
        }
    }

    /// <inheritdoc cref="IPeerLinks.IsConnecting"/>
    public bool IsConnecting => _attempt is { IsFirst: true, Ended.Task.IsCompleted: false };

    /// <inheritdoc cref="IPeerLinks.StartingStepOf"/>
    public string? StartingStep => _dialer.StartingStep;

    /// <inheritdoc cref="PeerLinks.TroubleOf"/>
    public string? Trouble => IsConnecting ? null : Diagnosis.InShort(_link.Trouble);

    public void Start()
    {
        // Without the request context of the call that first asked for this peer.
        using var suppressed = ExecutionContext.SuppressFlow();
        _link.Start();
    }

    /// <inheritdoc cref="IPeerLinks.ConnectAsync"/>
    public async Task<Peer?> ConnectAsync()
    {
        if (Current is { } peer)
        {
            return peer;
        }

        var attempt = _attempt;
        await attempt.Ended.Task.WaitAsync(attempt.IsFirst ? FirstWait : LaterWait, Time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_dialer.HasAnswered)
        {
            await attempt.Ended.Task.WaitAsync(OpenWait, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return Current;
    }

    /// <summary>The dialer knows the address.</summary>
    public override IReadOnlyList<string> Order() => [_dialer.Node.Value];

    /// <summary>There is no other gateway to prefer.</summary>
    public override void OnFailed(string gateway)
    {
    }

    /// <inheritdoc/>
    public override void OnConnected(LinkSession session, bool isReturn)
    {
        _attempt.Ended.TrySetResult();
        if (_isReported)
        {
            LogReachable(_dialer.Node);
        }
    }

    /// <inheritdoc/>
    public override void OnLost() => (_downSince, _isReported) = (Now, false);

    /// <inheritdoc/>
    public override async Task BeforeRetryAsync(CancellationToken stop)
    {
        var ended = _attempt;
        _attempt = new(isFirst: false);
        ended.Ended.TrySetResult();
        if (!_isReported && !stop.IsCancellationRequested && Now - _downSince > ReportAfter)
        {
            LogUnreachable(_dialer.Node, Diagnosis.InShort(_link.Trouble));
            _isReported = true;
        }

        await Task.Delay(Backoff.Jittered(MinPause), Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _attempt.Wanted.Task.WaitAsync(MaxPause, Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public async ValueTask DisposeAsync()
    {
        await _link.DisposeAsync();
        _attempt.Ended.TrySetResult();
    }

    [LoggerMessage(1, LogLevel.Warning, "Cannot reach the gateway port of {Node}, retrying: {Why}. Start that node, or open its port. If it is gone for good, run 'qs node retire', or 'qs hub remove' for a hub member")]
    private partial void LogUnreachable(NodeId node, string why);

    [LoggerMessage(2, LogLevel.Information, "{Node} is reachable again")]
    private partial void LogReachable(NodeId node);
}
