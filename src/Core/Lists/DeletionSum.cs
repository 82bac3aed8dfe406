using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Compares all deletions of a list with the guard of the keyspace, if the hub will not see them in one transaction.</summary>
/// <param name="overrides">True if the transactions of the list override guards.</param>
/// <param name="hasAllRights">True if the caller is known to have no limits on its rights.</param>
internal sealed class DeletionSum(IKeyspace keyspace, bool overrides, bool hasAllRights, CancellationToken cancellation)
{
    public const string OverrideNeedsRight = "To override the guard, the caller needs the right to manage the keyspace.";

    /// <summary>Throws <see cref="QuicksilverException"/> if the deletions are too many. Returns false if that is not known.</summary>
    /// <param name="isSplit">True if the hub will not judge their sum.</param>
    public async Task<bool> CheckAsync(long deleted, bool isSplit)
    {
        if (deleted <= 1 || (overrides && hasAllRights))
        {
            return true;
        }

        if (GuardReads.FindOwnKeyspace(keyspace) is not { } own)
        {
            return false;
        }

        // The hub tells the limits only to writers. The caller of a dry run may still have the right to read the guards.
        if (await GuardReads.AskHubAsync(own, countsKeys: false, cancellation).ConfigureAwait(false) is not { } told)
        {
            var row = overrides
                ? null
                : await GuardReads.ReadRowAsync(own.Client, own.Name, isPrincipal: true, cancellation).ConfigureAwait(false);
            return row is { } guards && await CompareAsync(own, DeleteLimits.Read(guards.Span), deleted, false).ConfigureAwait(false);
        }

        return (overrides && told.MayOverride) || await CompareAsync(own, told.Limits, deleted, isSplit).ConfigureAwait(false);
    }

    private async Task<bool> CompareAsync(KeyspaceClient own, DeleteLimits limits, long deleted, bool isSplit)
    {
        var guard = $"The guard '{DeleteLimits.Word}' of keyspace '{keyspace.Name}'";
        long? keys = DeleteLimits.MaxCountedKeys;
        if (!(deleted > limits.Keys) && limits.IsTooLargeShare(deleted, deleted) && !limits.IsTooLargeShare(deleted, keys.Value))
        {
            keys = await CountAsync(own, limits, deleted).ConfigureAwait(false);
        }

        if (keys is null)
        {
            return !isSplit ? false : throw new QuicksilverException(
                QuicksilverErrorCode.AccessDenied,
                $"{guard} permits only a share of all its keys to be deleted, and the caller cannot count them, as batches require. "
                + "Nothing was changed. Give the caller the right to read the whole keyspace.", WriteOutcome.NotCommitted);
        }

        var limit = deleted > limits.Keys ? $"{limits.Keys}" : limits.IsTooLargeShare(deleted, keys.Value) ? $"{limits.Percent}%" : null;
        var advice = overrides ? OverrideNeedsRight : "If it is meant, repeat it with --override-guard (.NET: OverrideGuard = true)";
        return limit is null ? true : throw new QuicksilverException(
            QuicksilverErrorCode.GuardRefused,
            $"{guard} refuses this: {deleted} keys would be deleted at once, more than {limit}. Nothing was changed. {advice}",
            WriteOutcome.NotCommitted)
        {
            Reasons = ErrorReasons.DeletesGuard | (overrides ? ErrorReasons.OverrideDenied : ErrorReasons.Overridable),
        };
    }

    /// <summary>Counts no further than it takes to permit the share. Null if the caller may not count so far.</summary>
    private async Task<long?> CountAsync(KeyspaceClient own, DeleteLimits limits, long deleted)
    {
        var told = (await GuardReads.AskHubAsync(own, countsKeys: true, cancellation).ConfigureAwait(false)).GetValueOrDefault();
        try
        {
            return told.IsCountComplete || !limits.IsTooLargeShare(deleted, told.CountedKeys)
                ? told.CountedKeys
                : await own.ScanKeysAsync(
                        new() { PageSize = Limits.MaxScanRows, Read = ReadOptions.Linearizable, AcceptsMixedPages = true }, cancellation)
                    .Take(DeleteLimits.MaxCountedKeys).CountAsync(cancellation).ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
        {
            return null;
        }
    }
}
