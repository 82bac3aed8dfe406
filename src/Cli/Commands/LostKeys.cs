using Quicksilver.Cli.Wording;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>Says what of the past is no longer retained.</summary>
internal static class LostKeys
{
    /// <summary>Keys are named up to so many.</summary>
    private const int MostNamed = 20;

    /// <summary>Says it on standard error; false where there is nothing to say.</summary>
    public static async Task<bool> WarnAsync(
        Invocation run, IReadOnlyCollection<Key> keys, Func<Key, string> ofKey, IReadOnlyCollection<Key> prefixes, Func<Key, string> ofPrefix)
    {
        foreach (var key in keys.Take(MostNamed))
        {
            await run.Errors.WriteLineAsync($"qs: {ofKey(key)}");
        }

        if (keys.Count > MostNamed)
        {
            await run.Errors.WriteLineAsync($"qs: The same applies to {English.Count(keys.Count - MostNamed, "more key")}.");
        }

        foreach (var prefix in prefixes)
        {
            await run.Errors.WriteLineAsync($"qs: {ofPrefix(prefix)}");
        }

        return keys.Count + prefixes.Count > 0;
    }
}
