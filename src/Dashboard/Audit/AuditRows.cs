using Microsoft.AspNetCore.Http;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// Reads one page of the audit for people. The batches of an import are one row, and hidden steps of rollouts do not count towards the
/// limit. The next page can have more batches of a row, and can repeat some. The browser adds them to that row.
/// </summary>
internal sealed class AuditRows(HttpContext context, IQuicksilverClient client, KeyspaceSummaries summaries, DashboardOptions options)
{
    private const int MaxPages = 64;

    /// <summary>After these pages no row is added, so that a month of nightly imports does not delay the first row.</summary>
    private const int QuickPages = 8;

    private const int PageSize = 500;

    /// <summary>How far an answer searches for earlier batches of its rows, so that their counts are usually complete at once.</summary>
    private static readonly TimeSpan s_readAhead = TimeSpan.FromMinutes(5);

    private readonly Dictionary<string, KeyspaceSummary?> _keyspaces = [];

    internal sealed record Part(long Revision, int ChangeCount, int? PutCount, int? DeleteCount, string? OverriddenGuards);

    /// <param name="Parts">The revisions of the row, the newest first.</param>
    internal sealed record Group(List<Part> Parts, bool IsStep, bool MayUndo);

    /// <summary>Returns the newest entry of each row, and the group of each.</summary>
    public async Task<(AuditPage Page, List<Group> Groups)> ReadAsync(AuditFilter filter, AuditMatcher matcher, bool withSteps)
    {
        var rows = new OrderedDictionary<object, List<AuditEntry>>();
        var (limit, reached, page) = (filter.Limit, DateTimeOffset.MaxValue, new AuditPage([], filter.Before, null));
        Revision? next = null;
        for (var pages = 1; pages <= MaxPages; pages++)
        {
            page = await client.Catalog
                .ReadAuditPageAsync(filter with { Before = page.Next, Limit = PageSize }, context.RequestAborted)
                .ConfigureAwait(false);
            foreach (var entry in page.Entries)
            {
                if ((reached = entry.CommittedAt) < matcher.From || matcher.IsExhausted)
                {
                    page = new([], reached < matcher.From ? null : entry.Revision.Next, null);
                    break;
                }

                var row = rows.GetValueOrDefault(entry.ChangeId);
                if ((row is null && next is not null) || (!withSteps && await IsStepAsync(entry).ConfigureAwait(false))
                    || await matcher.NarrowAsync(client.Catalog, filter, entry, context.RequestAborted).ConfigureAwait(false)
                        is not { } match)
                {
                    continue;
                }

                if (row is not null)
                {
                    row.Add(match);
                }
                else if (rows.Count < limit)
                {
                    rows.Add(entry.ChangeId, [match]);
                }
                else
                {
                    next = entry.Revision.Next;
                }
            }

            next ??= pages >= QuickPages && rows.Count > 0 ? page.Next : null;
            var mayGrow = rows.Values.Any(row => row[^1].Batch is not null && row[^1].CommittedAt - reached <= s_readAhead);
            if (page.Next is null || matcher.IsExhausted || (next is not null && !mayGrow))
            {
                break;
            }
        }

        var groups = new List<Group>();
        foreach (var row in rows.Values)
        {
            var isStep = await IsStepAsync(row[0]).ConfigureAwait(false);
            var parts = row.ConvertAll(
                part => new Part(part.Revision.Value, part.ChangeCount, part.PutCount, part.DeleteCount, part.OverriddenGuards));
            groups.Add(new(parts, isStep, !isStep && await MayUndoAsync(row).ConfigureAwait(false)));
        }

        return (new([.. rows.Values.Select(row => row[0])], next ?? page.Next, next is null ? page.RetainedFrom : null), groups);
    }

    /// <summary>Whether the hub made the change for a rollout.</summary>
    private async ValueTask<bool> IsStepAsync(AuditEntry entry)
    {
        if (entry.Keyspace == RolloutNames.Keyspace.Value)
        {
            return !IsOfCatalog(entry)
                && entry.Changes.Any(change => change.Key.ToString().EndsWith(RolloutNames.StateSuffix, StringComparison.Ordinal));
        }

        if (entry.Principal is not null || await FindAsync(entry.Keyspace).ConfigureAwait(false) is not { } keyspace
            || KeyspaceSummaries.StateOf(keyspace) is not { } state
            || entry.CommittedAt.ToUnixTimeMilliseconds() < RolloutRoutes.WallTime(keyspace, state.StagedAt))
        {
            return false;
        }

        // In a cluster with principals, only the hub sets a key without a name.
        var isFilling = context.Features.Get<CallerRights>() is not null
            && (entry.PutCount > 0 || entry.Changes.Any(change => change.Kind == ChangeKind.Put));
        return entry.Keyspace != RolloutNames.Next(keyspace.Name) || IsOfCatalog(entry) || isFilling;
    }

    /// <summary>A row that names only its first keys may have others that the caller can edit. Its preview tells.</summary>
    private async ValueTask<bool> MayUndoAsync(List<AuditEntry> row) =>
        options.MayWrite && !IsOfCatalog(row[0]) && await FindAsync(row[0].Keyspace).ConfigureAwait(false) is { } keyspace
        && keyspace.Source == row[0].Keyspace && UndoRights.ProblemOf(keyspace, options) is null
        && UndoRights.EditablePrefixes(keyspace).Exists(prefix => row.Exists(
            entry => entry.Changes.Count < entry.ChangeCount || entry.Changes.Any(change => change.Key.Span.StartsWith(prefix.Span))));

    private static bool IsOfCatalog(AuditEntry entry) => entry.Changes[0].Kind >= ChangeKind.KeyspaceCreated;

    private async ValueTask<KeyspaceSummary?> FindAsync(string? name)
    {
        KeyspaceSummary? keyspace = null;
        if (name is not null && !_keyspaces.TryGetValue(name, out keyspace))
        {
            var found = await summaries.ListAsync(context, client, new(SummaryKind.One, name, null)).ConfigureAwait(false);
            _keyspaces[name] = keyspace = found.Keyspaces.FirstOrDefault();
        }

        return keyspace;
    }
}
