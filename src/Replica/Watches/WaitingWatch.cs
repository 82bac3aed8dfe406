using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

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

/// <summary>One request of a watch, while the <see cref="WatchRouter"/> looks for its next change.</summary>
/// <param name="after">Changes up to this revision do not wake it.</param>
/// <param name="hasPrincipal">Whether a change of access rights wakes it.</param>
internal sealed class WaitingWatch(KeyspaceId keyspace, WatchPrefixes prefixes, Revision after, bool hasPrincipal)
{
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public KeyspaceId Keyspace => keyspace;

    public WatchPrefixes Prefixes => prefixes;

    public Revision After => after;

    public bool HasPrincipal => hasPrincipal;

    /// <summary>Set by the router when it lets go of the watch.</summary>
    public Unchanged Unchanged { get; set; }

    /// <summary>Whether its time ended the wait. A timer can fire a little before the clock says so.</summary>
    public bool IsTimedOut { get; private set; }

    public void Wake() => _ended.TrySetResult();

    /// <summary>Returns when it is woken, the time is over or it is cancelled. Never throws: most waits end by their time.</summary>
    public async ValueTask WaitAsync(TimeSpan timeout, TimeProvider time, CancellationToken cancellation, CancellationToken stopping)
    {
        using var timer = time.CreateTimer(TimeOut, this, timeout, Timeout.InfiniteTimeSpan);
        using var cancelled = cancellation.UnsafeRegister(Wake, this);
        using var stopped = stopping.UnsafeRegister(Wake, this);
        await _ended.Task.ConfigureAwait(false);
    }

    private static void Wake(object? watch) => ((WaitingWatch)watch!).Wake();

    private static void TimeOut(object? watch)
    {
        ((WaitingWatch)watch!).IsTimedOut = true;
        Wake(watch);
    }
}
