using Microsoft.AspNetCore.Http;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// Reads one page of the audit for people. An import is one row, and hidden steps of rollouts do not count towards the limit. If other
/// writes came between the batches of an import, the next page can repeat its older batches, which the browser leaves out.
/// </summary>
internal sealed class AuditRows(HttpContext context, IQuicksilverClient client, KeyspaceSummaries summaries, DashboardOptions options)
{
    /// <summary>Of one answer, and a power of two. They hold the names of about a million keys.</summary>
    private const int MaxPages = 64;

    /// <summary>After these pages, the complete rows are sent, so that a month of nightly imports does not delay the first row.</summary>
    private const int QuickPages = 8;

    private const int PageSize = 500;

    private readonly Dictionary<string, KeyspaceSummary?> _keyspaces = [];

    internal sealed record Part(long Revision, int ChangeCount);

    /// <param name="Parts">All revisions of the row, the newest first.</param>
    internal sealed record Group(List<Part> Parts, bool IsStep, bool MayUndo);

    /// <summary>Returns the newest entry of each row, and the group of each.</summary>
    /// <param name="narrow">Returns what is shown of an entry, or null if the entry does not match.</param>
    public async Task<(AuditPage Page, List<Group> Groups)> ReadAsync(
        AuditFilter filter, DateTimeOffset from, Func<AuditEntry, AuditEntry?> narrow, bool withSteps) =>
        await TryReadAsync(filter, from, narrow, withSteps).ConfigureAwait(false)
        ?? (await TryReadAsync(filter with { WithAllKeys = true }, from, narrow, withSteps).ConfigureAwait(false))!.Value;

    /// <summary>Returns null if the filter asks only for the first keys of each entry, and the rows depend on the other keys.</summary>
    private async Task<(AuditPage Page, List<Group> Groups)?> TryReadAsync(
        AuditFilter filter, DateTimeOffset from, Func<AuditEntry, AuditEntry?> narrow, bool withSteps)
    {
        var (matches, limit) = (new List<AuditEntry>(), filter.Limit);
        var shown = new Dictionary<Revision, AuditEntry>();
        var page = new AuditPage([], filter.Before, null);
        List<ChangeGroup> all = [];
        for (var pages = 0; pages < MaxPages; pages++)
        {
            page = await client.Catalog
                .ReadAuditPageAsync(filter with { Before = page.Next, Limit = PageSize }, context.RequestAborted)
                .ConfigureAwait(false);
            foreach (var entry in page.Entries.Where(entry => entry.CommittedAt >= from))
            {
                if (narrow(entry) is { } match && (withSteps || !await IsStepAsync(entry).ConfigureAwait(false)))
                {
                    shown.Add(entry.Revision, match);
                    matches.Add(entry);
                }
            }

            var reached = page.Entries is [.., var oldest] ? oldest.CommittedAt : DateTimeOffset.MaxValue;
            page = reached < from ? new([], null, null) : page;

            // Grouping reads all keys so far. So it is repeated only when their number has doubled, and not within the newest import.
            var isWithinImport = pages + 1 < MaxPages && matches is [var newest, var second, ..] && ChangeGroup.IsBatch(second)
                && newest.CommittedAt - reached <= ChangeGroup.MaxPause;
            if (page.Next is not null && (isWithinImport || !int.IsPow2(pages + 1)))
            {
                continue;
            }

            if (!filter.WithAllKeys && matches.Exists(IsCut) && ChangeGroup.NeedsAllKeys(matches))
            {
                return null;
            }

            all = ChangeGroup.Of(matches);
            var complete = all.TakeWhile(group => page.Next is null || !MayBeginBefore(group, reached)).Count();
            if (page.Next is null || complete > limit || (complete > 0 && pages + 1 >= QuickPages))
            {
                limit = Math.Min(limit, complete);
                break;
            }
        }

        var (entries, groups) = (new List<AuditEntry>(), new List<Group>());
        foreach (var group in all.Take(limit))
        {
            var parts = group.Entries.ConvertAll(entry => shown[entry.Revision]);
            var guards = parts.SelectMany(part => part.OverriddenGuards?.Split(' ') ?? []).Distinct().ToList();
            entries.Add(parts[0] with { OverriddenGuards = guards.Count == 0 ? null : string.Join(' ', guards) });
            var isStep = await IsStepAsync(group.Entries[0]).ConfigureAwait(false);
            var editable = isStep ? [] : await FindUndoablePrefixesAsync(group).ConfigureAwait(false);
            var mayUndo = editable.Exists(
                prefix => group.Entries.SelectMany(entry => entry.Changes).Any(change => change.Key.Span.StartsWith(prefix.Span)));
            if (!mayUndo && editable.Count > 0 && !filter.WithAllKeys && group.Entries.Exists(IsCut))
            {
                return null;
            }

            groups.Add(new(parts.ConvertAll(part => new Part(part.Revision.Value, part.ChangeCount)), isStep, mayUndo));
        }

        page = all.Count > limit ? new([], all[limit].Entries[0].Revision.Next, null) : page;
        return (page with { Entries = entries }, groups);
    }

    private static bool IsCut(AuditEntry entry) => entry.Changes.Count < entry.ChangeCount;

    private static bool MayBeginBefore(ChangeGroup group, DateTimeOffset time) =>
        ChangeGroup.IsBatch(group.Oldest) && group.Oldest.CommittedAt - time <= ChangeGroup.MaxPause;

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
        var isFilling = context.Features.Get<CallerRights>() is not null && entry.Changes.Any(change => change.Kind == ChangeKind.Put);
        return entry.Keyspace != RolloutNames.Next(keyspace.Name) || IsOfCatalog(entry) || isFilling;
    }

    private async ValueTask<List<ReadOnlyMemory<byte>>> FindUndoablePrefixesAsync(ChangeGroup group)
    {
        if (!options.MayWrite || IsOfCatalog(group.Oldest)
            || await FindAsync(group.Oldest.Keyspace).ConfigureAwait(false) is not { } keyspace
            || keyspace.Source != group.Oldest.Keyspace || UndoRights.ProblemOf(keyspace, options) is not null)
        {
            return [];
        }

        return UndoRights.EditablePrefixes(keyspace);
    }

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
