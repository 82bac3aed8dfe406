using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>What a JSON Web Token says. Its signature is not checked here. No message has the token.</summary>
internal sealed class TokenClaims
{
    public static readonly string[] Algorithms = ["RS256", "PS256", "ES256"];

    /// <summary>Kubernetes and Entra ID give up to a day.</summary>
    private static readonly TimeSpan s_maxLife = TimeSpan.FromHours(25);

    /// <summary>How far the clock of an issuer may be ahead.</summary>
    private static readonly TimeSpan s_skew = TimeSpan.FromMinutes(1);

    private readonly JsonElement _header;
    private readonly JsonElement _claims;

    private TokenClaims(JsonElement header, JsonElement claims) => (_header, _claims) = (header, claims);

    public string? Algorithm => TextOf(_header, "alg");

    public string? KeyId => TextOf(_header, "kid");

    public string? Issuer => TextOf(_claims, "iss");

    public DateTimeOffset? Expires => TimeOf("exp");

    /// <summary>Of the decoded parts of a token. Throws as <see cref="OfJson"/>.</summary>
    public static TokenClaims OfParts(ReadOnlySpan<byte> header, ReadOnlySpan<byte> claims) => new(ObjectOf(header), ObjectOf(claims));

    /// <summary>Claims without a token. Throws <see cref="JsonException"/> or <see cref="FormatException"/> for any other text.</summary>
    public static TokenClaims OfJson(string claims) => OfParts("{}"u8, Encoding.UTF8.GetBytes(claims));

    /// <summary>Invariant: no later access to the object throws, and no name has two values.</summary>
    private static JsonElement ObjectOf(ReadOnlySpan<byte> bytes)
    {
        for (var reader = new Utf8JsonReader(bytes); reader.Read();)
        {
            _ = reader.ValueIsEscaped ? reader.GetString() : null;
        }

        var json = JsonElement.Parse(bytes, new() { AllowDuplicateProperties = false });
        return json.ValueKind == JsonValueKind.Object && Utf8.IsValid(bytes) ? json : throw new FormatException();
    }

    /// <summary>The value of a claim, or its elements. Numbers and booleans are their text.</summary>
    /// <param name="name">Of a claim, or the path to a nested one, such as <c>/kubernetes.io/namespace</c> (RFC 6901).</param>
    public List<string> ValuesOf(string name)
    {
        static string Unescape(string step) =>
            step.Replace("~1", "/", StringComparison.Ordinal).Replace("~0", "~", StringComparison.Ordinal);
        var path = name is ['/', .. var rest] ? Array.ConvertAll(rest.Split('/'), Unescape) : [name];
        var claim = _claims;
        foreach (var step in path)
        {
            if (claim.ValueKind != JsonValueKind.Object || !claim.TryGetProperty(step, out claim))
            {
                return [];
            }
        }

        JsonElement[] values = claim.ValueKind == JsonValueKind.Array ? [.. claim.EnumerateArray()] : [claim];
        return
        [
            .. values.Where(value => value.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array or JsonValueKind.Null))
                .Select(value => value.ValueKind == JsonValueKind.String ? value.GetString()! : value.GetRawText()),
        ];
    }

    /// <summary>For the audit.</summary>
    public string UserOf(Issuer issuer) => ValuesOf(issuer.NameClaim).Concat(ValuesOf("sub")).FirstOrDefault("");

    /// <summary>Why it is not accepted from an issuer now, whatever the rules are; or null. The texts have no times.</summary>
    public string? ProblemWith(Issuer issuer, DateTimeOffset now)
    {
        if (!ValuesOf("aud").Intersect(issuer.Audiences).Any())
        {
            return $"its claim 'aud' is {Describe("aud")}, which is not an audience of its issuer here";
        }

        return Expires switch
        {
            null => "it has no claim 'exp'",
            var end when end <= now => "it has expired. If it is new, check the clocks",
            var end when end > now + s_maxLife => $"it is valid for more than {s_maxLife.TotalHours} hours. Ask for a shorter lifetime",
            _ => TimeOf("nbf") > now + s_skew ? "it is not valid yet ('nbf'). Check the clocks" : null,
        };
    }

    /// <summary>The first claim of a rule that the token does not have; null if it matches.</summary>
    public (string Name, string Value)? FirstMissing(TrustRule rule) =>
        rule.Claims.FirstOrDefault(claim => !ValuesOf(claim.Name).Contains(claim.Value)) is { Name: not null } missing ? missing : null;

    /// <summary>A claim for a message: short, and in printable ASCII.</summary>
    public string Describe(string name)
    {
        const int MaxValues = 5, MaxLength = 200;
        var values = ValuesOf(name);
        var shown = values.Take(MaxValues)
            .Select(value => $"'{RowWords.Escape(value.Length > MaxLength ? value[..MaxLength] + "..." : value)}'");
        return values.Count == 0 ? "missing" : string.Join(", ", shown) + (values.Count > MaxValues ? ", ..." : "");
    }

    /// <summary>A known trap that may be why no rule matches, as a sentence after a space; else empty.</summary>
    public string AdviceOnRules => _claims.TryGetProperty("_claim_names", out _) || _claims.TryGetProperty("hasgroups", out _)
        ? " The issuer has left out the user's groups, because there are too many. Use app roles instead."
        : "";

    /// <summary>As <see cref="AdviceOnRules"/>, for an issuer that is not known.</summary>
    public string AdviceOnIssuer =>
        Issuer?.StartsWith("https://sts.windows.net/", StringComparison.Ordinal) == true
            ? " This is the form of Entra ID's tokens of version 1. Set requestedAccessTokenVersion to 2 in the app registration."
            : "";

    private DateTimeOffset? TimeOf(string name) =>
        _claims.TryGetProperty(name, out var claim) && claim.ValueKind == JsonValueKind.Number && claim.TryGetDouble(out var seconds)
            ? DateTimeOffset.FromUnixTimeSeconds((long)Math.Clamp(seconds, 0, 1e11))
            : null;

    private static string? TextOf(JsonElement json, string name) =>
        json.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;
}
