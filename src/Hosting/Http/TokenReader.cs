using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Security.Cryptography;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>A principal, and the <see cref="CredentialId"/> of the key, secret or trust rule that proved it.</summary>
internal sealed record Authenticated(string Principal, string Credential)
{
    /// <summary>The name of its user for the change log; null if it has none.</summary>
    public string? Writer { get; init; }

    /// <summary>True if its issuer is not for the hub, which therefore cannot check its token.</summary>
    public bool IsRegional { get; init; }
}

/// <summary>Finds out who signed a token, by the public keys in the policies of this node. Safe for concurrent use.</summary>
/// <param name="maxKnown">Most tokens that are remembered; then all are forgotten.</param>
internal sealed class TokenReader(AccessGate access, TimeProvider time, int maxKnown = 10_000)
{
    private const int MaxLength = 4_096;
    private const string Expired = "it has expired. If it is new, check the clocks";

    /// <summary>How far the clock of a token's maker may be ahead.</summary>
    private static readonly TimeSpan s_skew = TimeSpan.FromMinutes(1);

    private static readonly JsonWebTokenHandler s_handler = new();

    // A signature costs more than the read that it is for; what else can change is looked at each time.
    private readonly ConcurrentDictionary<string, (Authenticated Caller, DateTimeOffset Expires)> _known = new();

    /// <summary>Null if no tokens of outside issuers are accepted.</summary>
    public OutsideTokenReader? Outside { get; init; }

    /// <summary>Tokens that are remembered.</summary>
    public int KnownCount => _known.Count;

    /// <summary>The principal of a token or static secret. Throws <see cref="QuicksilverException"/> (CredentialsNeeded) for one that is not good now.</summary>
    /// <param name="isTls">Whether it came over TLS.</param>
    /// <param name="chosen">The principal that the caller asks for with the token of an outside issuer, or null.</param>
    public async ValueTask<Authenticated> AuthenticateAsync(string token, ClusterUuid cluster, bool isTls, string? chosen = null)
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
            if (!policy.HasCredential(known.Caller.Principal, known.Caller.Credential))
            {
                throw Refuse("its key or its principal was removed", "Get new credentials with qs access key");
            }

            return time.GetUtcNow() < known.Expires ? known.Caller : throw Refuse(Expired);
        }

        if (Outside is not null && await Outside.AuthenticateAsync(token, chosen, policy, isTls).ConfigureAwait(false) is { } outsider)
        {
            return outsider;
        }

        var claims = Parse(token);
        foreach (var key in Names.IsValid(claims.Subject) ? policy.FindRule(claims.Subject)?.Keys ?? [] : [])
        {
            if (await IsSignedWithAsync(token, key).ConfigureAwait(false))
            {
                if (!claims.Audiences.Any(audience => audience.TrimEnd('/') == cluster.ToString()))
                {
                    throw Refuse(
                        $"its claim 'aud' is not the UUID of this cluster, {cluster}",
                        "Use credentials of this cluster; a copy needs its own, from qs access key");
                }

                if (ProblemOf(claims) is { } problem)
                {
                    throw Refuse(problem);
                }

                if (_known.Count >= maxKnown)
                {
                    _known.Clear();
                }

                var caller = new Authenticated(claims.Subject, CredentialId.Of(key));
                _known[token] = (caller, new(claims.ValidTo, TimeSpan.Zero));
                return caller;
            }
        }

        // Invariant: without a valid signature, the answer does not tell whether the principal exists, or anything else of the cluster.
        throw Outside?.RefusalOfUnknown(token)
            ?? Refuse(
                "it was not signed with a key of the principal in 'sub'",
                "Check that principal and key exist in this cluster, with qs access keys");
    }

    private static Authenticated FindOwner(string secret, AccessPolicy policy, bool isTls) =>
        !isTls ? throw new QuicksilverException(QuicksilverErrorCode.CredentialsNeeded, "A secret is accepted over TLS only. Use HTTPS, and replace this secret: it was sent in plain text.")
        : StaticSecret.KeyOf(secret) is not { } key ? throw new QuicksilverException(QuicksilverErrorCode.CredentialsNeeded, "The secret is refused: it is too short or too long. Copy it again.")
        : policy.FindOwner(key) is { } principal ? new(principal, CredentialId.Of(key))
        : throw new QuicksilverException(QuicksilverErrorCode.CredentialsNeeded, "The secret is refused: it was removed, or is not of this cluster. Make a new one with qs access secret add.");

    /// <summary>Refuses for the form of the token alone, which its sender knows anyway.</summary>
    private JsonWebToken Parse(string token)
    {
        if (token.Length > MaxLength)
        {
            throw Outside?.RefusalOfUnknown(token)
                ?? Refuse($"it is longer than {MaxLength} characters, or {RenewedToken.MaxLength} if it is of an outside issuer");
        }

        try
        {
            var claims = s_handler.CanReadToken(token) ? s_handler.ReadJsonWebToken(token) : throw Refuse("it is not a JSON Web Token");
            return claims.Alg != SecurityAlgorithms.EcdsaSha256
                ? throw Outside?.RefusalOfUnknown(token) ?? Refuse("its algorithm is not ES256")
                : string.IsNullOrEmpty(claims.Subject) ? throw Refuse("it has no claim 'sub' with the name of the principal")
                : claims.EncodedSignature.TrimEnd('=').Length != Base64Url.GetEncodedLength(64) ? throw Refuse("its signature does not have the 64 bytes of ES256: it is cut, or in DER")
                : claims;
        }
        catch (ArgumentException)
        {
            throw Refuse("it is not a JSON Web Token");
        }
    }

    /// <summary>For a token whose signature is valid. The texts have no times in them, so that repeated refusals are logged as one.</summary>
    private string? ProblemOf(JsonWebToken claims)
    {
        var now = time.GetUtcNow().UtcDateTime;
        return claims.ValidTo == DateTime.MinValue ? "it has no claim 'exp'"
            : claims.ValidTo <= now ? Expired
            : claims.ValidFrom > now + s_skew ? "it is not valid yet ('nbf'). Check the clocks"
            : claims.ValidTo > now + Credentials.TokenLife + s_skew
                ? $"its lifetime is too long: 'exp', in seconds, may be at most {(int)Credentials.TokenLife.TotalMinutes} minutes ahead of the node's clock"
            : null;
    }

    private static QuicksilverException Refuse(string why, string fix = "Make a new one with qs access token") =>
        new(QuicksilverErrorCode.CredentialsNeeded, $"The token is refused: {why}. {fix}.");

    private static async Task<bool> IsSignedWithAsync(string token, string key)
    {
        using var publicKey = ECDsa.Create();
        try
        {
            publicKey.ImportSubjectPublicKeyInfo(Convert.FromBase64String(key), out _);
        }
        catch (Exception e) when (e is FormatException or CryptographicException)
        {
            return false;
        }

        // Audience and lifetime are left to ProblemOf.
        var result = await s_handler.ValidateTokenAsync(token, new()
        {
            ValidateIssuer = false, ValidateAudience = false, ValidateLifetime = false, ValidAlgorithms = [SecurityAlgorithms.EcdsaSha256],
            IssuerSigningKey = new ECDsaSecurityKey(publicKey) { CryptoProviderFactory = new() { CacheSignatureProviders = false } },
        }).ConfigureAwait(false);
        return result.IsValid;
    }
}
