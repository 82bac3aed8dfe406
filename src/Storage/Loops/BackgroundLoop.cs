using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Quicksilver.Storage;

/// <summary>
/// Repeats one step of periodic work, with a pause after each. Steps never overlap. A step lets out what it does not expect: the loop logs
/// it, retries, and shows in the node's status if it keeps failing. Safe for concurrent use.
/// Invariant: only a stop ends the loop.
/// </summary>
/// <param name="period">The pause after a step that fails, and after one that does not choose its own.</param>
/// <param name="logger">Null for <see cref="NodeLoops.Logger"/>.</param>
internal sealed class BackgroundLoop(LoopKind kind, TimeSpan period, TimeProvider time, ILogger? logger = null)
    : IAsyncDisposable, IDisposable
{
    /// <summary>If all hub members have the same trouble, the leadership goes round as slowly as this.</summary>
    public static readonly TimeSpan StuckAfter = TimeSpan.FromMinutes(5);

    /// <summary>A timer of the runtime takes 49 days at most, and a setting may say a year.</summary>
    private static readonly TimeSpan MaxTimer = TimeSpan.FromDays(30);

    // Not disposed: late callers still read its token, and it holds nothing that has to be given back.
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly LoopFailures _failures = new(kind, time);
    private readonly Lock _gate = new();
    private NodeLoops? _node;
    private ITimer? _timer;
    private TimeSpan _restOfPause;
    private TimeSpan _stuckAfter = StuckAfter;
    private bool _isStepping;
    private bool _isWoken;

    public LoopKind Kind => kind;

    /// <inheritdoc cref="LoopFailures.Lasting"/>
    public (TimeSpan For, string Error)? Failure => _failures.Lasting;

    /// <summary>The token that the steps get.</summary>
    public CancellationToken Stopping => _stop.Token;

    /// <summary>Complete before the start, and when the last step has ended after a stop. Never faults.</summary>
    public Task Completion => _timer is null ? Task.CompletedTask : _ended.Task;

    /// <summary>Called with the last exception after each <see cref="StuckAfter"/> without a good step.</summary>
    public Action<Exception>? OnStuck { get; set; }

    /// <summary>Runs as the first part of each step. Tests throw from it.</summary>
    public Action? BeforeStep { get; set; }

    private ILogger Logger => logger ?? _node?.Logger ?? NullLogger.Instance;

    /// <summary>Takes a step after each period. Does nothing if the loop was started or stopped before.</summary>
    public void Start(NodeLoops node, Action step) => Start(node, _ =>
    {
        step();
        return Task.CompletedTask;
    });

    /// <inheritdoc cref="Start(NodeLoops, Action)"/>
    public void Start(NodeLoops node, Func<CancellationToken, Task> step) => Start(node, period, async stop =>
    {
        await step(stop).ConfigureAwait(false);
        return period;
    });

    /// <param name="node">Null if the node has no store yet; see <see cref="ReportTo"/>.</param>
    /// <param name="first">The pause before the first step.</param>
    /// <param name="step">Returns the pause before the next one. <see cref="TimeSpan.MaxValue"/> waits for <see cref="Wake"/>.</param>
    public void Start(NodeLoops? node, TimeSpan first, Func<CancellationToken, ValueTask<TimeSpan>> step)
    {
        lock (_gate)
        {
            if (_timer is not null || _stop.IsCancellationRequested)
            {
                return;
            }

            // The loop outlives the call that starts it, and must not keep its trace.
            using (ExecutionContext.SuppressFlow())
            {
                _timer = time.CreateTimer(unused => _ = RunAsync(step), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            }

            ReportTo(node);
            Pause(first);
        }
    }

    /// <summary>Enters a running loop in the status of a node.</summary>
    public void ReportTo(NodeLoops? node)
    {
        _node = node;
        node?.Add(this);
    }

    /// <summary>Ends the pause. If a step is running, the next one follows at once.</summary>
    public void Wake()
    {
        lock (_gate)
        {
            _isWoken = true;
            if (!_isStepping && !_stop.IsCancellationRequested)
            {
                Pause(TimeSpan.Zero);
            }
        }
    }

    private void Pause(TimeSpan pause)
    {
        _restOfPause = pause > MaxTimer ? pause - MaxTimer : TimeSpan.Zero;
        _timer?.Change(pause > TimeSpan.Zero ? pause - _restOfPause : TimeSpan.Zero, Timeout.InfiniteTimeSpan);
    }

    private async Task RunAsync(Func<CancellationToken, ValueTask<TimeSpan>> step)
    {
        if (!TryBeginStep())
        {
            return;
        }

        var pause = period;
        try
        {
            BeforeStep?.Invoke();
            pause = await step(_stop.Token).ConfigureAwait(false);
            _stuckAfter = StuckAfter;
            _failures.OnSucceeded(Logger);
        }
        catch (Exception) when (_stop.IsCancellationRequested)
        {
            // The step was cancelled, or the store was closed first.
        }
        catch (Exception e)
        {
            // Even a lack of memory: it passes, and nothing else would do this work.
            _failures.OnFailed(e, Logger);
            if (Failure is { } failure && failure.For >= _stuckAfter)
            {
                _stuckAfter = failure.For + StuckAfter;
                OnStuck?.Invoke(e);
            }
        }
        finally
        {
            // Even if the logger throws.
            EndStep(pause);
        }
    }

    private bool TryBeginStep()
    {
        lock (_gate)
        {
            if (_isStepping || _stop.IsCancellationRequested)
            {
                return false;
            }

            if (_restOfPause > TimeSpan.Zero)
            {
                Pause(_restOfPause);
                return false;
            }

            (_isStepping, _isWoken) = (true, false);
            return true;
        }
    }

    private void EndStep(TimeSpan pause)
    {
        lock (_gate)
        {
            _isStepping = false;
            if (_stop.IsCancellationRequested)
            {
                _ended.TrySetResult();
            }
            else
            {
                Pause(_isWoken ? TimeSpan.Zero : pause);
            }
        }
    }

    /// <summary>Stops the loop without waiting for a running step. May be called more than once.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            // The token is cancelled on return, and its callbacks run outside of the lock.
            _ = _stop.CancelAsync();
            _timer?.Dispose();
            _node?.Remove(this);
            if (!_isStepping)
            {
                _ended.TrySetResult();
            }
        }
    }

    /// <summary>Stops the loop and waits for a running step. May be called more than once.</summary>
    public ValueTask DisposeAsync()
    {
        Dispose();
        return new(_ended.Task);
    }
}
