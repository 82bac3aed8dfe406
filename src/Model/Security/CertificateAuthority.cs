using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Model;

/// <summary>
/// The authority of a cluster: makes the certificates by which its nodes and trusted applications know each other. Its files <c>ca.pem</c> and
/// <c>ca.key</c> are in one directory with what it made. Whoever has <c>ca.key</c> can make himself a node.
/// </summary>
public sealed class CertificateAuthority
{
    /// <summary>Name of the file with the authority's certificate, which every node has.</summary>
    public const string CertificateFile = "ca.pem";

    /// <summary>Name of the file with the authority's private key, which no node needs.</summary>
    public const string KeyFile = "ca.key";

    /// <summary>How long an authority is valid.</summary>
    public static readonly TimeSpan AuthorityLife = TimeSpan.FromDays(3653);

    /// <summary>How long a certificate is valid unless it is said otherwise.</summary>
    public static readonly TimeSpan DefaultLife = TimeSpan.FromDays(365);

    private readonly string _directory;
    private readonly TimeProvider _time;

    private CertificateAuthority(string directory, TimeProvider time) => (_directory, _time) = (directory, time);

    /// <summary>Where its files are.</summary>
    public string Directory => _directory;

    private string PathOf(string file) => Path.Combine(_directory, file);

    /// <summary>Makes an authority in a directory. Throws <see cref="IOException"/> where one is there.</summary>
    /// <param name="cluster">Name of the cluster, in all its certificates.</param>
    public static CertificateAuthority Create(string directory, string cluster, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(time);
        _ = RegionName.Parse(cluster);
        var authority = new CertificateAuthority(directory, time);
        if (File.Exists(authority.PathOf(CertificateFile)))
        {
            throw new IOException($"'{directory}' has an authority already. Use it, or another directory.");
        }

        PrivateFiles.CreateDirectory(directory);

        // A key alone is what an interrupted call has left: it is used.
        using var key = authority.ReadOrMakeKey(KeyFile);
        authority.Write(KeyFile, key.ExportPkcs8PrivateKeyPem(), isSecret: true);
        authority.WriteAuthority(cluster, key);
        return authority;
    }

    /// <summary>Opens the authority in a directory. Throws <see cref="IOException"/> where there is none.</summary>
    public static CertificateAuthority Open(string directory, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(time);
        return File.Exists(Path.Combine(directory, KeyFile)) && File.Exists(Path.Combine(directory, CertificateFile))
            ? new(directory, time)
            : throw new IOException($"'{directory}' has no authority ({CertificateFile}, {KeyFile}). Make one with qs certificates init, or name its directory.");
    }

    /// <summary>Makes the certificate and key of a node, <c>NODE.pem</c> and <c>NODE.key</c>.</summary>
    /// <param name="hosts">Addresses and names for browsers and metrics; nodes do not look at them.</param>
    public X509Certificate2 IssueNode(string node, string region, IReadOnlyCollection<string> hosts, TimeSpan life) =>
        Issue(new(Cluster, RegionName.Parse(region), NodeId.Parse(node)), hosts, life);

    /// <summary>Makes the certificate and key of a trusted application, <c>NAME.pem</c> and <c>NAME.key</c>.</summary>
    public X509Certificate2 IssueApplication(string name, TimeSpan life) => IssueApplication(name, [], life);

    /// <summary>As <see cref="IssueApplication(string, TimeSpan)"/>, for one that browsers connect to, such as a dashboard.</summary>
    /// <param name="hosts">Addresses and names by which they reach it.</param>
    public X509Certificate2 IssueApplication(string name, IReadOnlyCollection<string> hosts, TimeSpan life) => Issue(new(Cluster, null, NodeId.Parse(name)), hosts, life);

    /// <summary>Name of the cluster.</summary>
    public string Cluster
    {
        get
        {
            using var issuer = ReadIssuer();
            var name = issuer.GetNameInfo(X509NameType.SimpleName, forIssuer: false);
            return Names.IsValid(name) ? name : throw new IOException(
                $"The authority in '{PathOf(CertificateFile)}' is named '{name}', which is not the name of a cluster. Make certificates with the tool that made this authority.");
        }
    }

    /// <summary>Whom a certificate is for, as its URI; null where it is of no node or application.</summary>
    public static string? NameIn(X509Certificate2 certificate)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        return PeerName.Of(certificate)?.ToString();
    }

    /// <summary>Makes the authority's own certificate anew, with the same key: certificates that it has made stay good, also where it was over.</summary>
    public void RenewAuthority()
    {
        using var key = ReadKey(KeyFile);
        using var issuer = ReadIssuer();
        if (issuer.Subject != $"CN={Cluster}" || issuer.Issuer != issuer.Subject)
        {
            // It would come back under another name, or without its own issuer.
            throw new IOException($"The authority in '{PathOf(CertificateFile)}' was not made by qs. Renew it with the tool that made it, and name the certificates to renew.");
        }

        WriteAuthority(Cluster, key);
    }

    /// <summary>Makes a certificate anew, with the same key and names. Throws <see cref="IOException"/> where it is none of a node or application.</summary>
    /// <param name="file">The certificate, in the authority's directory.</param>
    public X509Certificate2 Renew(string file, TimeSpan life) => Renew(file, life, withNewKey: false);

    /// <summary>
    /// Makes a certificate again with a new key. The old one is archived below <c>replaced</c>, so that it can be revoked. Throws <see cref="IOException"/>.
    /// </summary>
    /// <param name="archived">Path of the old certificate.</param>
    internal X509Certificate2 ReplaceKey(string file, TimeSpan life, out string archived)
    {
        using var old = ReadAll(PathOf(file))[0];
        var copy = Path.Combine("replaced", $"{Path.GetFileNameWithoutExtension(file)}-{KeyId.Of(old)}.pem");
        archived = PathOf(copy);
        PrivateFiles.CreateDirectory(Path.GetDirectoryName(archived)!);
        Write(copy, old.ExportCertificatePem(), isSecret: false);
        return Renew(file, life, withNewKey: true);
    }

    /// <param name="file">In the authority's directory, or a full path.</param>
    internal X509Certificate2 Renew(string file, TimeSpan life, bool withNewKey)
    {
        using var old = ReadAll(PathOf(file))[0];
        var name = PeerName.Of(old) ?? throw new IOException($"'{PathOf(file)}' does not name a node or application.");
        return Issue(name, CertificateSigning.HostsOf(old), life, withNewKey);
    }

    private void WriteAuthority(string cluster, AsymmetricAlgorithm key)
    {
        using var certificate = CertificateSigning.MakeAuthority(cluster, key, _time.GetUtcNow());

        // While the authority changes, the other one is in the file, too.
        var others = File.Exists(PathOf(CertificateFile)) ? ReadAll(PathOf(CertificateFile)).Where(other => !CertificateSigning.IsOf(other, key)) : [];
        Write(CertificateFile, string.Join('\n', others.Prepend(certificate).Select(one => one.ExportCertificatePem())), isSecret: false);
    }

    private X509Certificate2 Issue(PeerName name, IReadOnlyCollection<string> hosts, TimeSpan life, bool withNewKey = false)
    {
        ThrowIfTaken(name);
        using var issuer = ReadIssuer();
        using var issuerKey = ReadKey(KeyFile);
        var keyFile = $"{name.Name}.key";
        using var key = withNewKey ? ECDsa.Create(ECCurve.NamedCurves.nistP256) : ReadOrMakeKey(keyFile);
        var now = _time.GetUtcNow();
        if (new DateTimeOffset(issuer.NotAfter) <= now)
        {
            throw new IOException($"The authority in '{PathOf(CertificateFile)}' has expired. Renew it with qs certificates renew ca.");
        }

        var certificate = CertificateSigning.Sign(issuer, issuerKey, name, key, hosts, now, life);

        // The key first: a certificate without one would be taken for a fault by who looks at the files now.
        Write(keyFile, key.ExportPkcs8PrivateKeyPem(), isSecret: true);
        Write($"{name.Name}.pem", certificate.ExportCertificatePem(), isSecret: false);
        return certificate;
    }

    /// <summary>Files are called by the last part of a name: two must not share them.</summary>
    private void ThrowIfTaken(PeerName name)
    {
        var file = PathOf($"{name.Name}.pem");
        if (file == PathOf(CertificateFile))
        {
            throw new IOException($"The name '{name.Name}' is taken by the files of the authority. Use another one.");
        }

        // Its subject would be its issuer, and TLS libraries would take it for self-signed.
        if (name.Name.Value == Cluster)
        {
            throw new IOException($"The name '{name.Name}' is that of the cluster. Use another one.");
        }

        if (File.Exists(file))
        {
            using var there = ReadAll(file)[0];
            if (PeerName.Of(there) is var other && other != name)
            {
                throw new IOException($"'{file}' is the certificate of {other?.ToString() ?? "something else"}. Use another name, or another directory.");
            }
        }
    }

    /// <summary>The certificate of the authority's key; others may be in the file, too.</summary>
    private X509Certificate2 ReadIssuer()
    {
        using var key = ReadKey(KeyFile);
        return ReadAll(PathOf(CertificateFile)).FirstOrDefault(one => CertificateSigning.IsOf(one, key))
            ?? throw new IOException($"'{PathOf(KeyFile)}' is not the key of a certificate in '{PathOf(CertificateFile)}'.");
    }

    /// <summary>The certificates in a file, one at least. Throws <see cref="IOException"/>.</summary>
    public static IReadOnlyList<X509Certificate2> ReadAll(string file) => [.. Read(file, Pem.RequireCertificates)];

    private AsymmetricAlgorithm ReadOrMakeKey(string file) => File.Exists(PathOf(file)) ? ReadKey(file) : ECDsa.Create(ECCurve.NamedCurves.nistP256);

    private AsymmetricAlgorithm ReadKey(string file) => Read(PathOf(file), Pem.ReadKey);

    private static T Read<T>(string file, Func<string, T> parse)
    {
        try
        {
            return TextFile.Parse(file, isStrict: false, parse);
        }
        catch (FormatException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    private void Write(string file, string text, bool isSecret) => PrivateFiles.Replace(PathOf(file), text + Environment.NewLine, isSecret);
}
