using System.Text;
using System.Text.Unicode;
using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// Gives the page the model of a flag: <c>POST /api/flags/KEYSPACE/list</c>, <c>/rings</c>, <c>/preview</c>, <c>/describe</c>,
/// <c>/segments</c>, <c>/use</c>, <c>/copy</c> and <c>/try</c>. None of them writes.
/// The page saves the value of a preview below <c>/v1</c>, as any other change.
/// </summary>
internal sealed class FlagRoutes(ClusterClients clients, FlagCache cache, TimeProvider time) : IRoutes
{
    public IEnumerable<Route> Routes => [Route.Query("/api/flags", clients, AnswerAsync)];

    /// <summary>Bounds the values that are in memory at once.</summary>
    private const int MaxReadsAtOnce = 8;

    // Of one list of segments.
    private const int MaxFolders = 8;
    private const int MaxSegments = 1_000;

    /// <param name="User">For whom each flag is evaluated; null for no evaluation.</param>
    /// <param name="Rings">How many rings a staged keyspace has; null for no <see cref="ServedFlag"/>.</param>
    private sealed record ListRequest(KeySearch Search, ViewerZone? Zone = null, TriedUser? User = null, int? Rings = null, FlagSelection? Only = null);

    /// <param name="Below">The key of a flag, or a folder. The segments in it and in all folders above it are listed.</param>
    private sealed record SegmentsRequest(string Below);

    private sealed record UseRequest(string Segment);

    private sealed record RingsRequest(byte[] Key, int Rings, ViewerZone? Zone = null);

    /// <param name="Result">Null without a user, and for a key outside the user's prefixes.</param>
    /// <param name="View">Null for a flag that writers have deleted, and that a ring still has.</param>
    /// <param name="Mark">The metadata, if <c>qs apply</c> wrote the flag.</param>
    private sealed record ListedFlag(
        ReadOnlyMemory<byte> Key, long Revision, FlagView? View, TriedResult? Result, ServedFlag[] Rings, byte[]? Mark = null);

    /// <param name="Value">A version from the history of the flag.</param>
    private sealed record DescribeRequest(string Name, byte[] Value, ViewerZone? Zone = null);

    /// <summary>
    /// As <c>{"name":"checkout","user":"ada","groups":["staff"],"prefixes":["shop/"],"at":"2030-01-07T09:00:00Z"}</c>;
    /// only the name is required.
    /// The answer is a <see cref="TriedResult"/>, also for an invalid flag, or 404 if the flag does not exist.
    /// </summary>
    /// <param name="Name">As the application asks for it: in any case, and without its prefix.</param>
    /// <param name="Value">A draft that is evaluated instead of the saved flag.</param>
    private sealed record TryRequest(
        string Name, string? User = null, string[]? Groups = null, string[]? Prefixes = null, DateTimeOffset? At = null,
        byte[]? Value = null, Dictionary<string, string>? Attributes = null);

    /// <summary>Null for an unknown route.</summary>
    public async Task<object?> AnswerAsync(PageQuery query) => query.Route switch
    {
        "list" => await ListAsync(query).ConfigureAwait(false),
        "rings" => await ReadRingsAsync(query).ConfigureAwait(false),
        "preview" => await query.Read<FlagDraft>().PreviewAsync(query.Keyspace, time.GetUtcNow(), query.Cancellation).ConfigureAwait(false),
        "describe" => Describe(query.Read<DescribeRequest>()),
        "segments" => await ListSegmentsAsync(query).ConfigureAwait(false),
        "use" => await FindUseAsync(query).ConfigureAwait(false),
        "copy" => await query.Read<CopyRequest>().PreviewAsync(query, time.GetUtcNow()).ConfigureAwait(false),
        "try" => await TryAsync(query).ConfigureAwait(false),
        _ => null,
    };

    private async Task<object> ListAsync(PageQuery query)
    {
        var request = query.Read<ListRequest>();
        request.User?.ThrowIfUnusable();
        var (now, zone) = (time.GetUtcNow(), ViewerZone.Find(request.Zone));
        var served = new ServedFlags(query, request.Rings, now, zone);

        // Each ring is as the first one or as the stable copy.
        IKeyspace[] searched = [query.Keyspace, .. served.Copies.Take(1), .. served.Copies.Skip(1).TakeLast(1)];
        var found = await (request.Only ?? new()).RunAsync(request.Search, searched, cache, query.Cancellation).ConfigureAwait(false);
        var flags = new ListedFlag?[found.Keys.Count];
        var options = new ParallelOptions { MaxDegreeOfParallelism = MaxReadsAtOnce, CancellationToken = query.Cancellation };
        await Parallel.ForAsync(0, flags.Length, options, async (i, stop) =>
        {
            var key = found.Keys[i];
            var entry = await query.Keyspace.GetAsync(key, PageQuery.SmallValues, stop).ConfigureAwait(false);
            var rings = await served.ReadAsync(key, entry).ConfigureAwait(false);
            if (entry is null)
            {
                flags[i] = Array.Exists(rings, ring => ring.View is not null) ? new(key.Memory, 0, null, null, rings) : null;
                return;
            }

            var stored = new StoredFlag(new Row(key, entry));
            var result = request.User is { } user && NameFor(user, key) is { Length: > 0 } name
                ? await user.EvaluateAsync((stored with { Name = name }).Read(), query, time).ConfigureAwait(false)
                : null;
            var mark = ApplyMark.Read(entry.Metadata.Span) is null ? null : entry.Metadata.ToArray();
            flags[i] = new(key.Memory, entry.Revision.Value, FlagView.Of(stored.Read(), stored.Text, now, zone), result, rings, mark);
        }).ConfigureAwait(false);
        return new { Flags = flags.OfType<ListedFlag>(), Next = found.Next?.Span.ToArray() };
    }

    /// <summary>By the names with which flags target them.</summary>
    private static async Task<SortedSet<string>> ListSegmentsAsync(PageQuery query)
    {
        var names = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var folder in SegmentReader.PrefixesAbove(query.Read<SegmentsRequest>().Below).Take(MaxFolders))
        {
            try
            {
                var options = new ScanOptions { Prefix = Encoding.UTF8.GetBytes(folder + Segment.Prefix), PageSize = MaxSegments };
                var page = await query.Keyspace.ScanKeysPageAsync(options, default, query.Cancellation).ConfigureAwait(false);
                names.UnionWith(page.Rows.Select(row => Encoding.UTF8.GetString(row.Key.Span)[folder.Length..]));
            }
            catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
            {
                // The user may read only a folder below this one.
            }
        }

        return names;
    }

    private static async Task<object> FindUseAsync(PageQuery query)
    {
        var segment = Key.From(query.Read<UseRequest>().Segment).ToString();
        var use = await SegmentUse.ReadAsync(query.Keyspace, segment, query.Cancellation).ConfigureAwait(false);
        return new { Flags = use.FlagsOf(segment), use.IsComplete };
    }

    private async Task<ServedFlag[]> ReadRingsAsync(PageQuery query)
    {
        var request = query.Read<RingsRequest>();
        var (key, served) = (Key.From(request.Key), new ServedFlags(query, request.Rings, time.GetUtcNow(), ViewerZone.Find(request.Zone)));
        var latest = await query.Keyspace.GetAsync(key, PageQuery.SmallValues, query.Cancellation).ConfigureAwait(false);
        return await served.ReadAsync(key, latest).ConfigureAwait(false);
    }

    /// <summary>Null if the application does not read the key.</summary>
    private static string? NameFor(TriedUser user, Key key)
    {
        if (!Utf8.IsValid(key.Span))
        {
            return null;
        }

        var text = Encoding.UTF8.GetString(key.Span);
        if (user.Prefixes is not { Length: > 0 } prefixes)
        {
            return text;
        }

        return KeyLayers.LayerOf(prefixes, text) is var layer and >= 0 ? KeyLayers.FlagNameOf(prefixes[layer], text) : null;
    }

    private FlagView Describe(DescribeRequest request)
    {
        var text = TextFile.TextOf(request.Value);
        return FlagView.Of(Flag.Read(request.Name, text), text, time.GetUtcNow(), ViewerZone.Find(request.Zone));
    }

    private async Task<TriedResult> TryAsync(PageQuery query)
    {
        var request = query.Read<TryRequest>();
        var user = new TriedUser(request.User, request.Groups, request.Prefixes, request.At, request.Attributes);
        user.ThrowIfUnusable();
        if (request.Value is { } draft)
        {
            return await user.EvaluateAsync(Flag.Read(request.Name, TextFile.TextOf(draft)), query, time).ConfigureAwait(false);
        }

        var finder = new FlagFinder(query.Keyspace, user.Prefixes ?? [], PageQuery.SmallValues);
        var stored = await finder.FindAsync(request.Name, query.Cancellation).ConfigureAwait(false)
            ?? throw new BadRequestException("The flag does not exist.", StatusCodes.Status404NotFound);
        return await user.EvaluateAsync(stored.Read(), query, time).ConfigureAwait(false);
    }
}
