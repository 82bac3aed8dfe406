using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Cli.Import;

/// <summary>
/// The hub judges each transaction, and an import deletes in many. So the guards of the keyspace are compared with all keys that the file lacks, before the
/// first one goes.
/// </summary>
internal static class DeleteGuard
{
    /// <summary>Throws where the import would delete more keys than may go at once.</summary>
    public static async Task CheckAsync(Invocation run, KeyspaceName keyspace, Replacement replacement)
    {
        if (await ReadAsync(run, keyspace, "a guard on deletes counts each transaction, not the whole import") is not { } rule
            || (rule.Deletes ?? rule.DeletedPercent) is null)
        {
            return;
        }

        var missing = 0;
        await foreach (var _ in replacement.MissingAsync())
        {
            missing++;
        }

        if (await IsTooManyAsync(rule, missing, replacement.CountAllAsync))
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.GuardRefused,
                $"The file lacks {missing} of {replacement.Keys} keys, and the guard 'deletes' of keyspace '{keyspace}' refuses to delete so many. No key was deleted. If it is meant, repeat it with --override-guard.",
                WriteOutcome.NotCommitted);
        }
    }

    /// <summary>One key may always go, whatever its share.</summary>
    public static async Task<bool> IsTooManyAsync(GuardRule rule, int deletes, Func<Task<long>> countKeys) =>
        deletes > rule.Deletes || (deletes > 1 && rule.DeletedPercent is not null && rule.IsTooLargeShare(deletes, await countKeys()));

    /// <summary>The keys of a whole keyspace, up to as many as a guard counts.</summary>
    public static async Task<long> CountKeysAsync(Invocation run, IKeyspace keyspace)
    {
        var options = new ScanOptions { PageSize = Limits.MaxScanRows, Read = ReadOptions.Linearizable };
        return await keyspace.ScanKeysAsync(options, run.Cancellation).Take(GuardRule.MaxCountedKeys).CountAsync(run.Cancellation);
    }

    /// <summary>The guards of a keyspace; null if it has none, or the credentials do not permit to read them.</summary>
    /// <param name="ifHidden">What follows from the latter, for the message.</param>
    public static async Task<GuardRule?> ReadAsync(Invocation run, KeyspaceName keyspace, string ifHidden)
    {
        var (isVisible, row) = await FindRowAsync(run, GuardPolicy.Keyspace, keyspace.Value);
        if (!isVisible && run.IsOfPrincipal)
        {
            await run.Errors.WriteLineAsync(
                $"qs: The cluster has no guards, or these credentials lack --read {GuardPolicy.Keyspace}. Without that right, {ifHidden}.");
        }

        // The guards of a staged keyspace apply to the one that is written in its place, unless that has its own.
        if (isVisible && row is null && RolloutNames.AsNext(keyspace.Value) is { } staged && await MayBeStagedAsync(run, staged))
        {
            (_, row) = await FindRowAsync(run, GuardPolicy.Keyspace, staged);
        }

        return row is null ? null : GuardRule.OfStored(row.Value.Span);
    }

    private static async Task<bool> MayBeStagedAsync(Invocation run, string keyspace)
    {
        var (isVisible, state) = await FindRowAsync(run, RolloutNames.Keyspace, keyspace + RolloutNames.StateSuffix);
        return isVisible ? state is not null && RolloutState.Read(state.Value.Span)?.Phase != RolloutPhase.Off : run.IsOfPrincipal;
    }

    private static async Task<(bool IsVisible, Entry? Row)> FindRowAsync(Invocation run, KeyspaceName keyspace, string key)
    {
        try
        {
            if (await run.Client.Catalog.FindAsync(keyspace.Value, ReadOptions.Linearizable, run.Cancellation) is not null)
            {
                return (true, await run.Client.Keyspace(keyspace.Value).GetAsync(key, ReadOptions.Linearizable, run.Cancellation));
            }
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
        {
            // The same as if the keyspace were hidden.
        }

        return (false, null);
    }
}
