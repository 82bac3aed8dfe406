using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using static Quicksilver.Model.SigningAuthority;

namespace Quicksilver.Operator;

/// <summary>The authority in a Secret of the type <c>kubernetes.io/tls</c>, whoever has made it.</summary>
internal sealed class Authority : IDisposable
{
    public const string CertificateKey = "tls.crt";
    public const string PrivateKey = "tls.key";
    private const string RootKey = "ca.crt";

    /// <summary>The authority above may be that of a company, whose renewal takes weeks.</summary>
    private static readonly TimeSpan WarnBefore = TimeSpan.FromDays(90);

    private readonly SigningAuthority _signing;

    private Authority(SigningAuthority signing) => _signing = signing;

    public required string Cluster { get; init; }

    /// <summary>The roots that nodes and clients accept, in PEM.</summary>
    public required string Trusted { get; init; }

    /// <summary>The intermediate authorities, in PEM. They follow each certificate in its file.</summary>
    public string Chain => PemOf(_signing.Intermediates);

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
        using var certificate = earlier?._signing.RenewItself(now) ?? CertificateSigning.MakeAuthority(cluster, fresh, now);
        return new()
        {
            [CertificateKey] = Encoding.ASCII.GetBytes(PemOf([certificate])),
            [PrivateKey] = Encoding.ASCII.GetBytes(earlier?._signing.ExportKey() ?? fresh.ExportPkcs8PrivateKeyPem() + "\n"),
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
        List<X509Certificate2> roots = [.. certificates.Where(CertificateFields.IsRoot), .. secret.ContainsKey(RootKey) ? Parse(RootKey, Pem.ReadCertificates) : []];
        X509Certificate2Collection trusted = [.. roots.Concat(AlsoTrusted(tls)).DistinctBy(root => root.Thumbprint)];
        var signing = Load(certificates, Parse(PrivateKey, Pem.ReadKey), tls);
        var end = CertificateEnd.Of(signing.Issuer, certificates, trusted, now);
        var expiry = end > now ? null : $"it has expired on {end:u}, the earliest end in its chain. {AdviceOnRenewal(tls)}";
        var missingRoot = roots.Count == 0 ? $"it is an intermediate authority, and its root is missing. Add that as {RootKey}" : null;
        if ((missingRoot ?? expiry) is { } problem)
        {
            signing.Dispose();
            throw Unusable(tls, problem);
        }

        return new(signing)
        {
            // 'qs certificates init' names an authority after its cluster.
            Cluster = tls.Cluster ?? (Names.IsValid(signing.Name) ? signing.Name : tls.DefaultCluster),
            Trusted = PemOf(trusted),
            Expires = end,
            RootKeys = KeysOf(roots),
        };
    }

    /// <summary>Signs one certificate, and throws <see cref="OperatorException"/> if a node would not load it.</summary>
    /// <param name="hosts">Of all certificates, because an authority can restrict names.</param>
    public void Verify(TlsSpec tls, IReadOnlyCollection<string> hosts, DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var name = new PeerName(Cluster, null, NodeId.Parse(CertificateKeeper.OwnName));
        using var signed =
            _signing.Make(name, key, hosts, now, TimeSpan.FromDays(1), mark: null, CertificateOrigin.Operator, replaced: null);
        if (_signing.FindProblem(signed, Pem.ReadCertificates(Trusted), now, out var lacksRoot) is { } problem)
        {
            var remedy = lacksRoot
                ? $"{CertificateKey} and {RootKey} must lead to a root. Give the issuer its whole chain, or put the root into tls.alsoTrust"
                : "The issuer must permit one more authority below it, and the names of the nodes";
            throw Unusable(tls, $"nodes would refuse what it signs, because {problem}. {remedy}");
        }
    }

    /// <summary>Null while the end is far. cert-manager renews an authority when a third of its life is left.</summary>
    public string? WarningAt(DateTimeOffset now, TlsSpec tls) =>
        Expires - now < WarnBefore && Expires - now < CertificateTerm.Of(_signing.Issuer).Life / 4
            ? $"The authority in the Secret {tls.AuthoritySecret} expires on {Expires:u}, the earliest end in its chain. "
                + $"From then on no node starts, and new connections fail. {AdviceOnRenewal(tls)}."
            : null;

    private static string AdviceOnRenewal(TlsSpec tls) =>
        "Renew any authority above it that ends then. Then renew this one with the tool that made it; "
        + $"with cert-manager, run 'cmctl renew {tls.AuthoritySecret}'";

    /// <summary>The file of a certificate.</summary>
    public string Sign(
        PeerName name, AsymmetricAlgorithm key, IReadOnlyCollection<string> hosts, DateTimeOffset now, TimeSpan life,
        CertificateTerm? replaced = null)
    {
        using var certificate = _signing.Make(name, key, hosts, now, life, mark: null, CertificateOrigin.Operator, replaced);
        return _signing.FileOf(certificate);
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
    public string WithKey => (CertificateFields.IsRoot(_signing.Issuer) ? PemOf([_signing.Issuer]) : "") + Chain + _signing.ExportKey();

    /// <summary>Differs for two authorities, and after a renewal of one.</summary>
    public string Thumbprint => _signing.Thumbprint;

    private static SigningAuthority Load(X509Certificate2Collection certificates, AsymmetricAlgorithm key, TlsSpec tls)
    {
        try
        {
            return SigningAuthority.Of(certificates, key, CertificateKey, PrivateKey);
        }
        catch (CertificateException e)
        {
            throw Unusable(tls, $"{CertificateKey}: {e.Problem.TrimEnd('.')}", e);
        }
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

    public void Dispose() => _signing.Dispose();
}
