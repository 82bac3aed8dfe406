using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// A watch of this process, which keeps its place in the router, its timer and its cancellation for its whole life. With thousands of
/// watches, making these for each answer costs more than the answer, mostly because they live long enough for the collector to move them.
/// </summary>
/// <param name="request">With eventual consistency, and the wait that this node permits.</param>
/// <param name="waiters">Limits the watches that wait.</param>
internal sealed class LocalWatch(
    WatchHandler handler, WaitingWatch watch, WatchRequest request, RevisionWaiters waiters, TimeProvider time,
    CancellationToken stopping, CancellationToken lost, CancellationToken cancellation) : ILocalWatch
{
    /// <summary>Waits end together at multiples of this, so that a thread wakes up for many watches and not for each.</summary>
    private const int TickMilliseconds = 100;

    private ITimer? _timer;
    private CancellationTokenRegistration _onStopping;
    private CancellationTokenRegistration _onLost;
    private CancellationTokenRegistration _onCancelled;

    /// <summary>Invariant: the watch has read up to here, and was armed before that read. Null if it must read before it waits.</summary>
    private LogPosition? _covered;

    private bool _isWaiting;
    private volatile bool _isTimedOut;

    /// <summary>True if an answer does not start the wait again.</summary>
    public bool HasOneWait { get; set; }

    public bool TryAnswer(LogPosition after, out WatchAnswer? answer)
    {
        answer = null;
        if (_isWaiting)
        {
            StopWaiting();
        }
        else
        {
            StartTimer();
            if (_covered == after && !_isTimedOut)
            {
                return !TryStartWaiting();
            }

            _covered = null;
        }

        // Before all that a wake-up can mean is checked, so that none is lost.
        watch.Reset();
        cancellation.ThrowIfCancellationRequested();
        var (from, isTimedOut) = (_covered ?? after, _isTimedOut);
        var unchanged = handler.Router.Arm(watch, from.Revision);
        var isEnding = stopping.IsCancellationRequested || lost.IsCancellationRequested;
        var read = isEnding ? null : handler.TryRead(watch, request, from, _covered is null ? default : unchanged);
        var isComplete = read is not null && read.To.Revision >= read.Context.Position.Revision;
        _covered = isComplete ? read!.To : null;
        if (read is { Changes.Length: > 0 } || (isComplete && isTimedOut))
        {
            answer = read;
            return true;
        }

        // A request reads on where a page has ended without a change, and lets other calls run between its pages.
        return !isComplete || !TryStartWaiting();
    }

    public ValueTask WaitAsync() => watch.WaitAsync();

    public void Dispose()
    {
        _timer?.Dispose();
        _onStopping.Unregister();
        _onLost.Unregister();
        _onCancelled.Unregister();
        handler.Router.Remove(watch);
        StopWaiting();
    }

    private void StartTimer()
    {
        if (_timer is null)
        {
            var never = Timeout.InfiniteTimeSpan;
            _timer = time.CreateTimer(static self => ((LocalWatch)self!).TimeOut(), this, never, never);
            _onStopping = watch.WakeOn(stopping);
            _onLost = watch.WakeOn(lost);
            _onCancelled = watch.WakeOn(cancellation);
        }
        else if (HasOneWait)
        {
            return;
        }

        var wait = (long)request.MaxWait.TotalMilliseconds;
        var end = (long)time.GetElapsedTime(0).TotalMilliseconds + wait;
        var early = wait > 2 * TickMilliseconds ? end % TickMilliseconds : 0;
        _isTimedOut = false;
        _timer.Change(TimeSpan.FromMilliseconds(wait - early), Timeout.InfiniteTimeSpan);
    }

    private void TimeOut()
    {
        _isTimedOut = true;
        handler.Router.Queue.Add(watch);
    }

    /// <summary>False if too many watches wait.</summary>
    private bool TryStartWaiting()
    {
        _isWaiting = waiters.TryEnter();
        _covered = _isWaiting ? _covered : null;
        return _isWaiting;
    }

    private void StopWaiting()
    {
        if (_isWaiting)
        {
            _isWaiting = false;
            waiters.Leave();
        }
    }
}
