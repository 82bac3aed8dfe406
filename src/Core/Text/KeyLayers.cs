namespace Quicksilver.Core;

/// <summary>Prefixes as layers of settings or flags: a key belongs to its longest prefix, and later layers win.</summary>
internal static class KeyLayers
{
    /// <summary>The offset of the longest prefix of a key, or -1.</summary>
    public static int LayerOf(IReadOnlyList<string> prefixes, string key)
    {
        var layer = -1;
        for (var i = 0; i < prefixes.Count; i++)
        {
            if (Contains(prefixes[i], key) && (layer < 0 || prefixes[i].Length >= prefixes[layer].Length))
            {
                layer = i;
            }
        }

        return layer;
    }

    /// <summary>The name of the flag that a key of a prefix is.</summary>
    public static string FlagNameOf(string prefix, string key) => key[prefix.Length..].TrimStart('/');

    /// <summary>
    /// The prefix <c>prod</c> has <c>prod/Title</c>, but not the other folder <c>prod-eu/</c>. It has <c>prodShop/Title</c>: a prefix need
    /// not be a folder.
    /// </summary>
    private static bool Contains(string prefix, string key)
    {
        if (!key.StartsWith(prefix, StringComparison.Ordinal))
        {
            return false;
        }

        var rest = key.AsSpan(prefix.Length);
        var continuesName = prefix.Length > 0 && char.IsLetterOrDigit(prefix[^1]) && rest is ['-' or '.' or ' ', ..] or ['_', not '_', ..];
        return !continuesName || !rest.Contains('/');
    }
}
