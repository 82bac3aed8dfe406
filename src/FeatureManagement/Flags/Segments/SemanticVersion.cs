using System.Buffers;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// A version with the precedence of Semantic Versioning 2.0.0, section 11. It is not taken from a library, because that dependency
/// would fail the restore of each application that has an older version of the library.
/// </summary>
internal sealed class SemanticVersion : IComparable
{
    private const int CoreParts = 3;

    private static readonly SearchValues<char> s_identifierCharacters =
        SearchValues.Create("-0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz");

    private readonly string[] _core;
    private readonly string[] _prerelease;

    private SemanticVersion(string[] core, string[] prerelease) => (_core, _prerelease) = (core, prerelease);

    /// <summary>Also takes <c>2.3</c>, <c>v2.3.0</c>, leading zeros, and white space at both ends. Null if the text is not a version.</summary>
    public static SemanticVersion? Parse(string text)
    {
        text = text.Trim();
        if (text is ['v' or 'V', ..])
        {
            text = text[1..];
        }

        var metadata = CutIdentifiers(ref text, '+');
        var prerelease = CutIdentifiers(ref text, '-');
        var core = text.Split('.');
        var isValid = core.Length <= CoreParts && Array.TrueForAll(core, IsNumber)
            && Array.TrueForAll(prerelease, IsIdentifier) && Array.TrueForAll(metadata, IsIdentifier);
        return isValid ? new(core, prerelease) : null;
    }

    public int CompareTo(object? obj)
    {
        var other = (SemanticVersion)obj!;
        var order = 0;
        for (var i = 0; i < CoreParts && order == 0; i++)
        {
            order = CompareNumbers(CorePart(i), other.CorePart(i));
        }

        return order != 0 ? order : ComparePrereleases(_prerelease, other._prerelease);
    }

    private string CorePart(int offset) => offset < _core.Length ? _core[offset] : "0";

    private static int ComparePrereleases(string[] one, string[] other)
    {
        if (one.Length == 0 || other.Length == 0)
        {
            // A release comes after its prereleases.
            return other.Length.CompareTo(one.Length);
        }

        var order = 0;
        for (var i = 0; i < one.Length && i < other.Length && order == 0; i++)
        {
            order = (IsNumber(one[i]), IsNumber(other[i])) switch
            {
                (true, true) => CompareNumbers(one[i], other[i]),
                (true, false) => -1,
                (false, true) => 1,
                (false, false) => string.CompareOrdinal(one[i], other[i]),
            };
        }

        return order != 0 ? order : one.Length.CompareTo(other.Length);
    }

    /// <summary>Compares digits, so that a number may have any length.</summary>
    private static int CompareNumbers(ReadOnlySpan<char> one, ReadOnlySpan<char> other)
    {
        one = one.TrimStart('0');
        other = other.TrimStart('0');
        return one.Length != other.Length ? one.Length.CompareTo(other.Length) : one.SequenceCompareTo(other);
    }

    /// <summary>Removes the first separator and what follows it from the text, and returns the identifiers of that part.</summary>
    private static string[] CutIdentifiers(ref string text, char separator)
    {
        var offset = text.IndexOf(separator, StringComparison.Ordinal);
        if (offset < 0)
        {
            return [];
        }

        var identifiers = text[(offset + 1)..].Split('.');
        text = text[..offset];
        return identifiers;
    }

    private static bool IsNumber(string part) => part.Length > 0 && !part.AsSpan().ContainsAnyExceptInRange('0', '9');

    private static bool IsIdentifier(string part) => part.Length > 0 && !part.AsSpan().ContainsAnyExcept(s_identifierCharacters);
}
