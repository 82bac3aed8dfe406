using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Finds out whether work waits long in the thread pool of this process. Answers then wait too, and the nodes are not at fault. It has
/// a thread of its own, because timers need the pool.
/// </summary>
internal static class ThreadPoolWatch
{
    /// <summary>Counted in steps and not by the clock, so that a suspended process does not count as starved.</summary>
    private const int StepsUntilStarved = 4;

    private static readonly TimeSpan s_step = TimeSpan.FromMilliseconds(250);

    private static bool s_isStarted;
    private static volatile bool s_isWaiting;
    private static long s_starvedAt;

    public static void Start()
    {
        if (!Interlocked.Exchange(ref s_isStarted, true))
        {
            new Thread(Run) { IsBackground = true, Name = "Quicksilver thread pool watch" }.UnsafeStart();
        }
    }

    public static bool WasStarvedWithin(TimeSpan time) =>
        Volatile.Read(ref s_starvedAt) is not 0 and var at && TimeProvider.System.GetElapsedTime(at) < time + s_step;

    /// <summary>Returns the same error with the application's share in it, if a call has run out of time while the pool was starved.</summary>
    public static QuicksilverException? Explain(QuicksilverException e, in Deadline deadline)
    {
        var isLate = e.Code is QuicksilverErrorCode.Unavailable or QuicksilverErrorCode.OutcomeUnknown or QuicksilverErrorCode.DeadlineExceeded;
        if (!isLate || !WasStarvedWithin(deadline.Limit) || KnownTexts.NamesStarvedPool(e.Message))
        {
            return null;
        }

        var message = $"{e.Message} {KnownTexts.StarvedPool} "
            + $"It has {ThreadPool.ThreadCount} threads, and {ThreadPool.PendingWorkItemCount} work items wait. "
            + "Await calls instead of blocking on them, or read from a live table.";
        return new(e.Code, message, e.Outcome, e.InnerException) { OperationId = e.OperationId, RetryAfter = e.RetryAfter, Position = e.Position };
    }

    private static void Run()
    {
        using var never = new ManualResetEventSlim();
        for (var steps = 0; ; never.Wait(s_step))
        {
            if (!s_isWaiting)
            {
                (s_isWaiting, steps) = (true, 0);
                ThreadPool.UnsafeQueueUserWorkItem(static _ => s_isWaiting = false, null);
            }
            else if (++steps >= StepsUntilStarved)
            {
                Volatile.Write(ref s_starvedAt, TimeProvider.System.GetTimestamp());
            }
        }
    }
}
