using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>What the audit of a keyspace has around one revision and after it. All lists have the newest entry first.</summary>
/// <param name="Change">The <see cref="ChangeGroup"/> of the revision.</param>
/// <param name="Series">All that its author wrote before and after it without a long pause.</param>
/// <param name="All">The writes of all authors, back to the start of the series.</param>
/// <param name="IsAtLogStart">True if the search has ended because the change log is truncated.</param>
internal sealed record ChangeContext(AuditEntry Entry, List<AuditEntry> Change, List<AuditEntry> Series, List<AuditEntry> All, bool IsAtLogStart)
{
    private const int MaxKeys = 1_000_000;

    private static readonly TimeSpan s_seriesPause = TimeSpan.FromMinutes(2);

    /// <summary>Throws <see cref="BadRequestException"/> if the revision is not a retained write, or too many writes follow it.</summary>
    public static async Task<ChangeContext> ReadAsync(ICatalog catalog, string keyspace, Revision revision, CancellationToken cancellation)
    {
        var filter = new AuditFilter { Keyspace = keyspace, Limit = Limits.MaxScanRows, WithAllKeys = true };
        var first = await catalog.ReadAuditPageAsync(filter with { Before = revision.Next, Limit = 1 }, cancellation).ConfigureAwait(false);
        var named = first.Entries.FirstOrDefault(entry => entry.Revision == revision) ?? throw NotRetained(keyspace, revision);
        var (series, all) = (new List<AuditEntry>(), new List<AuditEntry>());
        List<AuditEntry>? FindChange() => ChangeGroup.Of(series).Find(group => group.Entries.Exists(one => one.Revision == revision))?.Entries;
        for (var keys = 0; keys < MaxKeys;)
        {
            var page = await catalog.ReadAuditPageAsync(filter, cancellation).ConfigureAwait(false);
            foreach (var entry in page.Entries)
            {
                if (series.Count > 0 && series[^1].CommittedAt - entry.CommittedAt > s_seriesPause)
                {
                    if (entry.Revision < revision && FindChange() is { } found)
                    {
                        return new(named, found, series, all, IsAtLogStart: false);
                    }

                    series.Clear();
                }

                all.Add(entry);
                keys += entry.ChangeCount;
                if (entry.Principal == named.Principal)
                {
                    series.Add(entry);
                }
            }

            if (page.Next is null)
            {
                return new(named, FindChange() ?? throw NotRetained(keyspace, revision), series, all, page.RetainedFrom is not null);
            }

            filter = filter with { Before = page.Next };
        }

        // An application that never pauses has an endless series. The change itself must be complete.
        return FindChange() is { } change && change[^1].CommittedAt - all[^1].CommittedAt > ChangeGroup.MaxPause
            ? new(named, change, series, all, IsAtLogStart: false)
            : throw new BadRequestException(
                $"More than {MaxKeys} keys of '{keyspace}' were written with this change or after it. Use 'qs undo' with a prefix.",
                StatusCodes.Status409Conflict);
    }

    private static BadRequestException NotRetained(string keyspace, Revision revision) => RouteCall.NotFound(
        $"The change log of '{keyspace}' has no write with revision {revision}. The write is no longer retained, "
        + "or it was made before the keyspace was created or staged.");
}
