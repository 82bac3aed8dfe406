using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>What is in the certificates of a cluster, wherever its authority is kept.</summary>
internal static class CertificateSigning
{
    /// <param name="replaced">The result is valid whenever this one is, even if the clock is wrong.</param>
    public static X509Certificate2 MakeAuthority(
        string cluster, AsymmetricAlgorithm key, DateTimeOffset now, X509Certificate2? replaced = null)
    {
        var request = RequestFor(cluster, key);
        var extensions = request.CertificateExtensions;
        extensions.Add(new X509BasicConstraintsExtension(certificateAuthority: true, hasPathLengthConstraint: true, 0, critical: true));
        extensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        extensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        var fresh = CertificateTerm.From(now, CertificateAuthority.AuthorityLife);
        CertificateTerm[] terms = replaced is null ? [fresh] : [fresh, CertificateTerm.Of(replaced)];
        return request.CreateSelfSigned(terms.Min(term => term.Start), terms.Max(term => term.End));
    }

    /// <summary>The certificate of a node or an application. It ends with its issuer at the latest.</summary>
    public static X509Certificate2 Sign(
        X509Certificate2 issuer, AsymmetricAlgorithm issuerKey, PeerName name, AsymmetricAlgorithm key, IReadOnlyCollection<string> hosts,
        DateTimeOffset now, TimeSpan life, string? mark = null, CertificateOrigin origin = default, CertificateTerm? replaced = null)
    {
        var request = RequestFor(mark is null ? name.Name.Value : $"{name.Name}, {mark}", key);
        var names = new SubjectAlternativeNameBuilder();
        names.AddUri(new Uri(name.ToString()));
        foreach (var host in hosts)
        {
            if (IPAddress.TryParse(host, out var address))
            {
                names.AddIpAddress(address);
            }
            else
            {
                names.AddDnsName(host);
            }
        }

        var extensions = request.CertificateExtensions;
        extensions.Add(names.Build());
        extensions.Add(new X509BasicConstraintsExtension(certificateAuthority: false, hasPathLengthConstraint: false, 0, critical: true));
        extensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));

        // A node is both: it takes connections and makes them.
        extensions.Add(new X509EnhancedKeyUsageExtension([new("1.3.6.1.5.5.7.3.1"), new("1.3.6.1.5.5.7.3.2")], critical: false));
        if (issuer.Extensions.OfType<X509SubjectKeyIdentifierExtension>().FirstOrDefault() is { } issuerId)
        {
            extensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier(issuerId));
        }

        // By a generator, because the two keys may be of different kinds.
        var signer = issuerKey is RSA rsa
            ? X509SignatureGenerator.CreateForRSA(rsa, RSASignaturePadding.Pkcs1)
            : X509SignatureGenerator.CreateForECDsa((ECDsa)issuerKey);
        var isUnattended = mark == CertificateFields.RenewalMark || origin == CertificateOrigin.Operator;
        var (start, _, end) = replaced?.Renew(now, life, isUnattended) ?? CertificateTerm.From(now, life);
        var last = new DateTimeOffset(issuer.NotAfter);
        return request.Create(
            issuer.SubjectName, signer, start, end < last ? end : last, new CertificateStamp(origin, now).NewSerialNumber());
    }

    private static CertificateRequest RequestFor(string name, AsymmetricAlgorithm key) => key is RSA rsa
        ? new($"CN={name}", rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
        : new($"CN={name}", (ECDsa)key, HashAlgorithmName.SHA256);
}
