using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Quicksilver.Core;

/// <summary>
/// The short name of a public key: the first 8 bytes of a SHA-256, in hex. It only ever selects what is to be rejected or removed, so a forged collision
/// gains nothing.
/// </summary>
internal static class KeyId
{
    private const int SizeBytes = 8;

    /// <summary>Of its key, and so the same for all renewals of a certificate.</summary>
    public static string Of(X509Certificate2 certificate) => Of(Convert.ToBase64String(certificate.PublicKey.ExportSubjectPublicKeyInfo()));

    /// <param name="publicKey">As a policy has it.</param>
    public static string Of(string publicKey) =>
        Convert.ToHexString(SHA256.HashData(Encoding.Latin1.GetBytes(publicKey)).AsSpan(0, SizeBytes)).ToLowerInvariant();

    public static bool IsValid(string text) => text.Length == 2 * SizeBytes && text.All(char.IsAsciiHexDigitLower);
}
