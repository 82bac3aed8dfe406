using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// Tokens of an issuer that have all of some claims stand for a principal. A line of the row <c>trust/PRINCIPAL</c>:
/// <c>ISSUER CLAIM=VALUE ...</c>. Read at apply, so its form belongs to the feature level.
/// </summary>
/// <param name="Issuer">The name of its row.</param>
/// <param name="Claims">At least one.</param>
internal sealed record TrustRule(string Issuer, IReadOnlyList<(string Name, string Value)> Claims)
{
    /// <summary>Null if the issuer is not a name, there is no claim, or one is not <c>NAME=VALUE</c>.</summary>
    public static TrustRule? Of(string issuer, IEnumerable<string> claims)
    {
        var parts = claims.Distinct().Order(StringComparer.Ordinal).Select(claim => claim.Split('=', 2)).ToList();
        return Names.IsValid(issuer) && parts.Count > 0 && parts.TrueForAll(part => part is [[_, ..], [_, ..]])
            ? new(issuer, parts.ConvertAll(part => (part[0], part[1])))
            : null;
    }

    /// <summary>Null for a row that is not a list of rules.</summary>
    public static List<TrustRule>? ReadAll(ReadOnlySpan<byte> row)
    {
        var rules = RowWords.Read(row)?.ConvertAll(line => Of(line[0], line[1..]));
        return rules is null || rules.Contains(null) ? null : [.. rules.OfType<TrustRule>()];
    }

    public static string RowOf(IEnumerable<TrustRule> rules) => string.Concat(rules.Select(rule => $"{rule}\n"));

    /// <summary>The rules for the tokens that both lists accept, as far as one rule includes the other.</summary>
    public static List<TrustRule> Intersect(IReadOnlyList<TrustRule> had, IReadOnlyList<TrustRule> has) =>
    [
        .. had.Where(rule => has.Any(other => other.Covers(rule))).Concat(has.Where(rule => had.Any(other => other.Covers(rule))))
            .DistinctBy(rule => rule.ToString()),
    ];

    private bool Covers(TrustRule narrow) => Issuer == narrow.Issuer && Claims.All(narrow.Claims.Contains);

    /// <summary>Its line.</summary>
    public override string ToString() =>
        $"{Issuer} {string.Join(' ', Claims.Select(claim => RowWords.Escape($"{claim.Name}={claim.Value}")))}";
}
