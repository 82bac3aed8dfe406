using System.Collections.Concurrent;
using System.Security.Cryptography;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Hosting;

/// <summary>Finds out who signed a token, by the public keys in the policies of this node. Safe for concurrent use.</summary>
/// <param name="maxKnown">Most tokens that are remembered; then all are forgotten.</param>
internal sealed class TokenReader(AccessGate access, TimeProvider time, int maxKnown = 10_000)
{
    private const int MaxLength = 4_096;

    private static readonly JsonWebTokenHandler s_handler = new();

    // A signature costs more than the read that it is for; what else can change is looked at each time.
    private readonly ConcurrentDictionary<string, (string Principal, string Key, DateTimeOffset Expires)> _known = new();

    /// <summary>Tokens that are remembered.</summary>
    public int KnownCount => _known.Count;

    /// <summary>The principal of a token or static secret. Throws <see cref="QuicksilverException"/> (CredentialsNeeded) for one that is not good now.</summary>
    /// <param name="isTls">Whether it came over TLS.</param>
    public async ValueTask<string> FindPrincipalAsync(string token, ClusterUuid cluster, bool isTls)
    {
        if (access.Current() is not { } policy)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable, $"This node does not replicate '{AccessPolicy.Keyspace}', so it cannot check tokens. Add it to Quicksilver:Keyspaces, or use another node.");
        }

        if (StaticSecret.IsMeant(token))
        {
            return FindOwner(token, policy, isTls);
        }

        if (_known.TryGetValue(token, out var known))
        {
            return time.GetUtcNow() < known.Expires && policy.FindRule(known.Principal)?.Keys.Contains(known.Key) == true
                ? known.Principal
                : throw Refuse("it has expired, or its key was removed");
        }

        var principal = SubjectOf(token) ?? throw Refuse("it is not a JSON Web Token with a subject");
        foreach (var key in policy.FindRule(principal)?.Keys ?? [])
        {
            if (await ReadAsync(token, key, cluster).ConfigureAwait(false) is { } expires)
            {
                if (_known.Count >= maxKnown)
                {
                    _known.Clear();
                }

                _known[token] = (principal, key, expires);
                return principal;
            }
        }

        // Whether there is such a principal is not for everybody to know.
        throw Refuse("it was not signed with a key of a principal, is for another cluster, or has expired. Check the clocks");
    }

    private static string FindOwner(string secret, AccessPolicy policy, bool isTls) =>
        !isTls ? throw new QuicksilverException(QuicksilverErrorCode.CredentialsNeeded, "A secret is accepted over TLS only. Use HTTPS, and replace this secret: it was sent in plain text.")
        : StaticSecret.KeyOf(secret) is { } key && policy.FindOwner(key) is { } principal ? principal
        : throw new QuicksilverException(QuicksilverErrorCode.CredentialsNeeded, "The secret is refused: it was removed, or is not of this cluster. Make a new one with qs access secret add.");

    private static string? SubjectOf(string token)
    {
        try
        {
            return token.Length <= MaxLength && s_handler.CanReadToken(token) && s_handler.ReadJsonWebToken(token).Subject is { Length: > 0 } subject ? subject : null;
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    private static QuicksilverException Refuse(string why) => new(QuicksilverErrorCode.CredentialsNeeded, $"The token is refused: {why}. Make a new one with qs access token.");

    /// <summary>Until when the token is good; null where it was not signed with this key.</summary>
    private async Task<DateTimeOffset?> ReadAsync(string token, string key, ClusterUuid cluster)
    {
        using var publicKey = ECDsa.Create();
        try
        {
            publicKey.ImportSubjectPublicKeyInfo(Convert.FromBase64String(key), out _);
        }
        catch (Exception e) when (e is FormatException or CryptographicException)
        {
            return null;
        }

        var now = time.GetUtcNow().UtcDateTime;
        var skew = TimeSpan.FromMinutes(1);
        var result = await s_handler.ValidateTokenAsync(token, new()
        {
            ValidateIssuer = false, ValidAudience = cluster.ToString(), ValidAlgorithms = [SecurityAlgorithms.EcdsaSha256],
            IssuerSigningKey = new ECDsaSecurityKey(publicKey) { CryptoProviderFactory = new() { CacheSignatureProviders = false } }, RequireExpirationTime = true,
            LifetimeValidator = (begin, end, _, _) => (begin is null || begin <= now + skew) && end > now && end <= now + Credentials.TokenLife + skew,
        }).ConfigureAwait(false);
        return result.IsValid ? new DateTimeOffset(result.SecurityToken.ValidTo, TimeSpan.Zero) : null;
    }
}
