namespace Quicksilver.Core;

/// <summary>Tasks whose end is not waited for any more. How they end is nobody's business then, but somebody has to look.</summary>
internal static class AbandonedTask
{
    /// <summary>Looks at how it ends, whenever that is.</summary>
    public static void ObserveException(this Task left) =>
        _ = left.ContinueWith(static ended => _ = ended.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);

    /// <summary>As <see cref="Task.WaitAsync(TimeSpan, TimeProvider, CancellationToken)"/>; what is left by it is looked at. For where a call is rare.</summary>
    public static Task WaitOrAbandonAsync(this Task task, TimeSpan limit, TimeProvider time, CancellationToken stop)
    {
        task.ObserveException();
        return task.WaitAsync(limit, time, stop);
    }

    /// <summary>The answer to a call, until the session that it is made over is lost. For every call: only what is left costs something.</summary>
    public static async Task<T> WaitOrAbandonAsync<T>(this Task<T> call, LinkSession session)
    {
        try
        {
            return await call.WaitAsync(session.Lost).ConfigureAwait(false);
        }
        catch when (!call.IsCompleted)
        {
            call.ObserveException();
            throw;
        }
    }

    /// <summary>
    /// As above, also until a time is over or the caller gives up. Throws <see cref="TimeoutException"/>, which says why there was no answer, and
    /// <see cref="OperationCanceledException"/> where the caller has given up.
    /// </summary>
    public static async ValueTask<T> WaitOrAbandonAsync<T>(this Task<T> call, LinkSession session, TimeSpan limit, TimeProvider time, CancellationToken caller)
    {
        // Most callers cannot give up: a token of their own would cost each call more than its encoding.
        using var bound = caller.CanBeCanceled ? CancellationTokenSource.CreateLinkedTokenSource(caller, session.Lost) : null;
        try
        {
            return await call.WaitAsync(limit, time, bound?.Token ?? session.Lost).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (!caller.IsCancellationRequested)
        {
            call.ObserveException();
            throw new TimeoutException($"the connection to {session.Gateway} was lost", e);
        }
        catch (TimeoutException e) when (!call.IsCompleted)
        {
            call.ObserveException();
            throw new TimeoutException("the call timed out", e);
        }
        catch when (!call.IsCompleted)
        {
            call.ObserveException();
            throw;
        }
    }

    /// <inheritdoc cref="WaitOrAbandonAsync(Task, TimeSpan, TimeProvider, CancellationToken)"/>
    public static Task<T> WaitOrAbandonAsync<T>(this Task<T> task, TimeSpan limit, TimeProvider time, CancellationToken stop)
    {
        task.ObserveException();
        return task.WaitAsync(limit, time, stop);
    }
}
