using System.CommandLine;
using System.Globalization;

namespace Quicksilver.Cli.Import;

/// <summary>The limits of <c>--max-delete</c>; without either, the default limit applies.</summary>
internal readonly record struct MaxDelete(long? Keys, double? Percent)
{
    public const string Option = "--max-delete";

    public static Option<string[]> CreateOption() => new(Option)
    {
        Description = "Change nothing if more keys would be deleted: a number, or a share of the keys below the prefix such as 5%; "
            + "repeat it for both. Default: 10 keys, or more if half of the keys stay and the list shrinks by at most 20%",
        HelpName = "N|N%",
    };

    /// <summary>Of two limits of one kind, the lower one applies. Throws <see cref="ArgumentException"/>.</summary>
    public static MaxDelete Parse(string[] texts)
    {
        MaxDelete most = default;
        foreach (var text in texts)
        {
            if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var keys))
            {
                most = most with { Keys = Math.Min(keys, most.Keys ?? keys) };
            }
            else if (text is [.. var number, '%']
                && double.TryParse(number, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var percent)
                && percent is >= 0 and <= 100)
            {
                most = most with { Percent = Math.Min(percent, most.Percent ?? percent) };
            }
            else
            {
                throw new ArgumentException($"{Option} is '{text}'; it must be a number of keys, such as 100, or 0% to 100%.");
            }
        }

        return most;
    }
}
