using System.CommandLine;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>Keeps a deletion of the prefix <c>tenant1</c> from taking the keys of <c>tenant10</c>.</summary>
internal static class OpenPrefix
{
    public static Option<bool> Option() => new("--open-prefix")
    {
        Description = "Confirm a prefix that ends in a letter or digit: shop/tenant1 also covers shop/tenant10",
    };

    /// <summary>
    /// Throws <see cref="ArgumentException"/> if a key continues the last name of the prefix, as <c>acme-corp</c> does for
    /// <c>acme</c>. Only a prefix that ends in a letter, and starts keys of a single word, passes: <c>sku</c> for <c>sku17</c>.
    /// </summary>
    public static async Task ThrowIfAmbiguousAsync(Invocation run, IKeyspace keyspace, Key prefix)
    {
        if (!PrefixNeighbours.IsOfWord(prefix.Span[^1]))
        {
            return;
        }

        var scan = new ScanOptions { Prefix = prefix.Memory, PageSize = Limits.MaxScanRows };
        var (longer, isName, separator) = ((Key?)null, char.IsAsciiDigit((char)prefix.Span[^1]), '/');
        try
        {
            await foreach (var row in keyspace.ScanKeysAsync(scan, run.Cancellation).Take(Limits.MaxPrefixRows))
            {
                var rest = row.Key.Memory[prefix.Span.Length..];
                var isLonger = !rest.IsEmpty && PrefixNeighbours.IsOfName(rest.Span[0]);
                longer ??= isLonger ? row.Key : (Key?)null;
                var letters = rest.ToArray();
                separator = letters.Where(letter => !PrefixNeighbours.IsOfName(letter)).Select(letter => (char)letter).FirstOrDefault(separator);
                isName |= !isLonger || !Array.TrueForAll(letters, PrefixNeighbours.IsOfWord);
                if (isName && longer is not null)
                {
                    throw Refusal(prefix, $"also includes '{longer}', which has a longer name", separator);
                }
            }
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
        {
            throw Refusal(prefix, "may include longer names, and you may not read the keys to check that", '/');
        }
    }

    private static ArgumentException Refusal(Key prefix, string problem, char separator) => new(
        $"The prefix '{prefix}' {problem}. Nothing was deleted. If longer names are meant too, add --open-prefix. "
        + $"For one name, end it with the separator of your keys, as in: --prefix {Shell.Word($"{prefix}{separator}")}");
}
