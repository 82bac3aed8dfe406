using System.Buffers.Text;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Dashboard;

/// <summary>
/// Signs a text with the dashboard's certificate, so that every dashboard of the cluster can check it without a shared key.
/// Invariant: with TLS, only the private key of an application's certificate makes a seal, and that key has all rights anyway.
/// </summary>
internal sealed class CookieSeal(DashboardOptions options, ClusterClients clients, TimeProvider time)
{
    private readonly byte[] _ofProcess = RandomNumberGenerator.GetBytes(32);

    /// <summary>The <see cref="KeyId"/> of new seals; null without TLS.</summary>
    public string? Signer => Certificate is { } own ? KeyId.Of(own.Own) : null;

    private PeerCertificate? Certificate => clients.Connection.Transport?.Current;

    private string Purpose => $"quicksilver sign-in\n{options.SignIn!.Issuer}\n{options.SignIn.ClientId}\n";

    /// <summary>Returns <c>TEXT.CERTIFICATE.SIGNATURE</c>. Without a certificate it encrypts the text instead.</summary>
    public string Seal(string text)
    {
        if (Certificate is not { Own: var own })
        {
            return Encrypt(text, "cookie");
        }

        using var ecdsa = own.GetECDsaPrivateKey();
        using var rsa = own.GetRSAPrivateKey();
        var body = $"{Base64Url.EncodeToString(Compress(text))}.{Base64Url.EncodeToString(own.RawData)}";
        var signed = Encoding.UTF8.GetBytes(Purpose + body);
        return $"{body}." + Base64Url.EncodeToString(
            ecdsa?.SignData(signed, HashAlgorithmName.SHA256) ?? rsa!.SignData(signed, HashAlgorithmName.SHA256, RSASignaturePadding.Pss));
    }

    /// <summary>The text is null if the seal is not valid. Only a node knows whether the signer is revoked.</summary>
    public (string? Text, string? Signer, bool IsOfOther) Open(string cookie)
    {
        if (Certificate is not { } own)
        {
            return (Decrypt(cookie, "cookie"), null, false);
        }

        if (cookie.Split('.') is not [var text, var certificate, var signature])
        {
            return default;
        }

        try
        {
            using var signer = X509CertificateLoader.LoadCertificate(Base64Url.DecodeFromChars(certificate));
            var isTrusted = signer.RawDataMemory.Span.SequenceEqual(own.Own.RawDataMemory.Span)
                || (own.ProblemOf(signer, own.Between, time.GetUtcNow()) is null && PeerName.Of(signer) is { IsNode: false });
            var signed = Encoding.UTF8.GetBytes($"{Purpose}{text}.{certificate}");
            return isTrusted && HasSigned(signer, signed, Base64Url.DecodeFromChars(signature))
                ? (Expand(Base64Url.DecodeFromChars(text)), KeyId.Of(signer), PeerName.Of(signer) != own.Name)
                : default;
        }
        catch (Exception e) when (e is CryptographicException or FormatException)
        {
            return default;
        }
    }

    private static bool HasSigned(X509Certificate2 signer, byte[] signed, byte[] signature)
    {
        using var ecdsa = signer.GetECDsaPublicKey();
        using var rsa = signer.GetRSAPublicKey();
        return ecdsa?.VerifyData(signed, signature, HashAlgorithmName.SHA256)
            ?? rsa?.VerifyData(signed, signature, HashAlgorithmName.SHA256, RSASignaturePadding.Pss) ?? false;
    }

    /// <summary>For the dashboards with the same client secret, or without one, with the same private key.</summary>
    public string Encrypt(string text, string use) =>
        Base64Url.EncodeToString(new SecretBox(Secret, Purpose + use).Protect(Compress(text)));

    /// <summary>Null if it was encrypted with another secret.</summary>
    public string? Decrypt(string text, string use)
    {
        try
        {
            return Expand(new SecretBox(Secret, Purpose + use).Unprotect(Base64Url.DecodeFromChars(text)));
        }
        catch (Exception e) when (e is CryptographicException or FormatException)
        {
            return null;
        }
    }

    /// <summary>The key is read from its file, because not every system exports the key of a loaded certificate.</summary>
    private byte[] Secret() => options.SignIn!.ClientSecret is { Length: > 0 } secret ? Encoding.UTF8.GetBytes(secret)
        : clients.Connection.Transport is { } transport && File.ReadAllBytes(transport.KeyFile) is [_, ..] key ? key
        : _ofProcess;

    private static byte[] Compress(string text)
    {
        using var packed = new MemoryStream();
        using (var stream = new DeflateStream(packed, CompressionLevel.Optimal))
        {
            stream.Write(Encoding.UTF8.GetBytes(text));
        }

        return packed.ToArray();
    }

    /// <summary>Only for bytes that were authenticated.</summary>
    private static string Expand(byte[] packed)
    {
        using var reader = new StreamReader(new DeflateStream(new MemoryStream(packed), CompressionMode.Decompress));
        return reader.ReadToEnd();
    }
}
