using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>A signature, with the certificate that made it.</summary>
/// <param name="Certificates">The certificate of the signer, and those between it and the authority.</param>
[GenerateSerializer, Immutable, Alias("qs.PeerProof")]
internal sealed record PeerProof([property: Id(0)] Payload[] Certificates, [property: Id(1)] Payload Signature)
{
    private const int MaxCertificates = 8;
    private const int MaxCertificateBytes = 16 * 1024;

    /// <summary>True for the name of a backup that is taken without a certificate: <c>backup-</c> and a time in hex.</summary>
    internal static bool IsOfBackup(NodeId name) =>
        name.Value?.Split('-') is ["backup", { Length: 15 or 16 } time] && time.All(char.IsAsciiHexDigitLower);

    /// <param name="text">Its first line says what the signature is for, so that it is good for nothing else.</param>
    internal static PeerProof Sign(PeerCertificate own, string text)
    {
        using var ecdsa = own.Own.GetECDsaPrivateKey();
        using var rsa = own.Own.GetRSAPrivateKey();
        var bytes = Encoding.UTF8.GetBytes(text);
        return new(
            [new(own.Own.RawData), .. own.Between.Select(certificate => new Payload(certificate.RawData))],
            new(ecdsa?.SignData(bytes, HashAlgorithmName.SHA256) ?? rsa!.SignData(bytes, HashAlgorithmName.SHA256, RSASignaturePadding.Pss)));
    }

    /// <summary>Why no valid certificate of the cluster has signed a text, or null.</summary>
    /// <param name="own">Of the node that checks.</param>
    /// <param name="signer">Null if there is a problem.</param>
    internal static string? ProblemOf(PeerProof? proof, string text, PeerCertificate own, DateTimeOffset now, out PeerName? signer)
    {
        signer = null;
        if (proof is not { Certificates: { Length: > 0 and <= MaxCertificates } shown }
            || Array.Exists(shown, certificate => certificate.Length is 0 or > MaxCertificateBytes))
        {
            return "it does not show a certificate";
        }

        var chain = new X509Certificate2Collection();
        try
        {
            foreach (var certificate in shown)
            {
                chain.Add(X509CertificateLoader.LoadCertificate(certificate.Span));
            }

            var problem = own.ProblemOf(chain[0], chain, now) ?? (proof.IsSignedBy(chain[0], text) ? null : "its signature is wrong");
            signer = problem is null ? PeerName.Of(chain[0]) : null;
            return problem;
        }
        catch (CryptographicException)
        {
            return "its certificate cannot be read";
        }
        finally
        {
            foreach (var certificate in chain)
            {
                certificate.Dispose();
            }
        }
    }

    private bool IsSignedBy(X509Certificate2 certificate, string text)
    {
        using var ecdsa = certificate.GetECDsaPublicKey();
        using var rsa = certificate.GetRSAPublicKey();
        var bytes = Encoding.UTF8.GetBytes(text);
        return ecdsa?.VerifyData(bytes, Signature.Span, HashAlgorithmName.SHA256)
            ?? rsa?.VerifyData(bytes, Signature.Span, HashAlgorithmName.SHA256, RSASignaturePadding.Pss) ?? false;
    }
}
