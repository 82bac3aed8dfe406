using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// A fixed text that proves who a principal is, for callers that cannot sign tokens: <c>qss_ID_RANDOM</c>. The policy has its id and hash among
/// <see cref="AccessRule.Keys"/>, in base64 as those are.
/// </summary>
internal static class StaticSecret
{
    private const string Prefix = Credentials.SecretPrefix;

    /// <summary>No public key begins so.</summary>
    private const string KeyPrefix = "secret+/";

    private const int IdLength = 8;
    private const int RandomBytes = 32;

    private static readonly int s_length = Prefix.Length + IdLength + 1 + Base64Url.GetEncodedLength(RandomBytes);

    public static string Create() =>
        $"{Prefix}{RandomNumberGenerator.GetHexString(IdLength, lowercase: true)}_{Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(RandomBytes))}";

    /// <summary>True for what is meant as a secret, and not as a token.</summary>
    public static bool IsMeant(string text) => text.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>What a policy has of a secret; null for a text that is not one. A plain hash is enough for 256 random bits.</summary>
    public static string? KeyOf(string secret) => IsMeant(secret) && secret.Length == s_length
        ? $"{KeyPrefix}{secret.AsSpan(Prefix.Length, IdLength)}{Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(secret)))}"
        : null;

    /// <summary>The id of the secret that a key of a policy stands for, which is not secret; null for a public key.</summary>
    public static string? IdOf(string key) =>
        key.StartsWith(KeyPrefix, StringComparison.Ordinal) && key.Length > KeyPrefix.Length + IdLength ? key.Substring(KeyPrefix.Length, IdLength) : null;
}
