namespace Quicksilver.Core;

/// <summary>
/// A call with commands that was sent a second time because its answer is late. Both copies have the same operation ids, so each command takes effect once.
/// Invariant: a refusal is reported only if both copies were refused. While one is unanswered it may still be committed, and the outcome is Unknown.
/// </summary>
internal static class RepeatedCall
{
    /// <summary>How long the first copy is awaited after the second was answered. It was sent seconds earlier, so it is probably lost.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    /// <summary>True if the answer of the other copy cannot change what the caller is told.</summary>
    public static bool IsSettled(CommitOutcome outcome) =>
        outcome.Kind is CommitKind.Committed or CommitKind.OperationIdReused or CommitKind.Invalid or CommitKind.Unknown;

    /// <summary>The answer to both copies together. Never throws for what became of them.</summary>
    /// <param name="early">Gets the answer that comes first: its settled outcomes need not wait for the other one.</param>
    public static async Task<CommitManyAnswer> AnswerAsync(
        Task<CommitManyAnswer> first, Task<CommitManyAnswer> second, int commands, Action<CommitManyAnswer> early, TimeProvider time)
    {
        var (original, copy) = (OutcomesAsync(first, commands), OutcomesAsync(second, commands));
        var sooner = await Task.WhenAny(original, copy).ConfigureAwait(false);
        var answer = await sooner.ConfigureAwait(false);
        early(answer);
        if (Array.TrueForAll(answer.Outcomes, IsSettled))
        {
            return answer;
        }

        // A node that has no room for the copy is slow, and probably still has the original.
        var later = sooner == original ? copy : original;
        var isLost = later == original && !Array.TrueForAll(answer.Outcomes, static outcome => outcome.Kind == CommitKind.Overloaded);
        await ((Task)later).WaitAsync(isLost ? Grace : Timeout.InfiniteTimeSpan, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var other = later.IsCompleted ? await later.ConfigureAwait(false) : new(CommitOutcome.Unknown.Repeat(commands), default);

        // A session takes the history of a commit from the context, so that must be the hub's if either copy was committed.
        var isCommittedLater = Array.Exists(other.Outcomes, static outcome => outcome.Kind == CommitKind.Committed);
        return new([.. answer.Outcomes.Zip(other.Outcomes, Combine)], isCommittedLater || answer.Context.Cluster.IsNone ? other.Context : answer.Context);
    }

    private static CommitOutcome Combine(CommitOutcome sooner, CommitOutcome later) => !IsSettled(sooner) && IsSettled(later) ? later : sooner;

    private static async Task<CommitManyAnswer> OutcomesAsync(Task<CommitManyAnswer> call, int commands)
    {
        try
        {
            var answer = await call.ConfigureAwait(false);
            return answer.Outcomes.Length == commands ? answer : new(CommitOutcome.Unknown.Repeat(commands), default);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return new(OrleansErrors.ToOutcome(e).Repeat(commands), default);
        }
    }
}
