using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Sends the transactions of a list, and counts what the hub has answered.</summary>
internal sealed class ListCommitter(IKeyspace keyspace, ListSettings settings, CancellationToken cancellation)
{
    /// <summary>How long an ordinary transaction may take after a cancellation: its outcome is worth more than the time.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    public long Written { get; private set; }

    public long Unknown { get; private set; }

    public long Transactions { get; private set; }

    public Revision Revision { get; private set; }

    public Key? FailedKey { get; private set; }

    /// <summary>Calls may overlap.</summary>
    /// <param name="isBulk">True if a cancellation must end the upload at once.</param>
    public async Task<CommitResult> SendAsync(List<ListChange> changes, WriteOptions options, bool isBulk)
    {
        // Changes that were read ahead must not be written after a cancellation.
        cancellation.ThrowIfCancellationRequested();
        using var late = new CancellationTokenSource();
        using var cancelled = cancellation.Register(() => late.CancelAfter(Grace));
        var stop = isBulk ? cancellation : late.Token;
        var conditions = WithConditions(changes).Select(change => Condition.RevisionIs(change.Key, change.IfRevision!.Value)).ToList();
        var mutations = changes.ConvertAll(change => change.ToMutation(settings.Time));
        return settings.Commit is { } commit
            ? await commit(conditions, mutations, options, stop).ConfigureAwait(false)
            : await keyspace.CommitAsync(conditions, mutations, options, stop).ConfigureAwait(false);
    }

    /// <summary>Waits for a transaction, and counts it. Throws what its commit throws.</summary>
    public async Task CountAsync(List<ListChange> changes, Task<CommitResult> sent)
    {
        CommitResult result;
        try
        {
            result = await sent.ConfigureAwait(false);
        }
        catch (Exception e) when (CauseOf(e)?.Outcome == WriteOutcome.Unknown)
        {
            Unknown += changes.Count;
            throw;
        }

        if (result.Status == CommitStatus.ConditionFailed)
        {
            FailedKey ??= WithConditions(changes).ElementAt(result.FailedCondition).Key;
            return;
        }

        Revision = result.Revision > Revision ? result.Revision : Revision;
        if (result.Status == CommitStatus.Committed)
        {
            (Written, Transactions) = (Written + changes.Count, Transactions + 1);
        }

        settings.OnWritten?.Invoke(changes, result);
    }

    /// <summary>A cancellation has the outcome of its write inside.</summary>
    public static QuicksilverException? CauseOf(Exception failure) =>
        failure as QuicksilverException ?? failure.InnerException as QuicksilverException;

    private static IEnumerable<ListChange> WithConditions(List<ListChange> changes) =>
        changes.Where(change => change.IfRevision is not null);
}
