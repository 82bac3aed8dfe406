using System.Text.Json;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>The public keys of an issuer (RFC 7517). Immutable.</summary>
internal sealed class SigningKeys
{
    private const int MaxKeys = 1_000;

    /// <summary>Of the keys that are tried for one token, if it names none.</summary>
    private const int MaxTried = 10;

    private static readonly JsonWebTokenHandler s_handler = new();
    private static readonly CryptoProviderFactory s_uncached = new() { CacheSignatureProviders = false };

    private readonly JsonWebKey[] _keys;

    private SigningKeys(string json, JsonWebKey[] keys) => (Json, _keys) = (json, keys);

    public string Json { get; }

    /// <summary>True if the issuer has withdrawn all keys for signatures with RSA or an elliptic curve.</summary>
    public bool IsEmpty => _keys.Length == 0;

    /// <summary>Null if the text is not a key set.</summary>
    public static SigningKeys? Read(string json)
    {
        try
        {
            JsonWebKey[] keys = [.. new JsonWebKeySet(json).Keys.Where(key => key is { Kty: "RSA" or "EC", Use: null or "" or "sig" })];
            return keys.Length <= MaxKeys && (keys.Length > 0 || IsKeySet(json)) ? new(json, keys) : null;
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException or JsonException)
        {
            return null;
        }
    }

    /// <summary>The library takes any object for a key set, but the error page of a proxy must not end the keys.</summary>
    private static bool IsKeySet(string json) =>
        JsonElement.Parse(json).TryGetProperty("keys", out var keys) && keys.ValueKind == JsonValueKind.Array
        && keys.EnumerateArray().All(key => key.ValueKind == JsonValueKind.Object);

    /// <param name="id">Null, as for a token that names no key, stands for any.</param>
    public bool Has(string? id) => id is null || Array.Exists(_keys, key => key.Kid == id);

    public async Task<bool> HaveSignedAsync(string token, string? id)
    {
        // Issuer, audience and lifetime are left to TokenClaims.
        var result = await s_handler.ValidateTokenAsync(token, new()
        {
            ValidateIssuer = false, ValidateAudience = false, ValidateLifetime = false, ValidAlgorithms = TokenClaims.Algorithms,
            IssuerSigningKeys = [.. _keys.Where(key => id is null || key.Kid == id).Take(MaxTried)], TryAllIssuerSigningKeys = true,
            CryptoProviderFactory = s_uncached,
        }).ConfigureAwait(false);
        return result.IsValid;
    }
}
