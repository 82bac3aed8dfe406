using System.Text.Json;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>Reads the JSON Web Token of an outside issuer. Its signature is not checked here.</summary>
internal static class Jwt
{
    /// <summary>Null for any other text, and for a token that has a name twice: the library would keep the last value.</summary>
    public static TokenClaims? ClaimsOf(string token)
    {
        try
        {
            return token.Length <= RenewedToken.MaxLength && new JsonWebToken(token) is { IsEncrypted: false } parts
                ? TokenClaims.OfParts(Base64UrlEncoder.DecodeBytes(parts.EncodedHeader), Base64UrlEncoder.DecodeBytes(parts.EncodedPayload))
                : null;
        }
        catch (Exception e) when (e is ArgumentException or FormatException or JsonException or InvalidOperationException)
        {
            return null;
        }
    }
}
