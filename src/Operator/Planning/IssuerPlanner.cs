using Microsoft.IdentityModel.JsonWebTokens;

namespace Quicksilver.Operator;

/// <summary>Makes the Kubernetes cluster an issuer. That gives no pod a right: each needs a trust rule.</summary>
internal static class IssuerPlanner
{
    public const string TokenFile = "/var/run/secrets/kubernetes.io/serviceaccount/token";

    /// <summary>Nodes send their token here. The discovery document often names an address that pods cannot reach.</summary>
    private const string KeysUrl = "https://kubernetes.default.svc/openid/v1/jwks";

    /// <summary>Null if there is nothing to do.</summary>
    /// <param name="name">Of the issuer; null for none.</param>
    /// <param name="keysUrl">Null or empty for the usual place.</param>
    /// <param name="token">Returns that of the operator's service account.</param>
    public static Step.Run? Next(
        string? name, IEnumerable<string> regions, string? keysUrl, Func<string> token, IReadOnlySet<string> succeeded)
    {
        const string Key = "issuer";
        if (name is null || succeeded.Contains(Key))
        {
            return null;
        }

        var url = new JsonWebToken(token()).Issuer;

        // The option is always given, or a URL that was removed from the values would stay.
        var keys = $" --keys-url {(keysUrl is { Length: > 0 } ? keysUrl : IsOfEks(url) ? "none" : KeysUrl)}";
        var line = $"access issuer add {name} {url} --audience quicksilver --regions {string.Join(',', regions.Distinct())}{keys}";
        return new(Key, line) { Key = Key };
    }

    /// <summary>EKS publishes its keys at the URL of the issuer. Its API server may lack those that sign the tokens of pods.</summary>
    private static bool IsOfEks(string? issuer) => Uri.TryCreate(issuer, UriKind.Absolute, out var url)
        && url.Host.Split('.') is ["oidc", "eks", _, "amazonaws", ..] or ["oidc-eks", _, "api", ..];
}
