using System.Text;
using Quicksilver.Client;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>Finds flags by their names, within limits that keep a search quick in a large keyspace.</summary>
internal static class FlagSearch
{
    /// <summary>How many flags with a similar name are read.</summary>
    public const int MaxRead = 100;

    /// <summary>How many keys are searched.</summary>
    private const int MaxComparedNames = 50_000;

    /// <summary>The keys of the whole keyspace, or of the flag's folder if the caller may read no more.</summary>
    public static async Task<List<string>> ListNamesAsync(IKeyspace keyspace, string flag, CancellationToken cancellation)
    {
        foreach (var folder in SegmentReader.PrefixesAbove(flag))
        {
            try
            {
                var scan = new ScanOptions { Prefix = Encoding.UTF8.GetBytes(folder), PageSize = Limits.MaxScanRows };
                return await keyspace.ScanKeysAsync(scan, cancellation).Take(MaxComparedNames).Select(row => row.Key.ToString())
                    .ToListAsync(cancellation).ConfigureAwait(false);
            }
            catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.KeyspaceNotFound)
            {
                // A folder further down may be the caller's.
            }
        }

        return [];
    }

    /// <summary>The flags that applications can get in place of the flag of a key, and that are on.</summary>
    public static async Task<List<string>> FindStillOnAsync(IKeyspace served, string key, CancellationToken cancellation)
    {
        var names = await ListNamesAsync(served, key, cancellation).ConfigureAwait(false);
        var others = names.Where(other => other != key && (Overrides(other, key) || FlagNames.Comparer.Equals(other, key)));
        return await FilterAsync(served, others, flag => flag.IsEnabled, cancellation).ConfigureAwait(false);
    }

    /// <summary>True if a key is that name below a prefix.</summary>
    public static bool Overrides(string key, string name) => key.EndsWith($"/{name}", StringComparison.OrdinalIgnoreCase);

    /// <summary>Reads the flags of the first names, and returns the names of those that count.</summary>
    public static async Task<List<string>> FilterAsync(
        IKeyspace keyspace, IEnumerable<string> names, Func<Flag, bool> counts, CancellationToken cancellation)
    {
        Key[] keys = [.. names.Take(MaxRead).Select(name => Key.From(name))];
        var entries = keys is []
            ? []
            : await keyspace.GetManyAsync(keys, new ReadOptions { WithLargeValues = false }, cancellation).ConfigureAwait(false);
        return [.. keys.Zip(entries).Where(row => row.Second is not null && counts(new StoredFlag(new Row(row.First, row.Second)).Read()))
            .Select(row => row.First.ToString())];
    }
}
