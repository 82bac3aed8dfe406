using System.Collections.Concurrent;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>A flag as one copy of a staged keyspace has it.</summary>
/// <param name="Revision">That a region needs to serve this version with its segments; 0 if the copy lacks the flag.</param>
/// <param name="IsLatest">Whether it and its segments are what the writers' keyspace has.</param>
/// <param name="View">Null if the copy lacks the flag.</param>
/// <param name="OldSegments">The names of its segments that the copy does not have as they are saved.</param>
internal sealed record ServedFlag(long Revision, bool IsLatest, FlagView? View, IReadOnlyList<string> OldSegments);

/// <summary>Reads flags from the copies of a staged keyspace, for one request. Safe for concurrent use.</summary>
/// <param name="rings">Null for no copies.</param>
internal sealed class ServedFlags(PageQuery query, int? rings, DateTimeOffset now, TimeZoneInfo zone)
{
    /// <summary>Many flags of a list share their segments.</summary>
    private readonly ConcurrentDictionary<(KeyspaceName Copy, Key Key), Task<Entry?>> _segments = [];

    /// <summary>The rings of the query's keyspace, and then its stable copy.</summary>
    public IKeyspace[] Copies { get; } = CopiesOf(query, rings);

    /// <param name="latest">Of the writers' keyspace.</param>
    public Task<ServedFlag[]> ReadAsync(Key key, Entry? latest) => Task.WhenAll(Copies.Select(async copy =>
    {
        if (await copy.GetAsync(key, PageQuery.SmallValues, query.Cancellation).ConfigureAwait(false) is not { } entry)
        {
            return new ServedFlag(0, latest is null, null, []);
        }

        var stored = new StoredFlag(new Row(key, entry));
        var (flag, revision, old) = (stored.Read(), entry.Revision.Value, new List<string>());
        foreach (var name in flag.Segments)
        {
            var served = await FindSegmentAsync(copy, flag.Name, name).ConfigureAwait(false);
            var saved = await FindSegmentAsync(query.Keyspace, flag.Name, name).ConfigureAwait(false);
            revision = Math.Max(revision, served?.Revision.Value ?? 0);
            old.AddRange(RolloutClient.HashOf(served) == RolloutClient.HashOf(saved) ? [] : [name]);
        }

        var isLatest = RolloutClient.HashOf(latest) == RolloutClient.HashOf(entry) && old.Count == 0;
        return new ServedFlag(revision, isLatest, FlagView.Of(flag, stored.Text, now, zone), old);
    }));

    private async Task<Entry?> FindSegmentAsync(IKeyspace copy, string flag, string name)
    {
        foreach (var key in new SegmentReader(copy, SegmentReader.PrefixesAbove(flag), PageQuery.SmallValues).KeysOf(name))
        {
            if (await _segments.GetOrAdd((copy.Name, key), _ => ReadSegmentAsync(copy, key)).ConfigureAwait(false) is { } entry)
            {
                return entry;
            }
        }

        return null;
    }

    private async Task<Entry?> ReadSegmentAsync(IKeyspace copy, Key key)
    {
        try
        {
            return await copy.GetAsync(key, PageQuery.SmallValues, query.Cancellation).ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
        {
            // The user may read only a folder below this one.
            return null;
        }
    }

    private static IKeyspace[] CopiesOf(PageQuery query, int? rings)
    {
        if (rings is not { } count)
        {
            return [];
        }

        var name = count is >= 0 and <= RolloutNames.MaxRings && RolloutNames.AsCopy(query.Keyspace.Name.Value) is { } staged
            ? staged
            : throw new BadRequestException($"'rings' is a number up to {RolloutNames.MaxRings}, for a copy of a staged keyspace.");
        var names = Enumerable.Range(1, count).Select(ring => RolloutNames.Ring(name, ring)).Append(RolloutNames.Stable(name));
        return [.. names.Select(query.Client.Keyspace)];
    }
}
