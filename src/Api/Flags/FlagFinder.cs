using System.Text;
using System.Text.Unicode;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// Finds the key of a flag as the package for .NET does: the last layer that has the name in any case wins; within it the exact
/// spelling, and else the last one in byte order.
/// </summary>
/// <param name="prefixes">The layers. Without any, a name is a whole key.</param>
/// <param name="isVisible">Other keys are treated as absent.</param>
internal sealed class FlagFinder(IKeyspace keyspace, IReadOnlyList<string> prefixes, ReadOptions read, Func<Key, bool>? isVisible = null)
{
    /// <summary>If more keys share a beginning, the search takes one more character of the name.</summary>
    private const int PageKeys = 64;

    /// <summary>Null if there is no such flag.</summary>
    public async ValueTask<StoredFlag?> FindAsync(string name, CancellationToken cancellation)
    {
        foreach (var prefix in prefixes.Count == 0 ? [""] : prefixes.Reverse().Distinct())
        {
            // The slash after a prefix is not part of the name.
            foreach (var start in prefix.Length == 0 || prefix.EndsWith('/') ? [prefix] : (string[])[prefix, $"{prefix}/"])
            {
                if (await FindAsync(prefix, start, name, cancellation).ConfigureAwait(false) is { } found)
                {
                    return found;
                }
            }
        }

        return null;
    }

    /// <summary>The keys that are <paramref name="start"/> and then the name in any case, in byte order.</summary>
    public async Task<List<Key>> FindSpellingsAsync(string start, string name, CancellationToken cancellation)
    {
        var found = new List<Key>();
        var pending = new Stack<string>([""]);
        while (pending.TryPop(out var head))
        {
            var page = await TryScanAsync(start + head, cancellation).ConfigureAwait(false);
            var isWhole = page is { Cursor.IsEmpty: true };
            if (isWhole || head.Length >= name.Length)
            {
                found.AddRange((page?.Rows ?? []).Select(row => row.Key).Where(key => IsSpelling(key, start, name)));
                continue;
            }

            // Where the caller may not scan, only the spelling that it gave can lead to its rights.
            var next = Rune.GetRuneAt(name, head.Length);
            Rune[] spellings = page is null ? [next] : [next, Rune.ToUpperInvariant(next), Rune.ToLowerInvariant(next)];
            foreach (var spelling in spellings.Distinct())
            {
                pending.Push($"{head}{spelling}");
            }
        }

        found.Sort();
        return found;
    }

    private static bool IsSpelling(Key key, string start, string name) =>
        Utf8.IsValid(key.Span) && FlagNames.Comparer.Equals(Encoding.UTF8.GetString(key.Span)[start.Length..], name);

    private async ValueTask<StoredFlag?> FindAsync(string prefix, string start, string name, CancellationToken cancellation)
    {
        // Without a prefix, the keyspace reports a name that cannot be a key.
        if (start.Length > 0 && Encoding.UTF8.GetByteCount(start + name) > Limits.MaxKeyBytes)
        {
            return null;
        }

        if (await GetAsync(prefix, start + name, cancellation).ConfigureAwait(false) is { } exact)
        {
            return exact;
        }

        foreach (var key in Enumerable.Reverse(await FindSpellingsAsync(start, name, cancellation).ConfigureAwait(false)))
        {
            if (await GetAsync(prefix, Encoding.UTF8.GetString(key.Span), cancellation).ConfigureAwait(false) is { } other)
            {
                return other;
            }
        }

        return null;
    }

    private async ValueTask<StoredFlag?> GetAsync(string prefix, string key, CancellationToken cancellation)
    {
        var isOfLayer = prefixes.Count == 0 || (KeyLayers.LayerOf(prefixes, key) is var layer and >= 0 && prefixes[layer] == prefix);
        if (!isOfLayer || isVisible?.Invoke(key) == false)
        {
            return null;
        }

        var entry = await keyspace.GetAsync(key, read with { WithLargeValues = false }, cancellation).ConfigureAwait(false);
        return entry is null ? null : new(key, prefixes.Count == 0 ? key : KeyLayers.FlagNameOf(prefix, key), entry);
    }

    /// <summary>Null if the caller has no right for the whole prefix.</summary>
    private async Task<ScanPage<RowHead>?> TryScanAsync(string prefix, CancellationToken cancellation)
    {
        try
        {
            var options = new ScanOptions { Prefix = Encoding.UTF8.GetBytes(prefix), PageSize = PageKeys, Read = read };
            return await keyspace.ScanKeysPageAsync(options, default, cancellation).ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
        {
            return null;
        }
    }
}
