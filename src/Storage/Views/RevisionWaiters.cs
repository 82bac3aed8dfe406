using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>How a wait for a revision ended.</summary>
internal enum WaitResult
{
    Unspecified = 0,

    /// <summary>The revision, or a later one, is published.</summary>
    Reached = 1,

    /// <summary>The time passed first.</summary>
    TimedOut = 2,

    /// <summary>The room is full; there was no wait.</summary>
    Full = 3,
}

/// <summary>
/// A room in which reads, or long polls, wait for a revision. Bounded: beyond its capacity nobody is let in.
/// </summary>
internal sealed class RevisionWaiters(int capacity)
{
    private readonly Lock _gate = new();
    private readonly PriorityQueue<TaskCompletionSource<WaitResult>, long> _waiting = new();
    private long _published;
    private int _inside;
    private long _refused;

    /// <summary>How many were not let in, since the start.</summary>
    public long Refused => Volatile.Read(ref _refused);

    /// <summary>How many wait now.</summary>
    public int Inside => Volatile.Read(ref _inside);

    /// <summary>
    /// Waits until <paramref name="revision"/> or a later one is published, for at most <paramref name="timeout"/>.
    /// </summary>
    public async ValueTask<WaitResult> WaitAsync(Revision revision, TimeSpan timeout, TimeProvider time, CancellationToken cancellation)
    {
        if (Volatile.Read(ref _published) >= revision.Value)
        {
            return WaitResult.Reached;
        }

        if (timeout <= TimeSpan.Zero)
        {
            return WaitResult.TimedOut;
        }

        TaskCompletionSource<WaitResult> waiter;
        lock (_gate)
        {
            if (_published >= revision.Value)
            {
                return WaitResult.Reached;
            }

            if (!TryEnter())
            {
                return WaitResult.Full;
            }

            waiter = new(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Enqueue(waiter, revision.Value);
        }

        try
        {
            // No exception for a time-out: that is how most waits of an idle replica end.
            await using var timer = time.CreateTimer(End, waiter, timeout, Timeout.InfiniteTimeSpan).ConfigureAwait(false);
            await using var cancelled = cancellation.UnsafeRegister(Cancel, waiter).ConfigureAwait(false);
            return await waiter.Task.ConfigureAwait(false);
        }
        finally
        {
            Leave(waiter);
        }
    }

    /// <summary>
    /// Counts a caller that waits for something else than a revision, until <see cref="Leave()"/>. False if the room is full.
    /// </summary>
    internal bool TryEnter()
    {
        lock (_gate)
        {
            if (_inside >= capacity)
            {
                _refused++;
                return false;
            }

            _inside++;
            return true;
        }
    }

    internal void Leave()
    {
        lock (_gate)
        {
            _inside--;
        }
    }

    private static void End(object? waiter) => ((TaskCompletionSource<WaitResult>)waiter!).TrySetResult(WaitResult.TimedOut);

    private static void Cancel(object? waiter, CancellationToken cancellation) => ((TaskCompletionSource<WaitResult>)waiter!).TrySetCanceled(cancellation);

    /// <summary>Lets everybody go who waits for this revision or an earlier one.</summary>
    public void Publish(Revision revision) => Publish(revision, isRestart: false);

    /// <param name="isRestart">A new history begins, and its revisions may be lower: who waits for a later one waits on.</param>
    internal void Publish(Revision revision, bool isRestart)
    {
        List<TaskCompletionSource<WaitResult>>? ready = null;
        lock (_gate)
        {
            _published = isRestart ? revision.Value : Math.Max(_published, revision.Value);
            while (_waiting.TryPeek(out var waiter, out var wanted) && wanted <= _published)
            {
                _waiting.Dequeue();
                (ready ??= []).Add(waiter);
            }
        }

        ready?.ForEach(waiter => waiter.TrySetResult(WaitResult.Reached));
    }

    private void Leave(TaskCompletionSource<WaitResult> waiter)
    {
        lock (_gate)
        {
            _inside--;
            if (waiter.Task is not { IsCompletedSuccessfully: true, Result: WaitResult.Reached })
            {
                // Gave up: its place in the queue must not outlive it, or a thousand impatient readers would fill the room.
                _waiting.Remove(waiter, out _, out _);
            }
        }
    }
}
