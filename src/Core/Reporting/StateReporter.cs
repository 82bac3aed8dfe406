using System.Security.Cryptography;

namespace Quicksilver.Core;

/// <summary>
/// One part of a reader: settings, flags, a table, or the reads of a client. The parts of a host share a <see cref="ReaderLoop"/>, which
/// reports which state of a keyspace they use, and whether they are healthy with it. No failure of a report reaches the application.
/// Safe for concurrent use.
/// </summary>
/// <param name="source">If it is disposable, it is disposed after the last report.</param>
/// <param name="reader">What all its reports have in common.</param>
internal sealed class StateReporter(IReportSource source, StateReport reader, ReportingHost host, TimeSpan period, TimeProvider time)
{
    public static readonly TimeSpan DefaultPeriod = TimeSpan.FromSeconds(10);

    /// <summary>The longest time for which the first and the last report hold up the application.</summary>
    public static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(2);

    private const int TicksPerPeriod = 40;

    private readonly object _gate = new();
    private readonly TaskCompletionSource _first = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ReaderLoop? _loop;
    private volatile bool _isLoading;
    private volatile bool _isStopped;

    // Set before _isStopped.
    private long _stoppedAt;

    // Of the loop.
    private Task<bool>? _refresh;

    public IReportSource Source => source;

    public StateReport Reader => reader;

    public ReportingHost Host => host;

    /// <summary>Null before the start.</summary>
    public ReaderLoop? Loop { get => _loop; set => _loop = value; }

    /// <summary>Ends when the first report has arrived or failed. Until then, a crash of the application might go unnoticed.</summary>
    public Task FirstReport => _first.Task;

    public bool IsLoading => _isLoading;

    /// <summary>False if its node has not answered. The part then counts with its last state, but carries no report.</summary>
    public bool IsFresh { get; private set; }

    public bool IsStopped => _isStopped;

    public bool HasEnded => _ended.Task.IsCompleted;

    /// <summary>Why it has stopped, if that is a failure.</summary>
    public string? Crash { get; private set; }

    /// <param name="isLoading">True if the application cannot start before <see cref="OnLoaded"/>, even without a host.</param>
    public void Start(bool isLoading = false)
    {
        _isLoading = isLoading;
        AppDomain.CurrentDomain.UnhandledException += OnUnhandledException;
        AppDomain.CurrentDomain.ProcessExit += OnProcessExit;
        host.Started += Wake;
        host.Stopping += Stop;
        host.Readers.Join(this, period, time);
        _loop!.Tell(ReaderNews.State);
        if (host.IsStopping)
        {
            BeginStop(null);
        }
    }

    public void OnLoaded()
    {
        _isLoading = false;
        Wake();
    }

    /// <summary>The state, a fault or the node has changed, so the next report should come soon.</summary>
    public void Wake()
    {
        if (_loop is not { } loop)
        {
            return;
        }

        if (!FirstReport.IsCompleted && source.Newest is { } state && loop.HasReported(state.Copy))
        {
            OnReported();
        }

        loop.Tell(FirstReport.IsCompleted || source.Newest is null ? ReaderNews.State : ReaderNews.Start);
    }

    /// <summary>A node that hangs must not silence the other parts, so a late answer is left for the next report.</summary>
    public async Task RefreshAsync(CancellationToken stop)
    {
        // The application waits for the first report, so that takes what is known.
        _refresh ??= FirstReport.IsCompleted || source.Newest is null ? source.RefreshAsync(stop) : Task.FromResult(true);
        await ((Task)_refresh).WaitAsync(WaitLimit, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        (IsFresh, _refresh) = _refresh.IsCompleted ? (await _refresh.ConfigureAwait(false), null) : (false, _refresh);
    }

    public void OnReported() => _first.TrySetResult();

    public void OnEnded()
    {
        (source as IDisposable)?.Dispose();
        _first.TrySetResult();
        _ended.TrySetResult();
    }

    /// <summary>
    /// Between 0.875 and 1 period. It is random, because a change makes all instances report at the same time. It ends at a tick that all
    /// instances share, because a node spends more on waking up for each report than on the report.
    /// </summary>
    internal static TimeSpan NextAfter(TimeSpan period, DateTimeOffset now)
    {
        var tick = Math.Max(1, period.Ticks / TicksPerPeriod);
        return new((tick * RandomNumberGenerator.GetInt32(TicksPerPeriod * 9 / 10, TicksPerPeriod + 1)) - (now.UtcTicks % tick));
    }

    private void OnUnhandledException(object? sender, UnhandledExceptionEventArgs e) =>
        StopAll($"The application stopped because of an unhandled {e.ExceptionObject.GetType().Name}.");

    private void OnProcessExit(object? sender, EventArgs e) => StopAll(null);

    private void StopAll(string? crash) => Task.WaitAny([_ended.Task], BeginStop(crash, endsProcess: true));

    /// <summary>Sends the last report, and waits briefly for it. May be called twice.</summary>
    public void Stop() => Stop(null);

    /// <inheritdoc cref="Stop()"/>
    /// <param name="crash">Why the application ends, if that is a failure.</param>
    public void Stop(string? crash) => Task.WaitAny([_ended.Task], BeginStop(crash));

    /// <inheritdoc cref="Stop()"/>
    public async Task StopAsync() => await _ended.Task.WaitAsync(BeginStop(null)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Stops a part that the application may close at any time. During the start of its host, that is no sign of a failure.</summary>
    public Task CloseAsync()
    {
        if (!host.IsStopping)
        {
            MarkStopped(crash: null);
        }

        return StopAsync();
    }

    /// <summary>Returns how long to wait for the last report.</summary>
    private TimeSpan BeginStop(string? crash, bool endsProcess = false)
    {
        // 130 and 143 stand for SIGINT and SIGTERM.
        var code = Environment.ExitCode;
        crash ??= host.Crash ?? (code is 0 or 130 or 143 ? null : $"The application stopped with exit code {code}.");
        MarkStopped(crash);
        if (_loop is not { } loop)
        {
            return TimeSpan.Zero;
        }

        // All at once, or the others could report health checks that fail while the application drains.
        foreach (var part in endsProcess || host.IsStopping ? loop.Parts : [])
        {
            part.MarkStopped(crash);
        }

        loop.OnPartStopped();
        var left = (loop.IsFailing ? WaitLimit / 10 : WaitLimit) - TimeProvider.System.GetElapsedTime(_stoppedAt);
        return left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }

    private void MarkStopped(string? crash)
    {
        lock (_gate)
        {
            if (_isStopped)
            {
                return;
            }

            (Crash, _stoppedAt) = (crash, TimeProvider.System.GetTimestamp());
            _isStopped = true;
        }

        AppDomain.CurrentDomain.UnhandledException -= OnUnhandledException;
        AppDomain.CurrentDomain.ProcessExit -= OnProcessExit;
        host.Started -= Wake;
        host.Stopping -= Stop;
    }
}
