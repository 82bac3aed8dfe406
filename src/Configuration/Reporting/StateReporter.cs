using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text.Json.Nodes;

namespace Quicksilver.Configuration;

/// <summary>
/// Reports to the node of a follower which state the application uses, and whether it is healthy with it. No failure of a report reaches
/// the application. Safe for concurrent use.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The loop disposes its client, and a token source without a timer holds nothing.")]
internal sealed class StateReporter(SourcePlan plan)
{
    private const int MaxTextLength = 300;
    private const int TicksPerPeriod = 40;

    private static readonly TimeSpan s_requestLimit = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_stopLimit = TimeSpan.FromSeconds(2);

    private readonly string _id = RandomNumberGenerator.GetHexString(32, lowercase: true);
    private readonly NodeAccess _access = new(plan);
    private readonly CancellationTokenSource _stop = new();
    private Task _loop = Task.CompletedTask;
    private Action? _reload;
    private int _isStopped;

    // Written by the follower.
    private volatile State? _state;
    private volatile Uri? _endpoint;
    private volatile TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string? _crash;

    // Of the loop.
    private NodeClient? _client;
    private long _openedAt;
    private long? _reloadedAt;
    private Uri? _acceptedBy;
    private bool _wasHealthy;
    private bool _isLogged;
    private volatile bool _isFailing;

    private sealed record State(string Cursor, string? Problem);

    /// <param name="reload">Makes the follower load the keyspace again.</param>
    public void Start(Action reload)
    {
        if (!plan.Reports)
        {
            return;
        }

        AppDomain.CurrentDomain.UnhandledException += OnUnhandledException;
        AppDomain.CurrentDomain.ProcessExit += OnProcessExit;
        _reload = reload;
        _loop = Task.Run(RunAsync);
    }

    /// <summary>The consumer has been given a state, and has taken or rejected it.</summary>
    public void OnHanded(string cursor, string? problem)
    {
        _state = new(cursor, problem);
        _changed.TrySetResult();
    }

    /// <summary>That state is also the one of a later cursor. Not concurrently with <see cref="OnHanded"/>.</summary>
    public void OnProgress(string cursor) => _state = _state is { } state ? state with { Cursor = cursor } : null;

    public void OnFollowing(Uri endpoint)
    {
        if (_endpoint != endpoint)
        {
            _endpoint = endpoint;
            _changed.TrySetResult();
        }
    }

    private async Task RunAsync()
    {
        try
        {
            await plan.Host.Started.WaitAsync(_stop.Token).ConfigureAwait(false);
            while (true)
            {
                _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
                var (least, most) = await ReportAsync().ConfigureAwait(false);
                await Task.Delay(least, plan.Time, _stop.Token).ConfigureAwait(false);
                await _changed.Task.WaitAsync(most - least, plan.Time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        catch (OperationCanceledException)
        {
            // After a crash the node finds the reader silent, and knows why.
            if (_acceptedBy is { } node && _state is { } state)
            {
                await SendAsync(node, state with { Problem = _crash }, isShutdown: _crash is null).ConfigureAwait(false);
            }
        }
        finally
        {
            _client?.Dispose();
        }
    }

    /// <summary>Returns the time until the next report: after a change, and without one.</summary>
    private async Task<(TimeSpan Least, TimeSpan Most)> ReportAsync()
    {
        _stop.Token.ThrowIfCancellationRequested();
        var period = plan.ReportPeriod;
        if (_state is not { } state || _endpoint is not { } node)
        {
            return (TimeSpan.Zero, period);
        }

        // Invariant: the checks start after the consumer was given the state that is reported.
        state = state with { Problem = state.Problem ?? await plan.Host.CheckAsync(_stop.Token).ConfigureAwait(false) };
        _stop.Token.ThrowIfCancellationRequested();
        if (_acceptedBy is { } former && former != node)
        {
            // It may be in another region, which would find this reader silent.
            await SendAsync(former, state, isShutdown: true).ConfigureAwait(false);
            _acceptedBy = null;
        }

        var failure = await SendAsync(node, state, isShutdown: false).ConfigureAwait(false);
        if (failure is RefusedException { Status: < System.Net.HttpStatusCode.TooManyRequests } && _acceptedBy is null)
        {
            // Most likely a node of an older version.
            return (period * 6, period * 6);
        }

        _acceptedBy = failure is null ? node : _acceptedBy;
        var isFirstUnhealthy = _wasHealthy && state.Problem is not null;
        _wasHealthy = state.Problem is null;

        return (period / 10, isFirstUnhealthy ? period / 5 : NextAfter(period, plan.Time.GetUtcNow()));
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

    /// <summary>Returns the failure, or null. A stop does not cancel it: a late report would undo the shutdown.</summary>
    private async Task<Exception?> SendAsync(Uri node, State state, bool isShutdown)
    {
        var report = new JsonObject
        {
            ["id"] = _id, ["name"] = Truncate(plan.InstanceName), ["cursor"] = state.Cursor, ["healthy"] = state.Problem is null,
            ["problem"] = Truncate(state.Problem), ["shutdown"] = isShutdown,
        };
        using var limit = new CancellationTokenSource(isShutdown ? s_stopLimit : s_requestLimit);
        try
        {
            if (_client is null || _isFailing || _client.Endpoint != node
                || plan.Time.GetElapsedTime(_openedAt) >= KeyspaceFollower.StreamLife)
            {
                _client?.Dispose();
                (_client, _openedAt) = (_access.Open(node), plan.Time.GetTimestamp());
            }

            // Once in a period at most: a load balancer may have nodes that resolve the name differently.
            if (await _client.ReportAsync(report.ToJsonString(), limit.Token).ConfigureAwait(false) && !isShutdown
                && (_reloadedAt is not { } at || plan.Time.GetElapsedTime(at) >= plan.ReportPeriod))
            {
                _reloadedAt = plan.Time.GetTimestamp();
                _reload!();
            }

            _isFailing = false;
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _isFailing = true;
            if (!_isLogged && !isShutdown && !_stop.IsCancellationRequested)
            {
                _isLogged = true;
                plan.Logger.CannotReport(plan.Keyspace, node, e.GetBaseException().Message);
            }

            return e;
        }
    }

    private static string? Truncate(string? text) => text?.Length > MaxTextLength ? text[..MaxTextLength] : text;

    private void OnUnhandledException(object? sender, UnhandledExceptionEventArgs e) =>
        Stop($"The application stopped because of an unhandled {e.ExceptionObject.GetType().Name}.");

    private void OnProcessExit(object? sender, EventArgs e) => Stop();

    /// <summary>Sends the last report, and waits briefly for it. May be called twice.</summary>
    public void Stop(string? crash = null)
    {
        if (Interlocked.Exchange(ref _isStopped, 1) == 0)
        {
            AppDomain.CurrentDomain.UnhandledException -= OnUnhandledException;
            AppDomain.CurrentDomain.ProcessExit -= OnProcessExit;

            // 130 and 143 stand for SIGINT and SIGTERM.
            var code = Environment.ExitCode;
            _crash = crash ?? plan.Host.Crash ?? (code is 0 or 130 or 143 ? null : $"The application stopped with exit code {code}.");
            _ = _stop.CancelAsync();
            Task.WaitAny([_loop], _isFailing ? s_stopLimit / 10 : s_stopLimit);
        }
    }
}
