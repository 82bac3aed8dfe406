using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// An outside provider of tokens, as its row <c>issuer/NAME</c> has it. Read at apply, so its form belongs to the feature level.
/// </summary>
/// <param name="Url">Exactly as in the claim <c>iss</c>.</param>
/// <param name="Audiences">A token must be for one of them.</param>
internal sealed record Issuer(string Url, IReadOnlyList<string> Audiences)
{
    public const string DefaultNameClaim = "sub";

    /// <summary>Patterns of the regions whose nodes accept its tokens; empty for all, and the hub.</summary>
    public IReadOnlyList<string> Regions { get; init; } = [];

    /// <summary>Of its keys; null to ask its discovery document.</summary>
    public string? KeysUrl { get; init; }

    /// <summary>That its server's certificate is checked with, as DER in base64; empty for those of the system.</summary>
    public IReadOnlyList<string> Authorities { get; init; } = [];

    /// <summary>Differs from that of a removed issuer of the same name, whose keys a node may still have. Null for none.</summary>
    public string? Id { get; init; }

    /// <summary>The claim that names the user in the audit.</summary>
    public string NameClaim { get; init; } = DefaultNameClaim;

    public bool IsFor(string region) => Regions.Count == 0 || Regions.Any(pattern => Subscription.Matches(pattern, region));

    /// <summary>Null for a row that is not an issuer.</summary>
    public static Issuer? Read(ReadOnlySpan<byte> row)
    {
        var lines = RowWords.Read(row);
        if (lines is null || !lines.TrueForAll(line => line is ["url" or "audience" or "region" or "keys" or "ca" or "name" or "id", _]))
        {
            return null;
        }

        var values = lines.ToLookup(line => line[0], line => line[1], StringComparer.Ordinal);
        var isValid = values["url"].Count() == 1 && values["audience"].Any()
            && values["keys"].Count() <= 1 && values["name"].Count() <= 1 && values["id"].Count() <= 1
            && values["url"].Concat(values["keys"]).All(url => url.StartsWith("https://", StringComparison.Ordinal))
            && values["region"].All(pattern => Names.IsValid(pattern.Replace('*', 'a')));
        return !isValid ? null : new(values["url"].Single(), [.. values["audience"]])
        {
            Regions = [.. values["region"]], KeysUrl = values["keys"].SingleOrDefault(), Authorities = [.. values["ca"]],
            NameClaim = values["name"].SingleOrDefault(DefaultNameClaim), Id = values["id"].SingleOrDefault(),
        };
    }

    /// <summary>The issuer that accepts only what both this one and a later form of it accept; null if that is nothing.</summary>
    public Issuer? NarrowedBy(Issuer later)
    {
        string[] audiences = [.. Audiences.Intersect(later.Audiences)];
        string[] authorities = [.. Authorities.Intersect(later.Authorities)];
        string[] regions = [.. Regions.Where(later.IsFor).Union(later.Regions.Where(IsFor))];
        var isEmpty = Url != later.Url || Id != later.Id || KeysUrl != later.KeysUrl || audiences.Length == 0
            || (authorities.Length == 0 && Authorities.Count + later.Authorities.Count > 0)
            || (regions.Length == 0 && Regions.Count + later.Regions.Count > 0);
        return isEmpty ? null : this with { Audiences = audiences, Authorities = authorities, Regions = regions };
    }

    /// <summary>The row.</summary>
    public override string ToString()
    {
        static string Lines(string word, params IEnumerable<string?> values) =>
            string.Concat(values.OfType<string>().Select(value => $"{word} {RowWords.Escape(value)}\n"));
        return Lines("url", Url) + Lines("audience", Audiences) + Lines("region", Regions) + Lines("keys", [KeysUrl])
            + Lines("name", [NameClaim == DefaultNameClaim ? null : NameClaim]) + Lines("ca", Authorities) + Lines("id", [Id]);
    }
}
