using System.Globalization;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// <c>GET /api/audit</c>: the answer of <c>/v1?history</c>, limited to a period and to parts of names. It reads as the caller.
/// The log has no index, so one answer looks at a bounded part of it. With <c>rows</c>, it answers with <see cref="AuditRows"/>.
/// </summary>
internal sealed class AuditSearch(ClusterClients clients, KeyspaceSummaries summaries, DashboardOptions options) : IRoutes
{
    private const int PageSize = 500;
    private const int MaxPages = 20;

    /// <summary>An answer ends with the revision that reaches this number of changes.</summary>
    private const int MaxChanges = 5_000;

    public IEnumerable<Route> Routes => [Route.Get("/api/audit", AdminOperation.Connect, AnswerAsync)];

    private async Task AnswerAsync(RouteCall call)
    {
        var asked = new Parameters(call.Context, call.Target.Query);
        var matcher = new AuditMatcher(
            asked.Text("by") ?? "", asked.Text("key") ?? "", asked.Number("changes", AuditMatcher.FirstChanges, Limits.MaxBulkMutations))
        {
            From = TimeOf(asked, "from") ?? DateTimeOffset.MinValue, Until = TimeOf(asked, "until") ?? DateTimeOffset.MaxValue,
        };
        var filter = new AuditFilter
        {
            Keyspace = asked.Text("keyspace"), Before = asked.Revision("before"), Batch = asked.Text("batch"),
            Limit = asked.Number("limit", 50, PageSize),
        };
        var (asRows, withSteps) = (asked.Flag("rows"), asked.Flag("steps"));
        asked.ThrowIfUnknown();
        var client = await clients.OpenAsync(call.Context, asked.Session(), writes: 0).ConfigureAwait(false);
        var end = filter.Before ?? await FindEndAsync(client.Catalog, filter, matcher.Until, call.Cancellation).ConfigureAwait(false);
        filter = filter with { Before = end, WithAllKeys = matcher.NeedsAllKeys };
        var rows = new AuditRows(call.Context, client, summaries, options);
        var (page, groups) = asRows
            ? await rows.ReadAsync(filter, matcher, withSteps).ConfigureAwait(false)
            : (await SearchAsync(client.Catalog, filter, matcher, call.Cancellation).ConfigureAwait(false), []);
        await call.WriteAsync(JsonText.Of(json =>
        {
            json.WriteStartArray("revisions");
            page.Entries.ToList().ForEach(entry => JsonAnswers.Write(json, entry));
            json.WriteEndArray();
            if (asRows)
            {
                json.WritePropertyName("groups");
                json.WriteRawValue(PageQuery.ToJson(groups));
            }

            json.WriteFigure("before", page.Next?.Value);
            json.WriteFigure("retainedFrom", page.RetainedFrom?.Value);
        })).ConfigureAwait(false);
    }

    private static DateTimeOffset? TimeOf(Parameters asked, string name) => asked.Text(name) is not { } text ? null
        : text is [_, _, _, _, '-', ..]
            && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) ? time
        : throw new BadRequestException($"'{name}' must be a time, such as 2030-01-07T09:00:00Z.");

    private static async Task<AuditPage> SearchAsync(
        ICatalog catalog, AuditFilter filter, AuditMatcher matcher, CancellationToken cancellation)
    {
        var (limit, found, changes) = (filter.Limit, new List<AuditEntry>(), 0);
        filter = filter with { Limit = matcher.IsFiltered ? PageSize : limit + 1 };
        for (var pages = 1; ; pages++)
        {
            var page = await catalog.ReadAuditPageAsync(filter, cancellation).ConfigureAwait(false);
            foreach (var entry in page.Entries)
            {
                if (entry.CommittedAt < matcher.From || found.Count == limit || changes >= MaxChanges || matcher.IsExhausted)
                {
                    return new(found, entry.CommittedAt < matcher.From ? null : entry.Revision.Next, null);
                }

                if (await matcher.NarrowAsync(catalog, filter, entry, cancellation).ConfigureAwait(false) is { } match)
                {
                    found.Add(match);
                    changes += match.Changes.Count;
                }
            }

            if (page.Next is null || pages == MaxPages || found.Count == limit)
            {
                return page with { Entries = found };
            }

            filter = filter with { Before = page.Next };
        }
    }

    /// <summary>A binary search. Invariant: all changes from the result on are after the period. Null for the end of the log.</summary>
    private static async Task<Revision?> FindEndAsync(
        ICatalog catalog, AuditFilter filter, DateTimeOffset until, CancellationToken cancellation)
    {
        Revision? end = null;
        for (var low = 0L; until != DateTimeOffset.MaxValue && !(end?.Value - low <= PageSize);)
        {
            var probe = end is { Value: var high } ? new Revision(low + ((high - low) / 2)) : end;
            var page = await catalog.ReadAuditPageAsync(filter with { Before = probe, Limit = 1 }, cancellation).ConfigureAwait(false);
            if (page.Entries is [var newest] && newest.CommittedAt >= until)
            {
                end = newest.Revision;
            }
            else if (probe is { } earlier)
            {
                low = earlier.Value;
            }
            else
            {
                break;
            }
        }

        return end;
    }
}
