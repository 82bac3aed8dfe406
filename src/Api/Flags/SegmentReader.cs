using System.Collections.ObjectModel;
using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// Finds the segments of a flag as the package for .NET does: by their exact names, in the last layer that has one.
/// Invariant: a segment that cannot be read fails the call, and never counts as absent.
/// </summary>
/// <param name="prefixes">The layers. Without any, a name is a whole key.</param>
/// <param name="parse">Null for no cache.</param>
internal sealed class SegmentReader(IKeyspace keyspace, IReadOnlyList<string> prefixes, ReadOptions read, Func<StoredFlag, Flag>? parse = null)
{
    /// <summary>Each further attempt means that a writer has changed which segments the flag names.</summary>
    private const int MaxAttempts = 5;

    /// <summary>For a flag that is named by its whole key: the prefixes with which an application may read it.</summary>
    public static string[] PrefixesAbove(string key) => ["", .. key.Index().Where(at => at.Item == '/').Select(at => key[..(at.Index + 1)])];

    /// <summary>Reads the flag again with its segments, so that all are of one revision.</summary>
    public async ValueTask<SegmentedFlag> ReadAsync(StoredFlag stored, CancellationToken cancellation)
    {
        var flag = Parse(stored);
        for (var attempt = 1; flag.Segments.Count > 0; attempt++)
        {
            var (names, rows) = (flag.Segments, await GetAsync([stored.Key, .. flag.Segments.SelectMany(KeysOf)], cancellation).ConfigureAwait(false));
            flag = rows.TryGetValue(stored.Key, out var entry) ? Parse(stored with { Entry = entry }) : flag;
            if (!flag.Segments.Except(names).Any())
            {
                return Join(flag, rows);
            }

            if (attempt == MaxAttempts)
            {
                throw new QuicksilverException(QuicksilverErrorCode.Unavailable, "The flag keeps changing. Try again.");
            }
        }

        return new(flag, ReadOnlyDictionary<string, Flag>.Empty);
    }

    /// <summary>For a flag that need not be stored.</summary>
    public async Task<SegmentedFlag> ReadAsync(Flag flag, CancellationToken cancellation) =>
        Join(flag, await GetAsync([.. flag.Segments.SelectMany(KeysOf)], cancellation).ConfigureAwait(false));

    /// <param name="rows">At least those of its segments.</param>
    public SegmentedFlag Join(Flag flag, IReadOnlyDictionary<Key, Entry> rows) => new(
        flag,
        flag.Segments.SelectMany(name => KeysOf(name).Where(rows.ContainsKey).Take(1).Select(key => new StoredFlag(key, name, rows[key])))
            .ToDictionary(segment => segment.Name, Parse));

    /// <summary>The one that wins is first.</summary>
    public IEnumerable<Key> KeysOf(string name) =>
        from prefix in prefixes.Count == 0 ? [""] : prefixes.Reverse().Distinct()
        from key in prefix.Length == 0 || prefix.EndsWith('/') ? [prefix + name] : (string[])[$"{prefix}/{name}", prefix + name]
        where Encoding.UTF8.GetByteCount(key) <= Limits.MaxKeyBytes
            && (prefixes.Count == 0 || prefixes.ElementAtOrDefault(KeyLayers.LayerOf(prefixes, key)) == prefix)
        select Key.From(key);

    private Flag Parse(StoredFlag stored) => parse?.Invoke(stored) ?? stored.Read();

    private async Task<Dictionary<Key, Entry>> GetAsync(Key[] keys, CancellationToken cancellation)
    {
        var entries = keys is [] ? [] : await keyspace.GetManyAsync(keys, read with { WithLargeValues = false }, cancellation).ConfigureAwait(false);
        return keys.Zip(entries).Where(row => row.Second is not null).DistinctBy(row => row.First).ToDictionary(row => row.First, row => row.Second!);
    }
}
