using System.Threading.Tasks.Sources;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>The router has found no change for a watch up to a revision, in the log of a store.</summary>
internal readonly record struct Unchanged(StoreProgress Store, Revision Until)
{
    /// <summary>False after a restore, a snapshot or a change of the replicated keyspaces: then it is another log.</summary>
    public static bool IsSameLog(StoreProgress earlier, StoreProgress later) =>
        earlier.Position.History == later.Position.History && earlier.Position.Log == later.Position.Log
        && earlier.FullCopies == later.FullCopies && earlier.Subscription.Equals(later.Subscription);

    /// <summary>The revision after which a watch must read the log of a View.</summary>
    public Revision Skip(Revision cursor, View view) =>
        Store is not null && Until > cursor && IsSameLog(Store, view.Progress) ? Until : cursor;
}

/// <summary>A watch in the <see cref="WatchRouter"/>: for one request, or for the life of a <see cref="LocalWatch"/>.</summary>
/// <param name="hasPrincipal">Whether a change of access rights wakes it.</param>
internal sealed class WaitingWatch(KeyspaceId keyspace, WatchPrefixes prefixes, bool hasPrincipal) : IValueTaskSource
{
    private const int Idle = 0;
    private const int Waiting = 1;
    private const int Woken = 2;

    private ManualResetValueTaskSourceCore<bool> _wait = new() { RunContinuationsAsynchronously = true };
    private int _state;

    public KeyspaceId Keyspace => keyspace;

    public WatchPrefixes Prefixes => prefixes;

    public bool HasPrincipal => hasPrincipal;

    /// <summary>Changes up to this revision do not wake it; null unless it is armed. Under the router's lock.</summary>
    public Revision? After { get; set; }

    /// <summary>Whether the router's index has it. Under the router's lock.</summary>
    public bool IsIndexed { get; set; }

    /// <summary>Set by the router when it stops looking for the watch's next change.</summary>
    public Unchanged Unchanged { get; set; }

    /// <summary>Whether its time ended the wait. A timer can fire a little before the clock says so.</summary>
    public bool IsTimedOut { get; private set; }

    public void Wake()
    {
        if (Interlocked.Exchange(ref _state, Woken) == Waiting)
        {
            _wait.SetResult(true);
        }
    }

    public CancellationTokenRegistration WakeOn(CancellationToken token) =>
        token.UnsafeRegister(static watch => ((WaitingWatch)watch!).Wake(), this);

    /// <summary>Forgets that it was woken. Not while it waits.</summary>
    public void Reset() => Interlocked.Exchange(ref _state, Idle);

    /// <summary>Returns when it is woken, or at once if it was since the last <see cref="Reset"/>.</summary>
    public ValueTask WaitAsync()
    {
        _wait.Reset();
        return Interlocked.CompareExchange(ref _state, Waiting, Idle) == Idle ? new(this, _wait.Version) : default;
    }

    /// <summary>Returns when it is woken, the time is over or it is cancelled. Never throws: most waits end by their time.</summary>
    public async ValueTask WaitAsync(TimeSpan timeout, TimeProvider time, CancellationToken cancellation, CancellationToken stopping)
    {
        using var timer = time.CreateTimer(static watch => ((WaitingWatch)watch!).TimeOut(), this, timeout, Timeout.InfiniteTimeSpan);
        using var cancelled = WakeOn(cancellation);
        using var stopped = WakeOn(stopping);
        await WaitAsync().ConfigureAwait(false);
    }

    public void GetResult(short token) => _wait.GetResult(token);

    public ValueTaskSourceStatus GetStatus(short token) => _wait.GetStatus(token);

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _wait.OnCompleted(continuation, state, token, flags);

    private void TimeOut()
    {
        IsTimedOut = true;
        Wake();
    }
}
