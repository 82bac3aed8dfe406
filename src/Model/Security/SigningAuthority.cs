using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>An authority with its key, as its files were at one time. Hub members, <c>qs</c> and the operator all sign with it.</summary>
internal sealed class SigningAuthority : IDisposable
{
    private readonly AsymmetricAlgorithm _key;
    private readonly X509Certificate2Collection _certificates;
    private readonly string _file;

    private SigningAuthority(X509Certificate2 issuer, AsymmetricAlgorithm key, X509Certificate2Collection certificates, string file) =>
        (Issuer, _key, _certificates, _file) = (issuer, key, certificates, file);

    public X509Certificate2 Issuer { get; }

    /// <summary>They follow each certificate in its file.</summary>
    public X509Certificate2Collection Intermediates => [.. _certificates.Where(one => !CertificateFields.IsRoot(one))];

    /// <summary>The common name. <c>qs certificates init</c> names an authority after its cluster.</summary>
    public string Name => Issuer.GetNameInfo(X509NameType.SimpleName, forIssuer: false);

    /// <summary>Differs for two authorities, and after a renewal of one.</summary>
    public string Thumbprint => Issuer.Thumbprint;

    /// <summary>What <see cref="KeyIdentifierIn"/> finds in the certificates that it signs.</summary>
    public string KeyIdentifier =>
        Issuer.Extensions.OfType<X509SubjectKeyIdentifierExtension>().FirstOrDefault()?.SubjectKeyIdentifier ?? "";

    /// <summary>
    /// The key is in the file beside it with <c>.key</c>, or in the file itself. Throws <see cref="CertificateException"/>.
    /// </summary>
    public static SigningAuthority Read(string file)
    {
        var certificates = PeerCertificate.ReadAll(file);
        var keyFile = Path.ChangeExtension(file, ".key") is var beside && File.Exists(beside) ? beside : file;
        if (keyFile == file && !ServiceUser.ReadAllText(file).Contains("PRIVATE KEY", StringComparison.Ordinal))
        {
            throw new CertificateException(file, $"the authority's key is missing. Copy it to '{beside}'.");
        }

        return Of(certificates, PeerCertificate.ReadPrivateKey(keyFile), file, keyFile);
    }

    /// <summary>Takes over the key. Throws <see cref="CertificateException"/>, which names the two files.</summary>
    public static SigningAuthority Of(X509Certificate2Collection certificates, AsymmetricAlgorithm key, string file, string keyFile)
    {
        // A file can have an authority twice, from before and after its renewal. An old root may have no constraints at all.
        var issuer = certificates.Where(one => CertificateFields.IsOf(one, key)).MaxBy(one => one.NotAfter);
        if (issuer is not null
            && (issuer.Extensions.OfType<X509BasicConstraintsExtension>().FirstOrDefault()?.CertificateAuthority ?? CertificateFields.IsRoot(issuer)))
        {
            return new(issuer, key, certificates, file);
        }

        key.Dispose();
        throw new CertificateException(file, issuer is null
            ? $"'{keyFile}' is not the key of a certificate in it. Copy the authority's certificate and key together."
            : $"the certificate whose key is '{keyFile}' is not that of an authority. Use the authority's certificate and key.");
    }

    /// <summary>Returns the file of a certificate. Throws <see cref="CertificateException"/> if nodes would not accept it.</summary>
    /// <param name="own">The certificate of the node that signs; null outside of a node.</param>
    /// <param name="origin">Not needed for a machine's own certificates, which the mark or the name tells apart.</param>
    /// <param name="replaced">Of the certificate that this one renews.</param>
    public string Sign(
        PeerName name, AsymmetricAlgorithm key, IReadOnlyCollection<string> hosts, DateTimeOffset now, TimeSpan life, PeerCertificate? own,
        string? mark = null, CertificateOrigin origin = default, CertificateTerm? replaced = null)
    {
        if (new DateTimeOffset(Issuer.NotAfter) <= now)
        {
            throw new CertificateException(
                _file, $"the authority has expired on {Issuer.NotAfter.ToUniversalTime():u}, and it is {now:u}. "
                + $"{CertificateAdvice.ForAuthority(Issuer, _file)}.");
        }

        var isAdministrator = origin == default && name is { IsNode: false, HasAllRights: true };
        using var certificate =
            Make(name, key, hosts, now, life, mark, isAdministrator ? CertificateOrigin.Administrator : origin, replaced);
        if ((own is null ? FindProblem(certificate, null, now, out _) : own.ProblemOf(certificate, Intermediates, now)) is { } problem)
        {
            throw new CertificateException(_file, $"nodes would refuse what it signs, because {problem}.");
        }

        return (isAdministrator ? CertificateNotes.Line(CertificateNotes.Authority, Path.GetFullPath(_file)) : "") + FileOf(certificate);
    }

    /// <summary>For a caller that signs many certificates alike, and checks one of them with <see cref="FindProblem"/>.</summary>
    public X509Certificate2 Make(
        PeerName name, AsymmetricAlgorithm key, IReadOnlyCollection<string> hosts, DateTimeOffset now, TimeSpan life, string? mark,
        CertificateOrigin origin, CertificateTerm? replaced) =>
        CertificateSigning.Sign(Issuer, _key, name, key, hosts, now, life, mark, origin, replaced);

    /// <summary>Why nodes would reject a certificate of this authority; null if they would not.</summary>
    /// <param name="trusted">The nodes' authorities. Null if unknown: they may then have a root that is missing or outdated here.</param>
    public string? FindProblem(X509Certificate2 certificate, X509Certificate2Collection? trusted, DateTimeOffset now, out bool lacksRoot)
    {
        using var chain = NodeTrust.ChainOf(Intermediates, trusted ?? _certificates, now);
        if (trusted is null)
        {
            chain.ChainPolicy.VerificationFlags =
                X509VerificationFlags.AllowUnknownCertificateAuthority | X509VerificationFlags.IgnoreNotTimeValid;
        }

        var isValid = chain.Build(certificate);
        lacksRoot = chain.ChainStatus.Any(one => one.Status == X509ChainStatusFlags.PartialChain);
        return isValid ? null : ChainProblems.Of(chain, now);
    }

    public string FileOf(X509Certificate2 certificate) => PemOf(Intermediates.Prepend(certificate));

    /// <summary>Returns a new certificate for the authority's own name and key, under which all that it has signed stays valid.</summary>
    public X509Certificate2 RenewItself(DateTimeOffset now) => CertificateSigning.MakeAuthority(Name, _key, now, Issuer);

    /// <summary>
    /// False for a certificate of another authority that nodes still trust, such as one that is being replaced after a leak.
    /// </summary>
    public bool HasSigned(X509Certificate2 certificate, DateTimeOffset now)
    {
        using var chain = NodeTrust.ChainOf([Issuer, .. Intermediates], [Issuer], now);
        chain.ChainPolicy.VerificationFlags = X509VerificationFlags.AllowUnknownCertificateAuthority;
        return chain.Build(certificate) && chain.ChainElements is [_, var signer, ..] && CertificateFields.IsOf(signer.Certificate, _key);
    }

    public static string KeyIdentifierIn(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault()?.KeyIdentifier is { } id
            ? Convert.ToHexString(id.Span)
            : "";

    public string ExportKey() => _key.ExportPkcs8PrivateKeyPem() + "\n";

    public static string PemOf(IEnumerable<X509Certificate2> certificates) =>
        string.Concat(certificates.Select(certificate => certificate.ExportCertificatePem() + "\n"));

    public void Dispose() => _key.Dispose();
}
