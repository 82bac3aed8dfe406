using System.Globalization;
using System.Text;
using Quicksilver.Api;
using Quicksilver.Client;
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

    /// <summary>Of one revision, unless all are asked for.</summary>
    private const int MaxShownChanges = 20;

    /// <summary>An answer ends with the revision that reaches this number of changes.</summary>
    private const int MaxChanges = 5_000;

    public IEnumerable<Route> Routes => [Route.Get("/api/audit", AdminOperation.Connect, AnswerAsync)];

    private async Task AnswerAsync(RouteCall call)
    {
        var asked = new Parameters(call.Context, call.Target.Query);
        var search = new Search(
            asked.Text("by") ?? "", asked.Text("key") ?? "", TimeOf(asked, "from") ?? DateTimeOffset.MinValue,
            TimeOf(asked, "until") ?? DateTimeOffset.MaxValue, asked.Number("limit", 50, PageSize), asked.Flag("allChanges"));
        var filter = new AuditFilter { Keyspace = asked.Text("keyspace"), Before = asked.Revision("before") };
        var (asRows, withSteps) = (asked.Flag("rows"), asked.Flag("steps"));
        asked.ThrowIfUnknown();
        var client = await clients.OpenAsync(call.Context, asked.Session(), writes: 0).ConfigureAwait(false);
        var end = filter.Before ?? await search.FindEndAsync(client.Catalog, filter, call.Cancellation).ConfigureAwait(false);
        filter = filter with { Before = end, Limit = search.Limit, WithAllKeys = search.WithAllChanges || search.Key != "" };
        var rows = new AuditRows(call.Context, client, summaries, options);
        var (page, groups) = asRows
            ? await rows.ReadAsync(filter, search.From, search.Narrow, withSteps).ConfigureAwait(false)
            : (await search.RunAsync(client.Catalog, filter, call.Cancellation).ConfigureAwait(false), []);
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

    /// <param name="Until">The first time that is not in the period.</param>
    private sealed record Search(string By, string Key, DateTimeOffset From, DateTimeOffset Until, int Limit, bool WithAllChanges)
    {
        public async Task<AuditPage> RunAsync(ICatalog catalog, AuditFilter filter, CancellationToken cancellation)
        {
            var isFiltered = By != "" || Key != "" || Until != DateTimeOffset.MaxValue;
            filter = filter with { Limit = isFiltered ? PageSize : Limit + 1 };
            var (found, changes) = (new List<AuditEntry>(), 0);
            for (var pages = 1; ; pages++)
            {
                var page = await catalog.ReadAuditPageAsync(filter, cancellation).ConfigureAwait(false);
                foreach (var entry in page.Entries)
                {
                    if (entry.CommittedAt < From || found.Count == Limit || changes >= MaxChanges)
                    {
                        return new(found, entry.CommittedAt < From ? null : entry.Revision.Next, null);
                    }

                    if (Narrow(entry) is { } match)
                    {
                        found.Add(match);
                        changes += match.Changes.Count;
                    }
                }

                if (page.Next is null || pages == MaxPages)
                {
                    return page with { Entries = found };
                }

                filter = filter with { Before = page.Next };
            }
        }

        /// <summary>With only the changes of the wanted keys; null if it does not match.</summary>
        public AuditEntry? Narrow(AuditEntry entry)
        {
            var isByWanted = Author.Shown(entry.Principal ?? "").Contains(Author.Shown(By), StringComparison.OrdinalIgnoreCase)
                || Author.Matches(Encoding.UTF8.GetBytes(entry.Principal ?? ""), Encoding.UTF8.GetBytes(By));
            var changes = Key == ""
                ? entry.Changes
                : [.. entry.Changes.Where(change => Encoding.UTF8.GetString(change.Key.Span).Contains(Key, StringComparison.OrdinalIgnoreCase))];
            return entry.CommittedAt >= Until || !isByWanted || changes is [] ? null : entry with
            {
                Changes = WithAllChanges ? changes : [.. changes.Take(MaxShownChanges)], ChangeCount = Key == "" ? entry.ChangeCount : changes.Count,
            };
        }

        /// <summary>A binary search. Invariant: all changes from the result on are after the period. Null for the end of the log.</summary>
        public async Task<Revision?> FindEndAsync(ICatalog catalog, AuditFilter filter, CancellationToken cancellation)
        {
            Revision? end = null;
            for (var low = 0L; Until != DateTimeOffset.MaxValue && !(end?.Value - low <= PageSize);)
            {
                var probe = end is { Value: var high } ? new Revision(low + ((high - low) / 2)) : end;
                var page = await catalog.ReadAuditPageAsync(filter with { Before = probe, Limit = 1 }, cancellation).ConfigureAwait(false);
                if (page.Entries is [var newest] && newest.CommittedAt >= Until)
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
}
