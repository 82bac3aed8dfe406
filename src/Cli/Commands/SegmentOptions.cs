using System.Text.RegularExpressions;
using Quicksilver.FeatureManagement;

namespace Quicksilver.Cli.Commands;

/// <summary>Reads <c>--where</c> and <c>--attribute</c>. Throws <see cref="ArgumentException"/>.</summary>
internal static partial class SegmentOptions
{
    public static string Operators { get; } = string.Join(", ", ConstraintOperator.All.Select(one => one.Word));

    public static Constraint ParseConstraint(string text, bool ignoresCase, bool orMissing)
    {
        var parts = Where().Match(text.Trim());
        var (name, word, value) = (parts.Groups["name"].Value, parts.Groups["word"].Value.ToLowerInvariant(), parts.Groups["value"].Value);
        var isNegated = parts.Groups["not"].Success != word.EndsWith("!=", StringComparison.Ordinal);
        word = word.Replace(" ", "", StringComparison.Ordinal).Replace("!=", "=", StringComparison.Ordinal).Replace("==", "=", StringComparison.Ordinal);

        // As people write it: country = DE.
        var isNumber = CallerAttributes.Parse(value, AttributeKind.Number) is not null;
        var how = ConstraintOperator.All.FirstOrDefault(one => one.Word == (word == "=" && !isNumber ? "in" : word))
            ?? throw new ArgumentException($"--where is '{text}'. Write ATTRIBUTE OPERATOR VALUE, as in 'country in DE,AT'. The operators are {Operators}.");
        if (Conjunction().IsMatch(Quoted().Replace(value, "x")))
        {
            throw new ArgumentException($"--where is '{text}', which can be one constraint or two. For 'and', repeat --where. "
                + "For 'or', list values with commas, or make two segments. If it is one value, put that value in double quotes.");
        }

        if (how.Kind == AttributeKind.Number && value.Contains('.') && (!isNumber || name.Contains("version", StringComparison.OrdinalIgnoreCase)))
        {
            throw new ArgumentException($"'{word}' compares numbers, for which 2.10 is below 2.3. For versions, write '{name} version{word} {value}'.");
        }

        // The brackets of an IPv6 address belong to its value.
        value = how.Name == "IN" && value is ['[', .. var items, ']'] && !items.AsSpan().ContainsAny(":[") ? items : value;
        var values = how.TakesList ? value.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) : [value];
        return new(name, isNegated && how.Name == "IN" ? "NOT_IN" : how.Name, [.. values.Select(one => one.Trim('"', '\''))])
        {
            Inverted = isNegated && how.Name != "IN", CaseInsensitive = ignoresCase && how.TakesList, OrMissing = orMissing && isNegated,
        };
    }

    public static Dictionary<string, object?> ParseAttributes(IEnumerable<string> given)
    {
        var attributes = new Dictionary<string, object?>();
        foreach (var text in given)
        {
            var parts = text.Split('=', 2);
            if (parts is not [[_, ..] name, var value])
            {
                throw new ArgumentException($"--attribute is '{text}'. Write NAME=VALUE, as in country=DE.");
            }

            if (!attributes.TryAdd(name, AttributeValues.Parse(value)))
            {
                throw new ArgumentException($"--attribute names '{name}' twice. For a list, write '{name}=[a,b]'.");
            }
        }

        return attributes;
    }

    [GeneratedRegex(
        @"^(?<name>[^\s=!<>]+)\s*(?<not>(?<=\s)not\s+)?(?<word>(?:(?<=\s)version\s*)?[=!<>]=?|(?<=\s)[a-z-]+(?=\s))\s*(?<value>.+)$",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Where();

    [GeneratedRegex("\"[^\"]*\"|'[^']*'")]
    private static partial Regex Quoted();

    /// <summary>An item of a list can be such a word, as OR is for Oregon.</summary>
    [GeneratedRegex(@"[^,\s]\s+(and|or)\s+[^,\s]|&&|\|\|", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Conjunction();
}
