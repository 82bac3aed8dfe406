using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>One change in the audit of a keyspace: a transaction, or all batches that share an ID.</summary>
/// <param name="Entries">The newest first, with all their keys.</param>
internal sealed record LoggedChange(List<AuditEntry> Entries)
{
    /// <summary>No batch says that it is the first. If the log starts this shortly before a batch, earlier ones may be lost.</summary>
    private static readonly TimeSpan s_nearLogStart = TimeSpan.FromMinutes(10);

    /// <summary>Throws <see cref="QuicksilverException"/> if the change may not be retained as a whole, or has too many keys.</summary>
    /// <param name="revision">Any revision of the change.</param>
    public static async Task<LoggedChange> ReadAsync(
        ICatalog catalog, KeyspaceHistory history, Revision revision, int maxKeys, CancellationToken cancellation)
    {
        var filter = new AuditFilter { Keyspace = history.Name.Value, Before = revision.Next, Limit = 1, WithAllKeys = true };
        var page = await catalog.ReadAuditPageAsync(filter, cancellation).ConfigureAwait(false);
        var named = page.Entries.FirstOrDefault(entry => entry.Revision == revision) ?? throw NotRetained(history.Name, revision);
        if (named.Batch is null)
        {
            return new([await AuditKeys.CompleteAsync(catalog, filter, named, cancellation).ConfigureAwait(false)]);
        }

        // Batches can be any time apart, so the search covers the whole log of the keyspace.
        filter = filter with { Before = null, Limit = Limits.MaxScanRows, Batch = named.Batch };
        var (entries, keys) = (new List<AuditEntry>(), 0);
        do
        {
            page = await catalog.ReadAuditPageAsync(filter, cancellation).ConfigureAwait(false);
            if (page.Entries.Any(entry => entry.Batch != named.Batch))
            {
                throw new QuicksilverException(
                    QuicksilverErrorCode.Unavailable,
                    "A node of an earlier version has answered, and cannot find the batches of a change. Upgrade all nodes, and try again.",
                    WriteOutcome.NotCommitted);
            }

            foreach (var entry in page.Entries.Where(entry => entry.ChangeId == named.ChangeId))
            {
                if ((keys += entry.ChangeCount) > maxKeys)
                {
                    throw new QuicksilverException(
                        QuicksilverErrorCode.InvalidRequest,
                        $"The change of revision {revision} wrote more than {maxKeys} keys, which is too many for this undo. "
                        + "Import the earlier list again.",
                        WriteOutcome.NotCommitted);
                }

                entries.Add(await AuditKeys.CompleteAsync(catalog, filter, entry, cancellation).ConfigureAwait(false));
            }

            filter = filter with { Before = page.Next };
        }
        while (page.Next is not null);

        var first = entries.LastOrDefault() ?? throw NotRetained(history.Name, revision);
        if (page.RetainedFrom is not null && await IsNearLogStartAsync(history, first, cancellation).ConfigureAwait(false))
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.TooOld,
                $"The change of revision {revision} was written in batches, and the change log may have lost the first of them, so an "
                + "undo could leave a mixture of both lists. Nothing was changed. Import the earlier list again.",
                WriteOutcome.NotCommitted);
        }

        return new(entries);
    }

    private static async Task<bool> IsNearLogStartAsync(KeyspaceHistory history, AuditEntry first, CancellationToken cancellation)
    {
        // The request names a key of the change, because the caller may not have the right to the whole keyspace.
        var request = new HistoryRequest(default, new(first.Changes[0].Key.Memory), HistoryFlags.Prefix, null, Revision.None, 0)
        {
            Time = new((first.CommittedAt - s_nearLogStart).ToUnixTimeMilliseconds()),
        };
        try
        {
            return (await history.AskAsync(request, null, cancellation).ConfigureAwait(false)).End == HistoryEnd.Log;
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.InvalidRequest)
        {
            // The hub's time was wrong since then, so the age of the log is not known.
            return true;
        }
    }

    private static QuicksilverException NotRetained(KeyspaceName keyspace, Revision revision) => new(
        QuicksilverErrorCode.InvalidRequest,
        $"The change log of '{keyspace}' has no write with revision {revision} that you may see. It is of another keyspace, is no longer "
        + "retained, or was made before the keyspace was staged. Take the revision from the audit of the keyspace.",
        WriteOutcome.NotCommitted);
}
