using System.Text;

namespace Quicksilver.Core;

/// <summary>
/// Revoked certificates as rows <c>certificate/KEYID</c> of <see cref="AccessRows.Keyspace"/>. The key revokes; the value only tells people whose it was.
/// Neither key nor value is that of a policy.
/// </summary>
internal static class RevocationRows
{
    public const string Prefix = "certificate/";

    /// <summary>The <see cref="KeyId"/> that a row revokes; null for other rows.</summary>
    public static string? KeyIdOf(string key) => key.StartsWith(Prefix, StringComparison.Ordinal) && KeyId.IsValid(key[Prefix.Length..]) ? key[Prefix.Length..] : null;

    /// <inheritdoc cref="KeyIdOf(string)"/>
    public static string? KeyIdOf(ReadOnlySpan<byte> key) => KeyIdOf(Encoding.Latin1.GetString(key));
}
