using System.Text.Json.Serialization;
using Quicksilver.Api;
using Quicksilver.Model;

namespace Quicksilver.Cli.Login;

/// <summary>What <c>qs login</c> remembers. The names of the properties are the format of its file.</summary>
/// <param name="Principal">Of <c>--as</c>; null for all that the token matches.</param>
/// <param name="Name">Null in a file of version 0.4.</param>
internal sealed record SavedLogin(KnownCluster Cluster, LoginIssuer Issuer, LoginTokens Tokens, string? Principal, string? Name = null)
{
    /// <summary>The name by which the person chooses it.</summary>
    [JsonIgnore]
    public string Context => Name ?? Cluster.Name ?? Cluster.Gateways[0];
}

/// <param name="Authorities">Of its server, as DER in base64; empty for those of the system.</param>
/// <param name="Settings">Null if there are none.</param>
/// <param name="Audiences">All that nodes accept; null in a file of version 0.4.</param>
internal sealed record LoginIssuer(
    string Name, string Url, string ClientId, string[] Authorities, LoginSettings? Settings = null, string[]? Audiences = null);

/// <param name="Token">For the nodes.</param>
/// <param name="RefreshToken">For the issuer; null if it gave none.</param>
internal sealed record LoginTokens(string Token, string? RefreshToken, DateTimeOffset RenewAt, DateTimeOffset Expires)
{
    private static readonly TimeSpan s_maxMargin = TimeSpan.FromMinutes(5);

    /// <summary>Null unless the token is a JSON Web Token for this client or cluster. Nodes check its signature.</summary>
    public static LoginTokens? Of(LoginIssuer issuer, string? token, string? refreshToken)
    {
        if (Jwt.ClaimsOf(token ?? "") is not { Expires: { } end } claims
            || !claims.ValuesOf("aud").Intersect([issuer.ClientId, .. issuer.Audiences ?? []]).Any())
        {
            return null;
        }

        var half = (end - TimeProvider.System.GetUtcNow()) / 2;
        return new(token!, refreshToken is "" ? null : refreshToken, end - (half < s_maxMargin ? half : s_maxMargin), end);
    }

    public override string ToString() => nameof(LoginTokens);
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true,
    WriteIndented = true)]
[JsonSerializable(typeof(SavedLogin))]
[JsonSerializable(typeof(LoginOffer))]
internal sealed partial class LoginJson : JsonSerializerContext;
