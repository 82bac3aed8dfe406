using System.Globalization;
using System.Text;

namespace Quicksilver.Core;

/// <summary>What the guard on deletes of a keyspace permits. The hub applies it to a transaction, and a client to a whole import.</summary>
/// <param name="Keys">The most keys that may be deleted at once; null for any number.</param>
/// <param name="Percent">The same as a share of all keys.</param>
internal readonly record struct DeleteLimits(int? Keys, int? Percent)
{
    /// <summary>The keyspace that has the guards.</summary>
    public const string GuardsKeyspace = "quicksilver.guards";

    /// <summary>The word of this guard in rows and messages.</summary>
    public const string Word = "deletes";

    /// <summary>A share of the keys is one of at most so many, because they are counted at apply.</summary>
    public const int MaxCountedKeys = 100_000;

    /// <summary>Reads a row of guards that the hub has accepted.</summary>
    public static DeleteLimits Read(ReadOnlySpan<byte> row)
    {
        DeleteLimits limits = default;
        foreach (var line in Encoding.ASCII.GetString(row).Split('\n'))
        {
            if (line.Split(' ', 2) is [Word, var text] && int.TryParse(text.TrimEnd('%'), CultureInfo.InvariantCulture, out var number))
            {
                limits = text.EndsWith('%') ? limits with { Percent = number } : limits with { Keys = number };
            }
        }

        return limits;
    }

    /// <summary>One key may always be deleted, whatever its share.</summary>
    public bool IsTooLargeShare(long deleted, long keys) => deleted > 1 && deleted * 100 > Percent * Math.Min(keys, MaxCountedKeys);
}
