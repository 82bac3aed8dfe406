using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Quicksilver.Model;

namespace Quicksilver.Operator;

/// <summary>The authority in a Secret of the type <c>kubernetes.io/tls</c>, whoever has made it.</summary>
internal sealed class Authority : IDisposable
{
    public const string CertificateKey = "tls.crt";
    public const string PrivateKey = "tls.key";
    private const string RootKey = "ca.crt";

    /// <summary>The authority above may be that of a company, whose renewal takes weeks.</summary>
    private static readonly TimeSpan WarnBefore = TimeSpan.FromDays(90);

    private readonly X509Certificate2 _issuer;
    private readonly AsymmetricAlgorithm _key;

    private Authority(X509Certificate2 issuer, AsymmetricAlgorithm key) => (_issuer, _key) = (issuer, key);

    public required string Cluster { get; init; }

    /// <summary>The roots that nodes and clients accept, in PEM.</summary>
    public required string Trusted { get; init; }

    /// <summary>The intermediate authorities, in PEM. They follow each certificate in its file.</summary>
    public required string Chain { get; init; }

    /// <summary>The keys of the roots that this authority leads to, without those that are only also trusted.</summary>
    public required IReadOnlyList<string> RootKeys { get; init; }

    /// <summary>What <see cref="ConflictWith"/> needs to know later: the cluster and the <see cref="RootKeys"/>.</summary>
    public string Signer => string.Join(' ', RootKeys.Prepend(Cluster));

    /// <inheritdoc cref="CertificateEnd.Of"/>
    public required DateTimeOffset Expires { get; init; }

    /// <summary>The content of a new Secret. With the key of an earlier one, what that has signed stays valid.</summary>
    public static Dictionary<string, byte[]> Generate(string cluster, DateTimeOffset now, Authority? earlier = null)
    {
        using var fresh = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var key = earlier?._key ?? fresh;
        using var certificate = CertificateSigning.MakeAuthority(earlier is null ? cluster : NameOf(earlier._issuer), key, now);
        return new()
        {
            [CertificateKey] = Encoding.ASCII.GetBytes(PemOf([certificate])),
            [PrivateKey] = Encoding.ASCII.GetBytes(key.ExportPkcs8PrivateKeyPem() + "\n"),
        };
    }

    /// <summary>Throws <see cref="OperatorException"/>.</summary>
    public static Authority Read(IDictionary<string, byte[]> secret, TlsSpec tls, DateTimeOffset now)
    {
        T Parse<T>(string name, Func<string, T> parse)
        {
            try
            {
                return parse(secret.TryGetValue(name, out var bytes) ? TextOf(bytes) : throw new FormatException("it is missing"));
            }
            catch (FormatException e)
            {
                throw Unusable(tls, $"{name}: {e.Message}", e);
            }
        }

        var certificates = Parse(CertificateKey, Pem.RequireCertificates);
        var (issuer, key) = (certificates[0], Parse(PrivateKey, Pem.ReadKey));
        List<X509Certificate2> roots = [.. certificates.Where(IsRoot), .. secret.ContainsKey(RootKey) ? Parse(RootKey, Pem.ReadCertificates) : []];
        X509Certificate2Collection trusted = [.. roots.Concat(AlsoTrusted(tls)).DistinctBy(root => root.Thumbprint)];
        var end = CertificateEnd.Of(issuer, certificates, trusted, now);
        var expiry = end > now ? null : $"it has expired on {end:u}, the earliest end in its chain. {AdviceOnRenewal(tls)}";
        if ((ProblemOf(issuer, key, roots) ?? expiry) is { } problem)
        {
            key.Dispose();
            throw Unusable(tls, problem);
        }

        return new(issuer, key)
        {
            // 'qs certificates init' names an authority after its cluster.
            Cluster = tls.Cluster ?? (Names.IsValid(NameOf(issuer)) ? NameOf(issuer) : tls.DefaultCluster),
            Trusted = PemOf(trusted),
            Expires = end,
            RootKeys = KeysOf(roots),
            Chain = PemOf(certificates.Where(certificate => !IsRoot(certificate))),
        };
    }

    /// <summary>Signs one certificate, and throws <see cref="OperatorException"/> if a node would not load it.</summary>
    /// <param name="hosts">Of all certificates, because an authority can restrict names.</param>
    public void Verify(TlsSpec tls, IReadOnlyCollection<string> hosts, DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var name = new PeerName(Cluster, null, NodeId.Parse(CertificateKeeper.OwnName));
        using var signed = CertificateSigning.Sign(_issuer, _key, name, key, hosts, now, TimeSpan.FromDays(1));
        using var chain = NodeTrust.ChainOf(Pem.ReadCertificates(Chain), Pem.ReadCertificates(Trusted), now);
        if (!chain.Build(signed))
        {
            var remedy = chain.ChainStatus.Any(one => one.Status == X509ChainStatusFlags.PartialChain)
                ? $"{CertificateKey} and {RootKey} must lead to a root. Give the issuer its whole chain, or put the root into tls.alsoTrust"
                : "The issuer must permit one more authority below it, and the names of the nodes";
            throw Unusable(tls, $"nodes would refuse what it signs, because {ChainProblems.Of(chain, now)}. {remedy}");
        }
    }

    /// <summary>Null while the end is far. cert-manager renews an authority when a third of its life is left.</summary>
    public string? WarningAt(DateTimeOffset now, TlsSpec tls) =>
        Expires - now < WarnBefore && Expires - now < (_issuer.NotAfter - _issuer.NotBefore) / 4
            ? $"The authority in the Secret {tls.AuthoritySecret} expires on {Expires:u}, the earliest end in its chain. "
                + $"From then on no node starts, and new connections fail. {AdviceOnRenewal(tls)}."
            : null;

    private static string AdviceOnRenewal(TlsSpec tls) =>
        "Renew any authority above it that ends then. Then renew this one with the tool that made it; "
        + $"with cert-manager, run 'cmctl renew {tls.AuthoritySecret}'";

    /// <summary>The file of a certificate.</summary>
    public string Sign(PeerName name, AsymmetricAlgorithm key, IReadOnlyCollection<string> hosts, DateTimeOffset now, TimeSpan life)
    {
        using var certificate = CertificateSigning.Sign(_issuer, _key, name, key, hosts, now, life);
        return PemOf([certificate]) + Chain;
    }

    /// <summary>Says why running nodes and applications would lose each other if this authority began to sign; null if they would not.</summary>
    /// <param name="signer">The <see cref="Signer"/> of the authority that has signed so far.</param>
    /// <param name="trusted">Its <see cref="Trusted"/>.</param>
    public string? ConflictWith(string signer, string trusted)
    {
        var earlier = signer.Split(' ');
        if (!RootKeys.Intersect(KeysOf(Pem.ReadCertificates(trusted))).Any())
        {
            return "The nodes do not trust the new authority yet. Go back to the old one, and first add the new one to tls.alsoTrust";
        }

        if (!earlier[1..].Intersect(KeysOf(Pem.ReadCertificates(Trusted))).Any())
        {
            return "The certificates of the old authority are still in use. Put its ca.pem into tls.alsoTrust";
        }

        return earlier[0] == Cluster ? null : $"The name of the cluster would change to '{Cluster}'. Set tls.cluster to '{earlier[0]}'";
    }

    /// <summary>The file with which a hub member signs.</summary>
    public string WithKey => (IsRoot(_issuer) ? PemOf([_issuer]) : "") + Chain + _key.ExportPkcs8PrivateKeyPem() + "\n";

    /// <summary>Differs for two authorities, and after a renewal of one.</summary>
    public string Thumbprint => _issuer.Thumbprint;

    private static string? ProblemOf(X509Certificate2 issuer, AsymmetricAlgorithm key, List<X509Certificate2> roots)
    {
        if (issuer.Extensions.OfType<X509BasicConstraintsExtension>().FirstOrDefault() is not { CertificateAuthority: true })
        {
            return $"the first certificate in {CertificateKey} is not that of an authority";
        }

        if (!CertificateSigning.IsOf(issuer, key))
        {
            return $"{PrivateKey} is not the key of the first certificate in {CertificateKey}";
        }

        return roots.Count == 0 ? $"it is an intermediate authority, and its root is missing. Add that as {RootKey}" : null;
    }

    private static X509Certificate2Collection AlsoTrusted(TlsSpec tls)
    {
        try
        {
            return string.IsNullOrWhiteSpace(tls.AlsoTrust) ? [] : Pem.RequireCertificates(tls.AlsoTrust);
        }
        catch (FormatException e)
        {
            throw new OperatorException($"The value tls.alsoTrust cannot be used: {e.Message}", e);
        }
    }

    private static OperatorException Unusable(TlsSpec tls, string why, Exception? inner = null) =>
        new($"The authority in the Secret {tls.AuthoritySecret} cannot be used: {why}.", inner);

    private static string TextOf(byte[] bytes)
    {
        // It detects a byte-order mark.
        using var reader = new StreamReader(new MemoryStream(bytes));
        return reader.ReadToEnd();
    }

    private static List<string> KeysOf(IEnumerable<X509Certificate2> certificates) => [.. certificates.Select(one => $"{KeyId.Of(one)}")];

    private static bool IsRoot(X509Certificate2 certificate) => certificate.Subject == certificate.Issuer;

    private static string NameOf(X509Certificate2 certificate) => certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false);

    private static string PemOf(IEnumerable<X509Certificate2> certificates) =>
        string.Concat(certificates.Select(certificate => certificate.ExportCertificatePem() + "\n"));

    public void Dispose()
    {
        _issuer.Dispose();
        _key.Dispose();
    }
}
