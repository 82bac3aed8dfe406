using Microsoft.Extensions.Logging;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Keeps one session with one of several gateways: connects to the first that answers, and to the next when that is lost. Its policy says in which
/// order, and may leave a gateway that works for a better one: over a second connection, which is open before the first one is left.
/// Invariant: it never leaves a session that works unless it has a better one.
/// Safe for concurrent use. Owns one loop, from <see cref="Start"/> to <see cref="DisposeAsync"/>.
/// </summary>
internal sealed partial class GatewayLink : ILink, IAsyncDisposable
{
    /// <summary>A session that ended sooner by itself was no good: its gateway would be chosen again at once, and again.</summary>
    private static readonly TimeSpan MinLife = TimeSpan.FromSeconds(2);

    /// <summary>Pause after an unexpected error.</summary>
    private static readonly TimeSpan AfterFailure = TimeSpan.FromSeconds(1);

    /// <summary>
    /// A node that is starting is asked this many times less often. With TLS each question costs it a handshake, and all its clients ask.
    /// </summary>
    private const int StartingFactor = 4;

    private readonly GatewayPolicy _policy;
    private readonly IGatewayDialer _dialer;
    private readonly IReadOnlyList<string> _gateways;
    private readonly TimeSpan _retryPeriod;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stop = new();
    private readonly SessionSlot _slot;
    private readonly DrainingConnections _draining;
    private volatile Status _status = new("no connection attempt has finished yet");
    private volatile Open? _current;
    private volatile TaskCompletionSource _unreachable = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // What was logged since there was a session: once, not for every try.
    private readonly HashSet<string> _logged = [];
    private Task _loop = Task.CompletedTask;
    private bool _isStarted;
    private int _patience = 1;

    /// <summary>Makes a link, which does nothing until it is started. Throws <see cref="ArgumentException"/> where the options are not usable.</summary>
    /// <param name="order">The gateways that may be tried now, best first; asked before each try. Null: all of the options.</param>
    public GatewayLink(GatewayLinkOptions options, TimeProvider time, ILoggerFactory loggers, Func<IReadOnlyList<string>>? order = null)
        : this(
            Checked(options, time, loggers), new GatewayPolicy(order ?? (() => options.Gateways), time),
            OrleansTransport.Required.CreateDialer(options, time, loggers), time, loggers)
    {
    }

    /// <summary>A link of a client with several gateways, as <see cref="ReadinessPolicy"/> says.</summary>
    internal static GatewayLink ToReadyNode(
        GatewayLinkOptions options, TimeSpan returnAfter, Func<ClusterUuid> own, Random random, IGatewayDialer dialer, TimeProvider time, ILoggerFactory loggers,
        Func<AnswerContext, bool>? isReplaced = null, bool staysWhenPaused = false)
    {
        return new(
            Checked(options, time, loggers),
            new ReadinessPolicy(options.Gateways, returnAfter, static session => session.AskHealthAsync(), own, random, time, loggers.CreateLogger<ReadinessPolicy>())
            {
                IsReplaced = isReplaced, StaysWhenPaused = staysWhenPaused,
            },
            dialer, time, loggers);
    }

    /// <param name="dialer">How it gets to gateways.</param>
    internal GatewayLink(GatewayLinkOptions options, GatewayPolicy policy, IGatewayDialer dialer, TimeProvider time, ILoggerFactory loggers)
    {
        _policy = policy;
        _dialer = dialer;
        _gateways = options.Gateways;
        _retryPeriod = options.RetryPeriod;
        _time = time;
        _logger = loggers.CreateLogger<GatewayLink>();
        _slot = new(time);
        _draining = new(time);
    }

    /// <summary>A connection with its session.</summary>
    private sealed record Open(IGatewayConnection Connection, LinkSession Session)
    {
        public bool IsDropped { get; set; }

        public bool IsLeftByChoice { get; set; }
    }

    /// <summary>Why there is no session.</summary>
    /// <param name="Trouble">For people.</param>
    /// <param name="Failure">What a caller hears whose time is over; null: that no gateway is reachable.</param>
    private sealed record Status(string Trouble, string? Failure = null, bool IsWrongCounterpart = false, bool IsStarting = false);

    /// <summary>The session, or null while there is none.</summary>
    public LinkSession? Current => _slot.Current;

    /// <summary>Why there is no session, for people.</summary>
    public string Trouble => _status.Trouble;

    /// <inheritdoc/>
    public string? Outage => Current is null ? Failure(_status).Message : null;

    /// <inheritdoc/>
    public Task Unreachable => _unreachable.Task;

    /// <inheritdoc/>
    public TimeSpan? SinceFirstTurn => _dialer.SinceFirstTurn;

    internal static GatewayLinkOptions Checked(GatewayLinkOptions options, TimeProvider time, ILoggerFactory loggers)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(time);
        ArgumentNullException.ThrowIfNull(loggers);
        return options.Problem() is { } problem ? throw new ArgumentException($"Invalid connection options: {problem}.", nameof(options)) : options;
    }

    /// <summary>Begins to look for a gateway. Throws <see cref="InvalidOperationException"/> the second time: there is one loop.</summary>
    public void Start()
    {
        ObjectDisposedException.ThrowIf(_stop.IsCancellationRequested, this);
        if (Interlocked.Exchange(ref _isStarted, true))
        {
            throw new InvalidOperationException("The connection was already started.");
        }

        _status = new("none has answered yet");
        _loop = RunAsync();
    }

    /// <summary>
    /// Waits for a session. Throws <see cref="QuicksilverException"/> when <paramref name="timeout"/> passes first: NotAGateway
    /// where something else answers at every address, else Unavailable. Does not wait that long where every gateway and this client refuse each other. Throws <see cref="ObjectDisposedException"/> once it is closed.
    /// </summary>
    public ValueTask<LinkSession> ConnectAsync(TimeSpan timeout, CancellationToken cancellation) =>
        Current is { } session ? new(session) : WaitAsync(timeout, cancellation);

    private async ValueTask<LinkSession> WaitAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            return await _slot.WaitAsync(timeout, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException e)
        {
            throw Failure(_status, e);
        }
    }

    private QuicksilverException Failure(Status status, Exception? e = null) =>
        new(status.IsWrongCounterpart ? QuicksilverErrorCode.NotAGateway : QuicksilverErrorCode.Unavailable,
            status.Failure ?? $"No Quicksilver gateway is reachable: {status.Trouble}. Check the addresses ({string.Join(", ", _gateways)}) and that the cluster is running.",
            WriteOutcome.NotCommitted, e);

    /// <summary>As <see cref="Drop"/>, for a session that works. Its end is not logged as a loss.</summary>
    internal void LeaveByChoice(LinkSession session)
    {
        if (_current is { } current && current.Session == session)
        {
            current.IsLeftByChoice = true;
        }

        Drop(session);
    }

    /// <summary>Gives up a session, where it is still the one; the next gateway is chosen anew.</summary>
    /// <param name="preferred">A gateway that was just seen to be usable: it is not avoided for what it did before. Null where there is none.</param>
    public void Drop(LinkSession session, string? preferred = null)
    {
        ArgumentNullException.ThrowIfNull(session);
        if (preferred is not null)
        {
            _policy.OnProven(preferred);
        }

        if (_current is { } current && current.Session == session)
        {
            current.IsDropped = true;
            current.Connection.Drop();
        }
    }

    private async Task RunAsync()
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        while (!_stop.IsCancellationRequested)
        {
            var began = _time.GetTimestamp();
            try
            {
                if (_current is { } current)
                {
                    await StayAsync(current).ConfigureAwait(false);
                }
                else
                {
                    await ConnectAsync().ConfigureAwait(false);
                }
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // Without the loop there would never be a session again.
                if (!_stop.IsCancellationRequested)
                {
                    LogUnexpected(e);
                    await DelayAsync(AfterFailure, _stop.Token).ConfigureAwait(false);
                }
            }

            if (_current is null)
            {
                await _policy.BeforeRetryAsync(_stop.Token).ConfigureAwait(false);
            }

            // A gateway that answers and hangs up at once must not be asked without a pause.
            var period = _status.IsStarting ? _retryPeriod * StartingFactor : _retryPeriod;
            if (_current is null && _time.GetElapsedTime(began) < period)
            {
                await DelayAsync(Backoff.Jittered(period), _stop.Token).ConfigureAwait(false);
            }
        }
    }

    /// <summary>One try to connect to a gateway.</summary>
    private async Task ConnectAsync()
    {
        if (_policy.Order() is not { Count: > 0 } order)
        {
            _status = new("every gateway was rejected recently, see the log; retrying");
            return;
        }

        Task<FoundGateway> finding;
        using ((_time as StartClock)?.Pause(isLast: false))
        {
            // Not awaited here: the wait for an answer counts.
            finding = _dialer.FindAsync(order, _patience, _stop.Token);
        }

        var found = await finding.ConfigureAwait(false);
        _patience = found.IsBusy ? Math.Min(2 * _patience, ProbeLimit.MaxPatience) : 1;
        if (found.Gateway is not { } gateway)
        {
            _status = new(found.Problem, found.Failure, found.IsWrongCounterpart, found.IsStarting);
            if (!found.IsBusy)
            {
                _unreachable.TrySetResult();
            }

            if (_logged.Add(""))
            {
                LogNobody(found.Problem);
            }

            if (found.IsRefused)
            {
                // Waiting does not help: somebody has to change a certificate.
                _slot.Refuse(Failure(_status));
            }

            return;
        }

        _status = new(
            $"{gateway} answers, and no call could be made yet",
            $"The connection to the gateway was not complete in time: {gateway} answers, and no call could be made yet. This machine or the node may be busy: try again, or allow more time."
            + (_dialer is ApiDialer ? "" : " If that address is a load balancer, use the HTTP ports of the nodes."));
        if (await OpenAsync(found, _stop.Token).ConfigureAwait(false) is { } open)
        {
            LogUp(gateway, open.Session.Hello.Node.Value, open.Session.Hello.Region.Value);
            _status = new(
                $"the node of {gateway} is not ready",
                "A gateway is reachable, but no node reported that it is ready in time. Retry, or set a longer deadline.");
            _logged.Clear();
            _unreachable = _unreachable.Task.IsCompleted ? new(TaskCreationOptions.RunContinuationsAsynchronously) : _unreachable;
            _current = open;
            _policy.OnConnected(open.Session, isReturn: false);
        }
    }

    private async Task<Open?> OpenAsync(FoundGateway found, CancellationToken stop)
    {
        var gateway = found.Gateway!;
        using var starting = (_time as StartClock)?.Pause(isLast: true);
        var connection = _dialer.Create(found);
        try
        {
            return new(connection, await connection.OpenAsync(stop).ConfigureAwait(false));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            connection.Drop();
            _draining.Add(connection, TimeSpan.Zero);
            if (!stop.IsCancellationRequested)
            {
                _policy.OnFailed(gateway);
                _status = new($"the connection to {gateway} failed ({e.Message})");
                if (_logged.Add(e.Message))
                {
                    LogFailed(gateway, e.Message.TrimEnd('.'));
                }
            }

            return null;
        }
    }

    /// <summary>Uses a session until it is lost, or there is a better one.</summary>
    private async Task StayAsync(Open current)
    {
        var session = current.Session;
        var since = _time.GetTimestamp();
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(session.Lost, _stop.Token);
        if (_slot.Current == session)
        {
            // It was inspected before it was chosen.
            await PauseAsync(ended.Token).ConfigureAwait(false);
        }

        while (!ended.IsCancellationRequested)
        {
            var isFit = await _policy.IsFitAsync(session, isUsed: _slot.Current == session, ended.Token).ConfigureAwait(false);
            if (isFit)
            {
                Use(session, ended.Token);
            }

            if (_policy.TakeProbes(isFit) is { Count: > 0 } probes)
            {
                var search = FindBetterAsync(probes, ended.Token);
                if (_slot.Current != session)
                {
                    var left = _policy.HoldBackFor - _time.GetElapsedTime(since);
                    await Task.WhenAny(search, DelayAsync(left > TimeSpan.Zero ? left : TimeSpan.Zero, ended.Token)).ConfigureAwait(false);
                }

                if (!search.IsCompleted)
                {
                    Use(session, ended.Token);
                }

                if (await search.ConfigureAwait(false) is { } better)
                {
                    Replace(current, better);
                    return;
                }
            }

            Use(session, ended.Token);
            await PauseAsync(ended.Token).ConfigureAwait(false);
        }

        // Order matters: first nobody new gets the session, then its connection is closed.
        _slot.Clear();
        _current = null;
        _draining.Add(current.Connection, TimeSpan.Zero);
        if (!_stop.IsCancellationRequested)
        {
            _status = new($"the connection to {session.Gateway} was lost");
            if (!current.IsLeftByChoice)
            {
                LogLost(session.Gateway);
            }

            _policy.OnLost();
            if (!current.IsDropped && _time.GetElapsedTime(since) < MinLife)
            {
                _policy.OnFailed(session.Gateway);
            }
        }
    }

    private Task PauseAsync(CancellationToken ended) => DelayAsync(_policy.Period ?? Timeout.InfiniteTimeSpan, ended);

    private async Task DelayAsync(TimeSpan time, CancellationToken ended) =>
        await Task.Delay(time, _time, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private void Use(LinkSession session, CancellationToken ended)
    {
        if (_slot.Current != session && !ended.IsCancellationRequested)
        {
            _slot.Set(session);
        }
    }

    /// <summary>A session with the first of some gateways that the policy finds better than the current one; null where there is none.</summary>
    private async Task<Open?> FindBetterAsync(IReadOnlyList<string> gateways, CancellationToken stop)
    {
        var left = gateways.ToList();
        while (left.Count > 0 && await FindAsync(left, stop).ConfigureAwait(false) is { Gateway: { } gateway } found)
        {
            left.Remove(gateway);
            if (await OpenAsync(found, stop).ConfigureAwait(false) is { } other)
            {
                if (await IsBetterAsync(other, stop).ConfigureAwait(false))
                {
                    return other;
                }

                _draining.Add(other.Connection, TimeSpan.Zero);
            }
        }

        return null;
    }

    /// <summary>Null where the search was stopped.</summary>
    private async Task<FoundGateway?> FindAsync(IReadOnlyList<string> gateways, CancellationToken stop)
    {
        try
        {
            return await _dialer.FindAsync(gateways, stop).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return null;
        }
    }

    private async Task<bool> IsBetterAsync(Open other, CancellationToken stop)
    {
        try
        {
            return await _policy.IsBetterAsync(other.Session, stop).ConfigureAwait(false) && !stop.IsCancellationRequested;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (!stop.IsCancellationRequested)
            {
                _policy.OnFailed(other.Session.Gateway);
                LogNotBetter(other.Session.Gateway, e.Message);
            }

            return false;
        }
    }

    private void Replace(Open current, Open better)
    {
        // Order matters: nobody new gets the old session when its connection begins to close.
        _current = better;
        _slot.Set(better.Session);
        _policy.OnConnected(better.Session, isReturn: true);
        _draining.Add(current.Connection, _policy.DrainFor);
        LogBetter(better.Session.Gateway, current.Session.Gateway);
    }

    public async ValueTask DisposeAsync()
    {
        if (_stop.IsCancellationRequested)
        {
            return;
        }

        await _stop.CancelAsync().ConfigureAwait(false);
        await _loop.ConfigureAwait(false);
        if (_current is { } current)
        {
            _slot.Clear();
            _current = null;
            _draining.Add(current.Connection, TimeSpan.Zero);
        }

        await _draining.DisposeAsync().ConfigureAwait(false);
        (_dialer as IDisposable)?.Dispose();
        _slot.Close(new ObjectDisposedException(nameof(GatewayLink)));
        _stop.Dispose();
    }
}
