using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Grains;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Keeps a connection to one peer, and connects again when it is lost. Safe for concurrent use. Owns one loop, from <see cref="Start"/> to
/// <see cref="DisposeAsync"/>.
/// </summary>
internal sealed partial class PeerLink(NodeId node, PeerDialer dialer, Random random, TimeProvider time, ILogger logger) : IAsyncDisposable
{
    /// <summary>Between two attempts while callers want the peer, and while none does.</summary>
    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(100), MaxPause = TimeSpan.FromSeconds(2);

    /// <summary>How long a caller waits for a sign of life: in the first attempt, and after one has failed.</summary>
    private static readonly TimeSpan FirstWait = TimeSpan.FromSeconds(3), LaterWait = TimeSpan.FromSeconds(1);

    /// <summary>How much longer a caller waits for a peer that has answered the probe.</summary>
    private static readonly TimeSpan OpenWait = TimeSpan.FromSeconds(4);

    /// <summary>Longer than a restart takes.</summary>
    private static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource _stop = new();
    private readonly DrainingConnections _closing = new(time);
    private Task _loop = Task.CompletedTask;
    private volatile Attempt _attempt = new(isFirst: true);
    private volatile Peer? _peer;
    private volatile string? _startingStep;

    private sealed class Attempt(bool isFirst)
    {
        private volatile bool _hasAnswered;

        public bool IsFirst => isFirst;

        public bool HasAnswered { get => _hasAnswered; set => _hasAnswered = value; }

        public TaskCompletionSource Wanted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <summary>The peer if the link is up. If not, the next attempt is made early.</summary>
    public Peer? Current
    {
        get
        {
            if (_peer is { Lost.IsCancellationRequested: false } peer)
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
    public string? StartingStep => _startingStep;

    public void Start() => _loop = RunAsync();

    /// <inheritdoc cref="IPeerLinks.ConnectAsync"/>
    public async Task<Peer?> ConnectAsync()
    {
        if (Current is { } peer)
        {
            return peer;
        }

        var attempt = _attempt;
        await attempt.Ended.Task.WaitAsync(attempt.IsFirst ? FirstWait : LaterWait, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (attempt.HasAnswered)
        {
            await attempt.Ended.Task.WaitAsync(OpenWait, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return Current;
    }

    private async Task RunAsync()
    {
        // Off the scheduler of the grain that first asked for this peer.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        RequestContext.Clear();
        var (downSince, isReported) = (time.GetTimestamp(), false);
        while (!_stop.IsCancellationRequested)
        {
            var attempt = _attempt;
            var trouble = await UseOnceAsync(attempt, wasReported: isReported);
            _attempt = new(isFirst: false);
            attempt.Ended.TrySetResult();
            if (trouble is null)
            {
                (downSince, isReported) = (time.GetTimestamp(), false);
            }
            else if (!isReported && !_stop.IsCancellationRequested && dialer.NeedsLink(node) && time.GetElapsedTime(downSince) > ReportAfter)
            {
                LogUnreachable(node, Diagnosis.InShort(trouble));
                isReported = true;
            }

            await Task.Delay(MinPause * (0.5 + random.NextDouble()), time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await _attempt.Wanted.Task.WaitAsync(MaxPause, time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _attempt.Ended.TrySetResult();
    }

    /// <summary>Connects, and waits until the connection is lost. Returns why it could not connect, or null if it could.</summary>
    private async Task<string?> UseOnceAsync(Attempt attempt, bool wasReported)
    {
        IGatewayConnection? connection = null;
        try
        {
            var probe = await dialer.FindAsync(node, _stop.Token);
            _startingStep = probe.Starting;
            if (probe.Result != ProbeResult.Quicksilver)
            {
                return probe.Detail;
            }

            attempt.HasAnswered = true;
            connection = dialer.Create(probe);
            var peer = _peer = await dialer.IntroduceAsync(await connection.OpenAsync(_stop.Token), _stop.Token);
            attempt.Ended.TrySetResult();
            if (wasReported)
            {
                LogReachable(node);
            }

            using var ended = CancellationTokenSource.CreateLinkedTokenSource(peer.Lost, _stop.Token);
            await Task.Delay(Timeout.InfiniteTimeSpan, time, ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return e.Message;
        }
        finally
        {
            _peer = null;
            if (connection is not null)
            {
                _closing.Add(connection, TimeSpan.Zero);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _loop;
        await _closing.DisposeAsync();
    }

    [LoggerMessage(1, LogLevel.Warning, "Cannot reach the gateway port of {Node}, retrying: {Why}")]
    private partial void LogUnreachable(NodeId node, string why);

    [LoggerMessage(2, LogLevel.Information, "{Node} is reachable again")]
    private partial void LogReachable(NodeId node);
}
