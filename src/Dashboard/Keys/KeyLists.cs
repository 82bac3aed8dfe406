using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>For lists of keys: <c>POST /api/keys/KEYSPACE/find</c> and <c>/summaries</c>. Both only read.</summary>
internal sealed class KeyLists(ClusterClients clients) : IRoutes
{
    public IEnumerable<Route> Routes => [Route.Query("/api/keys", clients, AnswerAsync)];

    private const int StartBytes = 200;

    /// <summary>Bounds the values that are in memory at once.</summary>
    private const int MaxReadsAtOnce = 8;

    private sealed record SummariesRequest(byte[][] Keys);

    /// <param name="Start">The first bytes of the value; empty for a large one.</param>
    /// <param name="CommittedAt">Null if the change log no longer has the change.</param>
    private sealed record Summary(long Revision, int Length, byte[] Start, DateTimeOffset? CommittedAt, string? Principal);

    /// <summary>Null for an unknown route.</summary>
    public static async Task<object?> AnswerAsync(PageQuery query) => query.Route switch
    {
        "find" => await FindAsync(query).ConfigureAwait(false),
        "summaries" => await SummarizeAsync(query).ConfigureAwait(false),
        _ => null,
    };

    private static async Task<object> FindAsync(PageQuery query)
    {
        var found = await query.Read<KeySearch>().RunAsync(query.Keyspace, query.Cancellation).ConfigureAwait(false);
        var keys = found.Rows.Select(row => new { Key = row.Key.Memory, Revision = row.Revision.Value, row.ExpiresAt });
        return new { Keys = keys, Next = found.Next?.Span.ToArray() };
    }

    /// <summary>In the order of the keys; null for one that does not exist.</summary>
    private static async Task<object> SummarizeAsync(PageQuery query)
    {
        var keys = query.Read<SummariesRequest>().Keys;
        if (keys.Length > KeySearch.MaxKeys)
        {
            throw new BadRequestException(
                $"There are {keys.Length} keys; the limit is {KeySearch.MaxKeys}.", StatusCodes.Status413PayloadTooLarge);
        }

        var summaries = new Summary?[keys.Length];
        var options = new ParallelOptions { MaxDegreeOfParallelism = MaxReadsAtOnce, CancellationToken = query.Cancellation };
        await Parallel.ForAsync(0, keys.Length, options, async (i, stop) =>
        {
            if (await query.Keyspace.GetAsync(Key.From(keys[i]), PageQuery.SmallValues, stop).ConfigureAwait(false) is { } entry)
            {
                var change = await FindChangeAsync(query, entry.Revision, stop).ConfigureAwait(false);
                var start = entry.Value[..Math.Min(entry.Value.Length, StartBytes)].ToArray();
                summaries[i] = new(entry.Revision.Value, entry.Length, start, change?.CommittedAt, change?.Principal);
            }
        }).ConfigureAwait(false);
        return new { Summaries = summaries };
    }

    /// <summary>One seek in the change log. The history of the key would scan it from its end.</summary>
    private static async Task<AuditEntry?> FindChangeAsync(PageQuery query, Revision revision, CancellationToken cancellation)
    {
        try
        {
            var filter = new AuditFilter { Keyspace = query.Keyspace.Name.Value, Before = revision.Next, Limit = 1 };
            var page = await query.Client.Catalog.ReadAuditPageAsync(filter, cancellation).ConfigureAwait(false);
            return page.Entries is [var change] && change.Revision == revision ? change : null;
        }
        catch (QuicksilverException)
        {
            // A region without the hub, or a node of an older version: the list is still useful without authors.
            return null;
        }
    }
}
