using System.Text;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Selects and sorts flags by what they contain. There is no index, so it reads all of them, up to a limit.</summary>
/// <param name="State">As <see cref="FlagDescription.State"/>; empty for all.</param>
/// <param name="Segment">Only the flags that target it; empty for all.</param>
internal sealed record FlagSelection(string State = "", string Segment = "", bool NewestFirst = false)
{
    private const int MaxFlags = 10_000;
    private const int MaxBytes = 16 << 20;

    /// <param name="search">Its text is also searched in descriptions. Its start is the first key of the page.</param>
    /// <param name="copies">The first that has a key decides.</param>
    public async Task<(List<Key> Keys, Key? Next)> RunAsync(KeySearch search, IKeyspace[] copies, FlagCache cache, CancellationToken cancellation)
    {
        search.ThrowIfUnusable();
        var isByName = this is { State: "", Segment: "", NewestFirst: false };
        if ((isByName && string.IsNullOrEmpty(search.Find)) || await ReadAllAsync(search, copies, cancellation).ConfigureAwait(false) is not { } rows)
        {
            var found = isByName
                ? await search.RunAsync(copies, cancellation).ConfigureAwait(false)
                : throw new BadRequestException($"Filters and sorting work for up to {MaxFlags:N0} flags. Open a folder under Keys, and then its flags.");
            return ([.. found.Rows.Select(row => row.Key)], found.Next);
        }

        var sorted = NewestFirst ? rows.OrderByDescending(row => row.Entry.Revision).ThenBy(row => row.Key) : rows.OrderBy(row => row.Key);

        // If the first flag of a page is gone, a list by name goes on behind it, and another one is empty.
        var start = search.Start is [_, ..] bytes ? Key.From(bytes) : default(Key?);
        var page = sorted.SkipWhile(row => start is { } first && (NewestFirst ? row.Key != first : row.Key.CompareTo(first) < 0))
            .Where(row => Matches(row, search, () => cache.Get(copies[0].Name.Value, new(row)))).Take(search.Limit + 1).ToList();
        return ([.. page.Take(search.Limit).Select(row => row.Key)], page.Count > search.Limit ? page[^1].Key : default(Key?));
    }

    private bool Matches(Row row, KeySearch search, Func<Flag> read)
    {
        bool Has(string? text) => text?.Contains(search.Find ?? "", StringComparison.OrdinalIgnoreCase) == true;
        return (Has(Encoding.UTF8.GetString(row.Key.Span[(search.Prefix?.Length ?? 0)..])) || Has(read().Document?.Json.Text("description")))
            && (Segment == "" || read().Segments.Contains(Segment))
            && (State == "" || State == read() switch { { Problem: not null } => "invalid", { IsSegment: true } => "segment", { IsEnabled: true } => "on", _ => "off" });
    }

    /// <summary>Null if there are too many.</summary>
    private static async Task<List<Row>?> ReadAllAsync(KeySearch search, IKeyspace[] copies, CancellationToken cancellation)
    {
        var (rows, bytes) = (new Dictionary<Key, Row>(), 0L);
        foreach (var (copy, prefix) in copies.SelectMany(copy => (search.Within ?? [search.Prefix ?? []]).Select(prefix => (copy, prefix))))
        {
            var options = new ScanOptions { Prefix = prefix, PageSize = Limits.MaxScanRows, Read = PageQuery.SmallValues };
            await foreach (var row in copy.ScanAsync(options, cancellation).ConfigureAwait(false))
            {
                if (rows.TryAdd(row.Key, row) && (rows.Count > MaxFlags || (bytes += row.Entry.Value.Length) > MaxBytes))
                {
                    return null;
                }
            }
        }

        return [.. rows.Values];
    }
}
