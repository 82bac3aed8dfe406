using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>For lists of keys: <c>POST /api/keys/KEYSPACE/find</c>, <c>/summaries</c> and <c>/changes</c>. They only read.</summary>
internal sealed class KeyLists(ClusterClients clients) : IRoutes
{
    public IEnumerable<Route> Routes => [Route.Query("/api/keys", clients, AnswerAsync)];

    private const int StartBytes = 200;

    /// <summary>Bounds the values that are in memory at once.</summary>
    private const int MaxReadsAtOnce = 8;

    private sealed record SummariesRequest(byte[][] Keys);

    private sealed record ChangesRequest(AuditedChange[] Changes, ViewerZone? Zone = null);

    private sealed record AuditedChange(byte[] Key, long Revision, DateTimeOffset At);

    /// <param name="Start">The first bytes of the value; empty for a large one.</param>
    /// <param name="CommittedAt">Null if the change log no longer has the change.</param>
    /// <param name="Row">Null if the value is not a JSON object.</param>
    private sealed record Summary(
        long Revision, int Length, byte[] Start, DateTimeOffset? CommittedAt, string? Principal, JsonRow? Row, bool IsFromGit);

    /// <summary>Null for an unknown route.</summary>
    public static async Task<object?> AnswerAsync(PageQuery query) => query.Route switch
    {
        "find" => await FindAsync(query).ConfigureAwait(false),
        "summaries" => await SummarizeAsync(query).ConfigureAwait(false),
        "changes" => await DescribeAsync(query).ConfigureAwait(false),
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
                var change = await FindChangeAsync(query, query.Keyspace, Key.From(keys[i]), entry, stop).ConfigureAwait(false);
                var start = entry.Value[..Math.Min(entry.Value.Length, StartBytes)].ToArray();
                summaries[i] = new(
                    entry.Revision.Value, entry.Length, start, change?.CommittedAt, change?.Principal, JsonRow.Read(entry.Value),
                    IsFromGit: ApplyMark.Read(entry.Metadata.Span) is not null);
            }
        }).ConfigureAwait(false);
        return new { Summaries = summaries };
    }

    /// <summary>In the order of the changes; null for one that the caller may not read, or that is no longer retained.</summary>
    private static async Task<object> DescribeAsync(PageQuery query)
    {
        var (changes, viewer) = query.Read<ChangesRequest>();
        if (changes.Length > KeySearch.MaxKeys || changes.Any(one => one is not { Key.Length: > 0, Revision: > 0 and < long.MaxValue }))
        {
            throw new BadRequestException($"Name at most {KeySearch.MaxKeys} changes, each with its key and revision.");
        }

        var (words, zone) = (new ChangeWords?[changes.Length], ViewerZone.Find(viewer));
        var options = new ParallelOptions { MaxDegreeOfParallelism = MaxReadsAtOnce, CancellationToken = query.Cancellation };
        await Parallel.ForAsync(0, changes.Length, options, async (i, stop) =>
        {
            var (key, revision) = (Key.From(changes[i].Key), new Revision(changes[i].Revision));
            try
            {
                // One page searches a bounded part of the log. Without the earlier version, the words say what the key was set to.
                var versions = (await query.Keyspace.History.ReadPageAsync(key, revision.Next, 2, stop).ConfigureAwait(false)).Versions;
                words[i] = versions is not [var made, ..] || made.Revision != revision ? null
                    : query.Keyspace.Name == RolloutNames.Keyspace ? ChangeWords.OfRollout(key, made.Entry)
                    : ChangeWords.Of(new(key, versions.ElementAtOrDefault(1)?.Entry, made.Entry), changes[i].At, zone);
            }
            catch (QuicksilverException e) when (StagedPast.IsOutOfReach(e) || e.Code == QuicksilverErrorCode.TooOld)
            {
                // The audit still names the key.
            }
        }).ConfigureAwait(false);
        return new { Words = words };
    }

    /// <summary>One seek in the change log. The history of the key would scan it from its end.</summary>
    private static async Task<AuditEntry?> FindChangeAsync(
        PageQuery query, IKeyspace keyspace, Key key, Entry entry, CancellationToken cancellation)
    {
        AuditEntry? change = null;
        try
        {
            var filter = new AuditFilter { Keyspace = keyspace.Name.Value, Before = entry.Revision.Next, Limit = 1, Prefix = key.Memory };
            var page = await query.Client.Catalog.ReadAuditPageAsync(filter, cancellation).ConfigureAwait(false);
            change = page.Entries.FirstOrDefault(one => one.Revision == entry.Revision);
            if (change is not { Principal: null } || RolloutNames.AsNext(keyspace.Name.Value) is not { } staged)
            {
                return change;
            }

            // Staging has copied the key, and its writer is in the log of the stable copy.
            var stable = query.Client.Keyspace(RolloutNames.Stable(staged));
            return await stable.GetAsync(key, PageQuery.SmallValues, cancellation).ConfigureAwait(false) is { } original
                && original.Revision < entry.Revision && RolloutClient.HashOf(original) == RolloutClient.HashOf(entry)
                ? await FindChangeAsync(query, stable, key, original, cancellation).ConfigureAwait(false)
                : change;
        }
        catch (QuicksilverException)
        {
            // A region without the hub: the list is still useful without authors.
            return change;
        }
    }
}
