using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;

namespace Quicksilver.Core;

/// <summary>
/// Certificates and private keys in a text of <see cref="TextFile"/> (RFC 7468). Throws <see cref="FormatException"/> with the line.
/// The runtime gets one block at a time. In a whole text, it silently skips a block that is truncated, or that follows another one in
/// the same line.
/// </summary>
internal static partial class Pem
{
    /// <summary>The certificates, in order; maybe none.</summary>
    public static X509Certificate2Collection ReadCertificates(string text)
    {
        var found = new X509Certificate2Collection();
        foreach (var block in Block().Matches(text).Where(block => LabelOf(block) == "CERTIFICATE"))
        {
            try
            {
                found.Add(X509Certificate2.CreateFromPem(block.ValueSpan));
            }
            catch (CryptographicException e)
            {
                throw new FormatException(
                    $"the certificate in line {TextFile.LineAt(text, block.Index)} is incomplete or corrupted. Copy it again.", e);
            }
        }

        return found;
    }

    /// <summary>The certificates, one at least.</summary>
    public static X509Certificate2Collection RequireCertificates(string text) =>
        ReadCertificates(text) is { Count: > 0 } found ? found : throw Missing("certificate", text);

    /// <summary>The one private key: <see cref="ECDsa"/> or <see cref="RSA"/>.</summary>
    public static AsymmetricAlgorithm ReadKey(string text)
    {
        var block = Block().Matches(text).Where(block => LabelOf(block).EndsWith("PRIVATE KEY", StringComparison.Ordinal)).ToList() switch
        {
            [] => throw Missing("private key", text),
            [var one] => one,
            [_, var second, ..] =>
                throw new FormatException($"it has a second private key in line {TextFile.LineAt(text, second.Index)}. Keep one."),
        };
        if ((Import(ECDsa.Create(), block) ?? Import(RSA.Create(), block)) is { } key)
        {
            return key;
        }

        var problem = block.Value.Contains("ENCRYPTED", StringComparison.Ordinal)
            ? "is encrypted. Remove its password with: openssl pkey -in FILE -out NEW"
            : PemEncoding.TryFind(block.ValueSpan, out _) ? "is corrupted, or of a kind such as Ed25519. Use an ECDSA or RSA key."
            : "is incomplete or corrupted. Copy it again.";
        throw new FormatException($"the private key in line {TextFile.LineAt(text, block.Index)} {problem}");
    }

    /// <summary>A copy of the certificate with the key. Throws <see cref="ArgumentException"/> if it is the key of another one.</summary>
    public static X509Certificate2 WithKey(X509Certificate2 certificate, AsymmetricAlgorithm key) =>
        key is RSA rsa ? certificate.CopyWithPrivateKey(rsa) : certificate.CopyWithPrivateKey((ECDsa)key);

    /// <summary>Null if the block is not a key of that algorithm.</summary>
    private static AsymmetricAlgorithm? Import(AsymmetricAlgorithm key, Match block)
    {
        try
        {
            key.ImportFromPem(block.ValueSpan);
            return key;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            key.Dispose();
            return null;
        }
    }

    private static FormatException Missing(string what, string text) => new($"it has no {what} in PEM" + (
        Block().Match(text) is { Success: true } other ? $": line {TextFile.LineAt(text, other.Index)} starts a block {LabelOf(other)}."
        : text.AsSpan().ContainsAny('\0', TextFile.Undecodable) ? ". It is binary: convert DER or PKCS#12 (.cer, .pfx) to PEM with openssl."
        : "."));

    private static string LabelOf(Match block) => block.Groups[1].Value;

    /// <summary>Up to its last line, or to where that is missing. A block in a line that starts with <c>#</c> is a comment.</summary>
    [GeneratedRegex(@"-----BEGIN (?<!^#.*)([A-Z0-9 ]{1,40})-----(?s:.*?)(?:-----END \1-----|(?=-----)|\z)", RegexOptions.Multiline)]
    private static partial Regex Block();
}
