using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;

namespace Quicksilver.Model;

/// <summary>
/// Certificates and private keys in a text of <see cref="TextFile"/> (RFC 7468). Throws <see cref="FormatException"/> with the line. The reader of the
/// runtime skips without a word a block that is cut, or that follows another one in the same line.
/// </summary>
internal static partial class Pem
{
    private const string RsaOid = "1.2.840.113549.1.1.1";
    private const string EcOid = "1.2.840.10045.2.1";

    /// <summary>The certificates, in order; maybe none.</summary>
    public static X509Certificate2Collection ReadCertificates(string text) => ReadCertificates(text, skipsCutBlocks: false);

    /// <param name="skipsCutBlocks">Reads as the runtime does, and throws its <see cref="CryptographicException"/>.</param>
    public static X509Certificate2Collection ReadCertificates(string text, bool skipsCutBlocks)
    {
        var found = new X509Certificate2Collection();
        if (skipsCutBlocks)
        {
            found.ImportFromPem(text);
            return found;
        }

        foreach (var (_, line, bytes) in Blocks(text, label => label == "CERTIFICATE"))
        {
            try
            {
                found.Add(X509Certificate2.CreateFromPem(PemEncoding.WriteString("CERTIFICATE", bytes)));
            }
            catch (CryptographicException e)
            {
                throw new FormatException($"the certificate in line {line} is incomplete or corrupted. Copy it again.", e);
            }
        }

        return found;
    }

    /// <summary>The certificates, one at least.</summary>
    public static X509Certificate2Collection RequireCertificates(string text) => RequireCertificates(text, skipsCutBlocks: false);

    public static X509Certificate2Collection RequireCertificates(string text, bool skipsCutBlocks) =>
        ReadCertificates(text, skipsCutBlocks) is { Count: > 0 } found ? found : throw Missing("certificate", text);

    /// <summary>The one private key: <see cref="ECDsa"/> or <see cref="RSA"/>.</summary>
    public static AsymmetricAlgorithm ReadKey(string text)
    {
        var (label, line, bytes) = Blocks(text, label => label.EndsWith("PRIVATE KEY", StringComparison.Ordinal)) switch
        {
            [] => throw Missing("private key", text),
            [var one] => one,
            [_, var second, ..] => throw new FormatException($"it has a second private key in line {second.Line}. Keep one."),
        };
        AsymmetricAlgorithm? key = null;
        try
        {
            key = (label == "PRIVATE KEY" ? AlgorithmOf(bytes) : label) switch
            {
                RsaOid or "RSA PRIVATE KEY" => RSA.Create(),
                EcOid or "EC PRIVATE KEY" => ECDsa.Create(),
                "ENCRYPTED PRIVATE KEY" => throw Encrypted(line),
                var other => throw new FormatException($"the key in line {line} is of the kind {NameOf(other)}. Use an ECDSA or RSA key."),
            };
            key.ImportFromPem(PemEncoding.WriteString(label, bytes));
            return key;
        }
        catch (Exception e) when (e is CryptographicException or AsnContentException)
        {
            key?.Dispose();
            throw new FormatException($"the private key in line {line} is incomplete or corrupted. Copy it again.", e);
        }
    }

    /// <summary>A copy of the certificate with the key. Throws <see cref="ArgumentException"/> if it is the key of another one.</summary>
    public static X509Certificate2 WithKey(X509Certificate2 certificate, AsymmetricAlgorithm key) =>
        key is RSA rsa ? certificate.CopyWithPrivateKey(rsa) : certificate.CopyWithPrivateKey((ECDsa)key);

    /// <summary>Of a key in PKCS#8 (RFC 5208, 5).</summary>
    private static string AlgorithmOf(byte[] key)
    {
        var fields = new AsnReader(key, AsnEncodingRules.BER).ReadSequence();
        _ = fields.ReadInteger();
        return fields.ReadSequence().ReadObjectIdentifier();
    }

    private static string NameOf(string algorithm) => algorithm switch
    {
        "1.3.101.112" => "Ed25519",
        "1.3.101.113" => "Ed448",
        "1.2.840.113549.1.1.10" => "RSA-PSS",
        "1.2.840.10040.4.1" => "DSA",
        _ => algorithm.Replace(" PRIVATE KEY", "", StringComparison.Ordinal),
    };

    private static List<(string Label, int Line, byte[] Bytes)> Blocks(string text, Func<string, bool> isWanted)
    {
        var blocks = new List<(string, int, byte[])>();
        foreach (Match begin in Begin().Matches(text))
        {
            var label = begin.Groups[1].Value;
            if (!isWanted(label) || text[text.AsSpan(0, begin.Index).LastIndexOf('\n') + 1] == '#')
            {
                continue;
            }

            var (line, start) = (TextFile.LineAt(text, begin.Index), begin.Index + begin.Length);
            var end = text.IndexOf("-----", start, StringComparison.Ordinal);
            if (end < 0 || !text.AsSpan(end).StartsWith($"-----END {label}-----", StringComparison.Ordinal))
            {
                throw new FormatException($"the block that starts in line {line} lacks its last line, -----END {label}-----. Copy it again.");
            }

            var body = text[start..end];
            if (body.Contains("Proc-Type: 4,ENCRYPTED", StringComparison.Ordinal))
            {
                throw Encrypted(line);
            }

            if (NotBase64().Match(body) is { Success: true } wrong)
            {
                throw new FormatException($"line {TextFile.LineAt(text, start + wrong.Index)} has a character that is not base64. Copy it again.");
            }

            var bytes = new byte[body.Length];
            blocks.Add(Convert.TryFromBase64String(body, bytes, out var length)
                ? (label, line, bytes[..length])
                : throw new FormatException($"the block that starts in line {line} is incomplete or corrupted. Copy it again."));
        }

        return blocks;
    }

    private static FormatException Encrypted(int line) => new($"the private key in line {line} is encrypted. Remove its password with: openssl pkey -in FILE -out NEW");

    private static FormatException Missing(string what, string text) => new($"it has no {what} in PEM" + (
        Begin().Match(text) is { Success: true } other ? $": line {TextFile.LineAt(text, other.Index)} starts a block {other.Groups[1].Value}."
        : text.AsSpan().ContainsAny('\0', TextFile.Undecodable) ? ". It is binary: convert DER or PKCS#12 (.cer, .pfx) to PEM with openssl."
        : "."));

    [GeneratedRegex("-----BEGIN ([A-Z0-9 ]{1,40})-----")]
    private static partial Regex Begin();

    [GeneratedRegex(@"[^A-Za-z0-9+/= \t\r\n]")]
    private static partial Regex NotBase64();
}
