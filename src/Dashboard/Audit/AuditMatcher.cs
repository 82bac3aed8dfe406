using System.Text;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;

namespace Quicksilver.Dashboard;

/// <summary>Selects the entries and the keys of one search in the audit.</summary>
/// <param name="by">A part of the writer's name.</param>
/// <param name="key">A part of a key.</param>
/// <param name="maxChanges">How many keys of one revision are named.</param>
internal sealed class AuditMatcher(string by, string key, int maxChanges)
{
    /// <summary>A node names so many keys unless it is asked for all.</summary>
    public const int FirstChanges = 20;

    private const int MaxSearchedKeys = 1_000_000;

    private int _searched;

    public DateTimeOffset From { get; init; }

    /// <summary>The first time that is not in the period.</summary>
    public DateTimeOffset Until { get; init; }

    public bool IsFiltered => by != "" || key != "" || Until != DateTimeOffset.MaxValue;

    public bool NeedsAllKeys => key != "" || maxChanges > FirstChanges;

    /// <summary>True if one answer has searched enough keys.</summary>
    public bool IsExhausted => _searched >= MaxSearchedKeys;

    /// <summary>The entry with only the wanted keys, and their counts; null if it does not match.</summary>
    public async ValueTask<AuditEntry?> NarrowAsync(ICatalog catalog, AuditFilter filter, AuditEntry entry, CancellationToken cancellation)
    {
        var isByWanted = Author.Shown(entry.Principal ?? "").Contains(Author.Shown(by), StringComparison.OrdinalIgnoreCase)
            || Author.Matches(Encoding.UTF8.GetBytes(entry.Principal ?? ""), Encoding.UTF8.GetBytes(by));
        if (entry.CommittedAt >= Until || !isByWanted)
        {
            return null;
        }

        var all = NeedsAllKeys ? AuditKeys.ReadAsync(catalog, filter, entry, cancellation) : entry.Changes.ToAsyncEnumerable();
        if (key == "")
        {
            return entry with { Changes = await all.Take(maxChanges).ToListAsync(cancellation).ConfigureAwait(false) };
        }

        _searched += entry.ChangeCount;
        var found = await all.Where(change => Encoding.UTF8.GetString(change.Key.Span).Contains(key, StringComparison.OrdinalIgnoreCase))
            .ToListAsync(cancellation).ConfigureAwait(false);
        return found is [] ? null : entry with
        {
            Changes = [.. found.Take(maxChanges)], ChangeCount = found.Count,
            PutCount = found.Count(change => change.Kind == ChangeKind.Put),
            DeleteCount = found.Count(change => change.Kind == ChangeKind.Deleted),
        };
    }
}
