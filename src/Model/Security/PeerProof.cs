using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Quicksilver.Model;

/// <summary>
/// Shows a node under which names somebody may pull from it. The certificate of the connection does not: a call of Orleans is not bound to the connection
/// that it came over. Signed for one source and one name, so that a source can use it nowhere else.
/// </summary>
/// <param name="Certificates">The certificate of who pulls, and those between it and the authority.</param>
[GenerateSerializer, Immutable, Alias("qs.PeerProof")]
public sealed record PeerProof([property: Id(0)] Payload[] Certificates, [property: Id(1)] Payload Signature)
{
    private const int MaxCertificates = 8;
    private const int MaxCertificateBytes = 16 * 1024;

    private static byte[] Text(string cluster, NodeId source, NodeId child) => Encoding.ASCII.GetBytes($"quicksilver pull\n{cluster}\n{source}\n{child}");

    /// <summary>True for the name of a backup that is taken without a certificate: <c>backup-</c> and a time in hex.</summary>
    internal static bool IsOfBackup(NodeId name) =>
        name.Value?.Split('-') is ["backup", { Length: 15 or 16 } time] && time.All(char.IsAsciiHexDigitLower);

    internal static PeerProof Of(PeerCertificate own, NodeId source, NodeId child)
    {
        using var ecdsa = own.Own.GetECDsaPrivateKey();
        using var rsa = own.Own.GetRSAPrivateKey();
        var text = Text(own.Name.Cluster, source, child);
        return new(
            [new(own.Own.RawData), .. own.Between.Select(certificate => new Payload(certificate.RawData))],
            new(ecdsa?.SignData(text, HashAlgorithmName.SHA256) ?? rsa!.SignData(text, HashAlgorithmName.SHA256, RSASignaturePadding.Pss)));
    }

    /// <summary>Why somebody may not pull under a name, or null.</summary>
    /// <param name="source">The node that is asked.</param>
    internal static string? ProblemOf(PeerProof? proof, PeerCertificate source, NodeId child, DateTimeOffset now) =>
        ProblemOf(proof, source, source.Name.Name, child, null, now);

    /// <summary>Why somebody is not the node that he says, or null.</summary>
    /// <param name="own">Of any node of the cluster that is asked.</param>
    /// <param name="source">The node of that cluster that the proof is made for.</param>
    /// <param name="region">Where the node must be; null for anywhere, and for applications.</param>
    internal static string? ProblemOf(PeerProof? proof, PeerCertificate own, NodeId source, NodeId child, RegionName? region, DateTimeOffset now)
    {
        if (proof is not { Certificates: { Length: > 0 and <= MaxCertificates } shown } || Array.Exists(shown, certificate => certificate.Length is 0 or > MaxCertificateBytes))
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

            if (own.ProblemOf(chain[0], chain, now) is { } problem)
            {
                return problem;
            }

            using var ecdsa = chain[0].GetECDsaPublicKey();
            using var rsa = chain[0].GetRSAPublicKey();
            var name = PeerName.Of(chain[0])!;
            var text = Text(name.Cluster, source, child);
            var isSigned = ecdsa?.VerifyData(text, proof.Signature.Span, HashAlgorithmName.SHA256) ?? rsa?.VerifyData(text, proof.Signature.Span, HashAlgorithmName.SHA256, RSASignaturePadding.Pss);

            // A node asks itself for the backup of a principal.
            var isRelayed = region is null && name == own.Name && IsOfBackup(child);
            return isSigned != true
                ? "its signature is wrong"
                : isRelayed || (name.MayPullAs(child) && (region is null || name.Region == region)) ? null
                : $"its certificate is for {name}";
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
}
