using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// The authority of a cluster: makes the certificates by which its nodes and trusted applications know each other. Its files <c>ca.pem</c> and
/// <c>ca.key</c> are in one directory with what it made. Whoever has <c>ca.key</c> can make himself a node.
/// </summary>
internal sealed class CertificateAuthority
{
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
        if (File.Exists(authority.PathOf(CertificateFiles.AuthorityFile)))
        {
            throw new IOException($"'{directory}' has an authority already. Use it, or another directory.");
        }

        PrivateFiles.CreateDirectory(directory);

        // A key alone is what an interrupted call has left: it is used.
        using var key = authority.ReadOrMakeKey(CertificateFiles.AuthorityKeyFile);
        authority.Write(CertificateFiles.AuthorityKeyFile, key.ExportPkcs8PrivateKeyPem(), isSecret: true);
        using var certificate = CertificateSigning.MakeAuthority(cluster, key, time.GetUtcNow());
        authority.WriteAuthority(certificate);
        return authority;
    }

    /// <summary>Opens the authority in a directory. Throws <see cref="IOException"/> where there is none.</summary>
    public static CertificateAuthority Open(string directory, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(time);
        return File.Exists(Path.Combine(directory, CertificateFiles.AuthorityKeyFile)) && File.Exists(Path.Combine(directory, CertificateFiles.AuthorityFile))
            ? new(directory, time)
            : throw new IOException($"'{directory}' has no authority ({CertificateFiles.AuthorityFile}, {CertificateFiles.AuthorityKeyFile}). Make one with qs certificates init, or name its directory.");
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
            var name = With(authority => authority.Name);
            return Names.IsValid(name) ? name : throw new IOException(
                $"The authority in '{PathOf(CertificateFiles.AuthorityFile)}' is named '{name}', which is not the name of a cluster. Make certificates with the tool that made this authority.");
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
        using var renewed = With(authority => CertificateFields.CanRenewItself(authority.Issuer)
            ? authority.RenewItself(_time.GetUtcNow())
            : throw new IOException($"The authority in '{PathOf(CertificateFiles.AuthorityFile)}' was not made by qs. "
                + "Renew it with the tool that made it, and name the certificates to renew."));
        WriteAuthority(renewed);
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
        ThrowIfNotRenewable(file, withNewKey: true);
        using var old = ReadAll(PathOf(file))[0];
        var copy = Path.Combine("replaced", $"{Path.GetFileNameWithoutExtension(file)}-{KeyId.Of(old)}.pem");
        archived = PathOf(copy);
        PrivateFiles.CreateDirectory(Path.GetDirectoryName(archived)!);
        Write(copy, old.ExportCertificatePem(), isSecret: false);
        return Renew(file, life, withNewKey: true);
    }

    /// <param name="file">In the authority's directory, where it is replaced. A file elsewhere is only the model for a new one.</param>
    internal X509Certificate2 Renew(string file, TimeSpan life, bool withNewKey)
    {
        using var old = ReadAll(PathOf(file))[0];
        var name = PeerName.Of(old) ?? throw new IOException($"'{PathOf(file)}' does not name a node or application.");
        var (files, hosts) = (CertificateFiles.Of(PathOf(file)), CertificateFields.HostsOf(old));
        if (Path.GetFullPath(files.Authorities) != Path.GetFullPath(PathOf(CertificateFiles.AuthorityFile)))
        {
            return Issue(name, hosts, life, withNewKey);
        }

        ThrowIfNotRenewable(file, withNewKey);
        using var key = withNewKey ? NewKey() : FindKey(files, old) ?? NewKey();
        var mark = CertificateFields.RenewsItself(old) ? CertificateFields.RenewalMark : null;
        var signed = With(authority => authority.Sign(
            name, key, hosts, _time.GetUtcNow(), life, own: null, mark, CertificateOrigin.ByHand, CertificateTerm.Of(old)));
        return Install(files, signed, key);
    }

    /// <summary>Why a renewal of this file would not give its holder a working certificate, with what does; or null.</summary>
    internal string? FindRefusal(string file, bool withNewKey)
    {
        var files = CertificateFiles.Of(PathOf(file));
        using var old = ReadAll(files.Certificate)[0];
        var (origin, hasKey) = (CertificateStamp.Of(old).Origin, File.Exists(files.Key));
        if (origin is CertificateOrigin.Token or CertificateOrigin.Credentials || (origin == CertificateOrigin.HubMachine && !hasKey))
        {
            var advice = withNewKey ? CertificateAdvice.AfterRevocation(old, path: null) : CertificateAdvice.AfterExpiry(old, path: null);
            return $"{files.Certificate} was not renewed, because the hub has signed it. {advice}.";
        }

        var name = PeerName.Of(old)?.Name.Value;
        var isCopy = !hasKey && name is not null && Path.GetFileName(file) != $"{name}.pem";
        if (isCopy && File.Exists(PathOf($"{name}.pem")))
        {
            return $"{files.Certificate} was not renewed, because it is a copy without a key file. Renew {name} instead.";
        }

        return ServiceUser.ReadAllText(files.Certificate).Contains("PRIVATE KEY", StringComparison.Ordinal) && !hasKey
            ? $"{files.Certificate} was not renewed, because it also has the private key. Move that key to {files.Key} first."
            : null;
    }

    private void ThrowIfNotRenewable(string file, bool withNewKey)
    {
        if (FindRefusal(file, withNewKey) is { } refusal)
        {
            throw new IOException(refusal);
        }
    }

    private static AsymmetricAlgorithm? FindKey(CertificateFiles files, X509Certificate2 certificate) =>
        PeerCertificate.FindStagedKey(files.Key, certificate) ?? (File.Exists(files.Key) ? Read(files.Key, Pem.ReadKey) : null);

    private void WriteAuthority(X509Certificate2 certificate)
    {
        // While the authority changes, the other one is in the file, too.
        var present = File.Exists(PathOf(CertificateFiles.AuthorityFile)) ? ReadAll(PathOf(CertificateFiles.AuthorityFile)) : [];
        var others = present.Where(other => KeyId.Of(other) != KeyId.Of(certificate));
        Write(CertificateFiles.AuthorityFile, string.Join('\n', others.Prepend(certificate).Select(one => one.ExportCertificatePem())), isSecret: false);
    }

    private X509Certificate2 Issue(PeerName name, IReadOnlyCollection<string> hosts, TimeSpan life, bool withNewKey = false)
    {
        ThrowIfTaken(name);
        using var key = withNewKey ? NewKey() : ReadOrMakeKey($"{name.Name}.key");
        var signed =
            With(authority => authority.Sign(name, key, hosts, _time.GetUtcNow(), life, own: null, origin: CertificateOrigin.ByHand));
        return Install(CertificateFiles.Of(PathOf($"{name.Name}.pem")), signed, key);
    }

    private static X509Certificate2 Install(CertificateFiles files, string signed, AsymmetricAlgorithm key)
    {
        new RenewedFiles(signed, Key: key.ExportPkcs8PrivateKeyPem() + Environment.NewLine).Install(files);
        return Pem.RequireCertificates(signed)[0];
    }

    /// <summary>Files are called by the last part of a name: two must not share them.</summary>
    private void ThrowIfTaken(PeerName name)
    {
        var file = PathOf($"{name.Name}.pem");
        if (file == PathOf(CertificateFiles.AuthorityFile))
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

    /// <summary>
    /// Unlike a node, it accepts a key that others can read: an offline authority is often on a stick without file modes.
    /// </summary>
    private T With<T>(Func<SigningAuthority, T> use)
    {
        try
        {
            var file = PathOf(CertificateFiles.AuthorityFile);
            using var authority = SigningAuthority.Of([.. ReadAll(file)], ReadKey(CertificateFiles.AuthorityKeyFile), file, PathOf(CertificateFiles.AuthorityKeyFile));
            return use(authority);
        }
        catch (CertificateException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    /// <summary>The certificates in a file, one at least. Throws <see cref="IOException"/>.</summary>
    public static IReadOnlyList<X509Certificate2> ReadAll(string file) => [.. Read(file, Pem.RequireCertificates)];

    private AsymmetricAlgorithm ReadOrMakeKey(string file) => File.Exists(PathOf(file)) ? ReadKey(file) : NewKey();

    private static ECDsa NewKey() => ECDsa.Create(ECCurve.NamedCurves.nistP256);

    private AsymmetricAlgorithm ReadKey(string file) => Read(PathOf(file), Pem.ReadKey);

    private static T Read<T>(string file, Func<string, T> parse)
    {
        try
        {
            return TextFile.Parse(file, isStrict: false, parse, open: ServiceUser.OpenRead);
        }
        catch (FormatException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    private void Write(string file, string text, bool isSecret) => PrivateFiles.Replace(PathOf(file), text + Environment.NewLine, isSecret);
}
