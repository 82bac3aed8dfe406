using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>Reads all keys of an entry of the audit. Those of a bulk transaction do not fit into one answer.</summary>
internal static class AuditKeys
{
    /// <summary>Throws <see cref="QuicksilverException"/> with TooOld if the node no longer shows all of them.</summary>
    /// <param name="filter">The one that found the entry. It has <see cref="AuditFilter.WithAllKeys"/>.</param>
    public static async IAsyncEnumerable<AuditedChange> ReadAsync(
        ICatalog catalog, AuditFilter filter, AuditEntry entry, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var (changes, left) = (entry.Changes, entry.ChangeCount);
        while (true)
        {
            foreach (var change in changes)
            {
                yield return change;
            }

            if ((left -= changes.Count) <= 0)
            {
                yield break;
            }

            var next = filter with { Before = entry.Revision.Next, Limit = 1, KeysAfter = changes[^1].Key.Memory };
            var page = await catalog.ReadAuditPageAsync(next, cancellation).ConfigureAwait(false);
            changes = page.Entries is [var found] && found.Revision == entry.Revision && found.Changes[0].Key != changes[0].Key
                ? found.Changes
                : throw new QuicksilverException(
                    QuicksilverErrorCode.TooOld,
                    $"While the keys of revision {entry.Revision} were read, the change log was truncated or your rights changed.");
        }
    }

    /// <summary>The entry with all its keys, as <see cref="ReadAsync"/> finds them.</summary>
    public static async ValueTask<AuditEntry> CompleteAsync(
        ICatalog catalog, AuditFilter filter, AuditEntry entry, CancellationToken cancellation) => entry with
        {
            Changes = await ReadAsync(catalog, filter, entry, cancellation).ToListAsync(cancellation).ConfigureAwait(false),
        };
}
