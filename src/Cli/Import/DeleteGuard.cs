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
        if (await ReadAsync(run, keyspace) is not { } row
            || GuardRule.OfStored(row.Value.Span) is not { } rule || (rule.Deletes ?? rule.DeletedPercent) is null)
        {
            return;
        }

        var missing = 0;
        await foreach (var _ in replacement.MissingAsync())
        {
            missing++;
        }

        // One key may always go, whatever its share.
        if (missing > rule.Deletes || (missing > 1 && rule.DeletedPercent is not null && rule.IsTooLargeShare(missing, await replacement.CountAllAsync())))
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.GuardRefused,
                $"The file lacks {missing} of {replacement.Keys} keys, and the guard 'deletes' of keyspace '{keyspace}' refuses to delete so many. No key was deleted. If it is meant, repeat it with --override-guard.",
                WriteOutcome.NotCommitted);
        }
    }

    /// <summary>The guards of a keyspace; null if it has none, or the credentials do not permit to read them.</summary>
    private static async Task<Entry?> ReadAsync(Invocation run, KeyspaceName keyspace)
    {
        try
        {
            if (await run.Client.Catalog.FindAsync(GuardPolicy.Keyspace.Value, ReadOptions.Linearizable, run.Cancellation) is not null)
            {
                return await run.Client.Keyspace(GuardPolicy.Keyspace.Value).GetAsync(keyspace.Value, ReadOptions.Linearizable, run.Cancellation);
            }
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
        {
            // The same as if the keyspace were hidden.
        }

        if (run.Credentials is not null)
        {
            await run.Errors.WriteLineAsync($"qs: These credentials see no guards. Without --read {GuardPolicy.Keyspace}, a guard on deletes counts each transaction, not the whole import.");
        }

        return null;
    }
}
