using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>A flag as one copy of a staged keyspace has it.</summary>
/// <param name="Revision">That a region needs to serve this version; 0 if the copy lacks the flag.</param>
/// <param name="IsLatest">Whether it is what the writers' keyspace has.</param>
/// <param name="View">Null if the copy lacks the flag.</param>
internal sealed record ServedFlag(long Revision, bool IsLatest, FlagView? View)
{
    /// <summary>The rings of the query's keyspace, and then its stable copy.</summary>
    /// <param name="rings">Null for no copies.</param>
    public static IKeyspace[] CopiesOf(PageQuery query, int? rings)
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

    /// <param name="latest">Of the writers' keyspace.</param>
    public static Task<ServedFlag[]> ReadAsync(
        IKeyspace[] copies, Key key, Entry? latest, DateTimeOffset now, TimeZoneInfo zone, CancellationToken cancellation) =>
        Task.WhenAll(copies.Select(async copy =>
        {
            if (await copy.GetAsync(key, PageQuery.SmallValues, cancellation).ConfigureAwait(false) is not { } entry)
            {
                return new ServedFlag(0, latest is null, null);
            }

            var stored = new StoredFlag(new Row(key, entry));
            var isLatest = RolloutClient.HashOf(latest) == RolloutClient.HashOf(entry);
            return new ServedFlag(entry.Revision.Value, isLatest, FlagView.Of(stored.Read(), stored.Text, now, zone));
        }));
}
