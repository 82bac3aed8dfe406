using System.Buffers.Text;
using System.Text.Json;

namespace Quicksilver.Operator;

/// <summary>Makes the Kubernetes cluster an issuer. That gives no pod a right: each needs a trust rule.</summary>
internal static class IssuerPlanner
{
    public const string TokenFile = "/var/run/secrets/kubernetes.io/serviceaccount/token";

    /// <summary>Nodes send their token here. The discovery document often names an address that pods cannot reach.</summary>
    private const string KeysUrl = "https://kubernetes.default.svc/openid/v1/jwks";

    /// <summary>Null if there is nothing to do.</summary>
    /// <param name="token">Returns that of the operator's service account.</param>
    public static Step.Run? Next(Spec spec, Func<string> token, IReadOnlySet<string> succeeded)
    {
        const string Key = "issuer";
        if (spec.Issuer is not { } name || succeeded.Contains(Key))
        {
            return null;
        }

        var url = JsonElement.Parse(Base64Url.DecodeFromChars(token().Split('.')[1])).GetProperty("iss").GetString();
        var regions = string.Join(',', spec.Sets.Select(set => set.Region).Distinct());
        return new(Key, $"access issuer add {name} {url} --audience quicksilver --regions {regions} --keys-url {KeysUrl}") { Key = Key };
    }
}
