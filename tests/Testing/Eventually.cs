using System.Runtime.CompilerServices;
using Quicksilver.Model;

namespace Quicksilver.Testing;

/// <summary>Polls with a deadline: the one way of tests to wait for what announces itself by no event.</summary>
public static class Eventually
{
    /// <summary>Far more than anything takes on a machine that others keep busy: what is right ends at once, and only what is wrong waits.</summary>
    public static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// What a call answers at last that has a limit of its own: seconds, which a busy machine may need for something else. It is made again where it was
    /// not answered in time, and until all is in the answer that must be.
    /// </summary>
    /// <param name="isWhole">Whether it is; null where every answer is one.</param>
    public static async Task<T> AnswerAsync<T>(
        Func<Task<T>> ask, string what, CancellationToken stop, Func<T, bool>? isWhole = null, [CallerFilePath] string file = "", [CallerLineNumber] int line = 0)
    {
        T? answer = default;
        object? last = null;
        await TrueAsync(
            async () =>
            {
                try
                {
                    last = answer = await ask();
                    return isWhole?.Invoke(answer) ?? true;
                }
                catch (QuicksilverException e) when (e.IsTransient)
                {
                    last = e.Message;
                    return false;
                }
            },
            what, stop, found: () => last, file: file, line: line);
        return answer!;
    }

    /// <summary>Gives a deadline to work that could wait for ever, as a hub member does for another one whose start has failed.</summary>
    public static async Task EndAsync(Func<CancellationToken, Task> work, string what, CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(ChildProcess.Limit);
        try
        {
            await work(limit.Token);
        }
        catch (OperationCanceledException e) when (limit.IsCancellationRequested && !stop.IsCancellationRequested)
        {
            throw new TimeoutException($"Waited {ChildProcess.Limit} for {what}.", e);
        }
    }

    /// <param name="found">What there is instead, for the message of a failure.</param>
    public static Task TrueAsync(
        Func<bool> condition, string what, CancellationToken stop, TimeSpan? deadline = null, Func<object?>? found = null,
        [CallerFilePath] string file = "", [CallerLineNumber] int line = 0) =>
        TrueAsync(() => Task.FromResult(condition()), what, stop, deadline, found, file, line);

    public static async Task TrueAsync(
        Func<Task<bool>> condition, string what, CancellationToken stop, TimeSpan? deadline = null, Func<object?>? found = null,
        [CallerFilePath] string file = "", [CallerLineNumber] int line = 0)
    {
        var limit = deadline ?? Deadline;
        var start = TimeProvider.System.GetTimestamp();
        while (true)
        {
            var begun = TimeProvider.System.GetTimestamp();
            if (await LookAsync())
            {
                return;
            }

            if (TimeProvider.System.GetElapsedTime(start) > limit)
            {
                throw new TimeoutException($"Waited {limit} for {what} ({Path.GetFileName(file)}:{line}){(found is null ? "" : $"; found {found()}")}.");
            }

            // A look that costs much, as one that connects to every node does, leaves what it waits for half of the time.
            var took = TimeProvider.System.GetElapsedTime(begun);
            await Task.Delay(took < Pause ? Pause : took < LongestPause ? took : LongestPause, stop);
        }

        // One look that never ended would hold up the whole run.
        async Task<bool> LookAsync()
        {
            var look = condition();
            try
            {
                return await look.WaitAsync(limit + Deadline, stop);
            }
            catch (TimeoutException e) when (!look.IsCompleted)
            {
                throw new TimeoutException($"Waited {limit + Deadline} for one look at {what} to end ({Path.GetFileName(file)}:{line}).", e);
            }
        }
    }
}
