using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>
/// The hub judges each transaction, and a job may delete in many. So the job compares the guard of the keyspace with all its deletions
/// before it makes the first one.
/// </summary>
/// <param name="overrides">True if the job's transactions override guards.</param>
/// <param name="hasAllRights">True if the caller is known to have no limits on its rights.</param>
internal sealed class DeleteGuard(IKeyspace keyspace, bool overrides, bool hasAllRights, CancellationToken cancellation)
{
    public const string OverrideNeedsRight = "To override the guard, the caller needs the right to manage the keyspace.";

    /// <param name="Before">The keyspace had at least so many keys before the job.</param>
    /// <param name="Added">The keys that the job has added so far. They do not count towards a share.</param>
    public readonly record struct Counts(long Deleted, long Before = 0, long Added = 0);

    /// <summary>The last sentence of a refusal.</summary>
    /// <param name="option">How the caller overrides a guard.</param>
    public static string Advise(GuardVerdict verdict, string option) =>
        verdict == GuardVerdict.OverrideRefused ? OverrideNeedsRight : $"If it is meant, repeat it with {option}.";

    public async Task<GuardVerdict> JudgeAsync(Counts counts)
    {
        if (counts.Deleted <= 1 || (overrides && hasAllRights))
        {
            return GuardVerdict.Permitted;
        }

        if (FindOwnKeyspace() is not { } own)
        {
            return GuardVerdict.Unknown;
        }

        if (await GuardReads.AskHubAsync(own, countsKeys: false, cancellation).ConfigureAwait(false) is not { } told)
        {
            return await JudgeByRowAsync(own, counts).ConfigureAwait(false);
        }

        if (overrides && told.MayOverride)
        {
            return GuardVerdict.Permitted;
        }

        var verdict = await CompareAsync(own, told.Limits, counts).ConfigureAwait(false);
        return overrides && verdict == GuardVerdict.Refused ? GuardVerdict.OverrideRefused : verdict;
    }

    /// <summary>A decorator of the application usually passes our history on. Null for a fake.</summary>
    private KeyspaceClient? FindOwnKeyspace()
    {
        try
        {
            return (keyspace.History as KeyspaceHistory)?.Keyspace;
        }
        catch (Exception e) when (e is NotSupportedException or NotImplementedException)
        {
            return null;
        }
    }

    /// <summary>The hub tells the limits only to writers. The caller of a dry run may still have the right to read the guards.</summary>
    private async Task<GuardVerdict> JudgeByRowAsync(KeyspaceClient own, Counts counts)
    {
        if (await GuardReads.ReadRowAsync(own.Client, own.Name, isPrincipal: true, cancellation).ConfigureAwait(false) is not { } row)
        {
            return GuardVerdict.Unknown;
        }

        var verdict = await CompareAsync(own, DeleteLimits.Read(row.Span), counts).ConfigureAwait(false);
        return overrides && verdict != GuardVerdict.Permitted ? GuardVerdict.Unknown : verdict;
    }

    /// <summary>For a share it tries the cheapest count first: the job's, then the hub's, then a scan.</summary>
    private async Task<GuardVerdict> CompareAsync(KeyspaceClient own, DeleteLimits limits, Counts counts)
    {
        var (deleted, before, added) = counts;
        if (deleted > limits.Keys || limits.IsTooLargeShare(deleted, DeleteLimits.MaxCountedKeys))
        {
            return GuardVerdict.Refused;
        }

        if (!limits.IsTooLargeShare(deleted, before))
        {
            return GuardVerdict.Permitted;
        }

        var told = (await GuardReads.AskHubAsync(own, countsKeys: true, cancellation).ConfigureAwait(false)).GetValueOrDefault();
        var keys = told.CountedKeys;
        try
        {
            if (!told.IsCountComplete && limits.IsTooLargeShare(deleted, keys - added))
            {
                keys = await own.ScanKeysAsync(new() { PageSize = Limits.MaxScanRows, Read = ReadOptions.Linearizable }, cancellation)
                    .Take(DeleteLimits.MaxCountedKeys + (int)added).CountAsync(cancellation).ConfigureAwait(false);
            }
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
        {
            return GuardVerdict.Uncounted;
        }

        return limits.IsTooLargeShare(deleted, keys - added) ? GuardVerdict.Refused : GuardVerdict.Permitted;
    }
}
