namespace Quicksilver.FeatureManagement;

/// <summary>
/// Names of flags ignore case, as in Microsoft.FeatureManagement. Among keys that differ only in case, the exact one wins.
/// </summary>
internal static class FlagNames
{
    private const int MaxNear = 5;

    public static StringComparer Comparer => StringComparer.OrdinalIgnoreCase;

    /// <summary>The names that may have been meant, the nearest first.</summary>
    public static IReadOnlyList<string> Near(string name, IEnumerable<string> names, int most = MaxNear) =>
    [
        .. names.Where(other => other != name)
            .Select(other => (Name: other, Rank: RankOf(name, other)))
            .Where(near => near.Rank < int.MaxValue)
            .OrderBy(near => near.Rank)
            .Take(most)
            .Select(near => near.Name),
    ];

    /// <summary>Whether a new name looks like a slip for another one of its folder, and not like the next of a series.</summary>
    public static bool IsSlip(string name, string other)
    {
        static string Stem(string text) => string.Concat((text is [.., '-' or '_', _] ? text[..^2] : text).Where(c => !char.IsDigit(c)));
        var (typed, stored) = (LastPart(name), LastPart(other));
        return typed.Length > 4 && name[..^typed.Length] == other[..^stored.Length] && IsWithin(typed, stored, typos: 1)
            && Stem(typed) != Stem(stored);
    }

    /// <summary>Whether two texts differ, apart from case, by at most so many added, removed, replaced or swapped characters.</summary>
    public static bool IsWithin(ReadOnlySpan<char> first, ReadOnlySpan<char> second, int typos)
    {
        while (first.Length > 0 && second.Length > 0 && IsSame(first[0], second[0]))
        {
            first = first[1..];
            second = second[1..];
        }

        if (first.IsEmpty || second.IsEmpty)
        {
            return first.Length + second.Length <= typos;
        }

        if (typos == 0 || Math.Abs(first.Length - second.Length) > typos)
        {
            return false;
        }

        var isSwapped = first.Length > 1 && second.Length > 1 && IsSame(first[0], second[1]) && IsSame(first[1], second[0]);
        return IsWithin(first[1..], second[1..], typos - 1)
            || IsWithin(first[1..], second, typos - 1)
            || IsWithin(first, second[1..], typos - 1)
            || (isSwapped && IsWithin(first[2..], second[2..], typos - 1));
    }

    private static bool IsSame(char first, char second) => char.ToUpperInvariant(first) == char.ToUpperInvariant(second);

    private static int RankOf(string name, string other)
    {
        var (typed, stored) = (LastPart(name), LastPart(other));
        var mostTypos = typed.Length > 4 ? 2 : 1;
        for (var typos = 0; typos <= mostTypos; typos++)
        {
            if (IsWithin(name, other, typos))
            {
                return 2 * typos;
            }

            if (IsWithin(typed, stored, typos))
            {
                return (2 * typos) + 1;
            }
        }

        var (shorter, longer) = typed.Length < stored.Length ? (typed, stored) : (stored, typed);
        return shorter.Length >= 4 && longer.Contains(shorter, StringComparison.OrdinalIgnoreCase) ? 10 : int.MaxValue;
    }

    private static string LastPart(string name) => name[(name.LastIndexOf('/') + 1)..];
}
