using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Model;

/// <summary>Files of a certificate, in PEM.</summary>
/// <param name="Certificate">The certificate, with those between it and the authority.</param>
/// <param name="Key">Its private key.</param>
/// <param name="Authorities">One certificate or more: two while the authority changes.</param>
internal sealed record CertificateFiles(string Certificate, string Key, string Authorities)
{
    /// <summary>Where only the certificate is named, the others are beside it, as <see cref="CertificateAuthority"/> writes them.</summary>
    public static CertificateFiles Of(string certificate, string? key = null, string? authorities = null) => new(
        certificate, key ?? Path.ChangeExtension(certificate, ".key"),
        authorities ?? Path.Combine(Path.GetDirectoryName(certificate) ?? "", CertificateAuthority.CertificateFile));
}

/// <summary>
/// A certificate with its key, and the authorities that its owner believes: what one process proves who it is with, and judges others by.
/// </summary>
internal sealed class PeerCertificate
{
    private const string OtherAuthority = "the certificate is not from this cluster's authority";

    private readonly X509Certificate2Collection _authorities;
    private readonly Func<string, bool>? _isRevoked;

    private PeerCertificate(X509Certificate2 own, X509Certificate2Collection between, X509Certificate2Collection authorities, PeerName name, Func<string, bool>? isRevoked)
    {
        _isRevoked = isRevoked;
        Own = own;
        Between = between;
        _authorities = authorities;
        Name = name;
        Context = SslStreamCertificateContext.Create(own, between, offline: true);
    }

    public X509Certificate2 Own { get; }

    /// <summary>Those between it and the authority.</summary>
    public X509Certificate2Collection Between { get; }

    public PeerName Name { get; }

    /// <summary>What is sent in a handshake.</summary>
    public SslStreamCertificateContext Context { get; }

    public DateTimeOffset Expires => new(Own.NotAfter.ToUniversalTime());

    /// <summary>
    /// Reads the files. Throws <see cref="CertificateException"/> with the file, what is wrong and what to do: also where others may read the key, or where
    /// the certificate is of none of the authorities, or over.
    /// </summary>
    /// <param name="isRevoked">Asked with the <see cref="KeyId"/> of each certificate of another process.</param>
    public static PeerCertificate Load(CertificateFiles files, DateTimeOffset now, Func<string, bool>? isRevoked = null)
    {
        ThrowIfReadable(files.Key);
        var chain = ReadAll(files.Certificate);
        var authorities = ReadAll(files.Authorities);
        var own = ReadKey(files, chain[0]);
        var between = new X509Certificate2Collection(chain.Skip(1).ToArray());
        var name = PeerName.Of(own) ?? throw new CertificateException(files.Certificate, "it does not name a node or application of a Quicksilver cluster. Make it with qs certificates.");
        var loaded = new PeerCertificate(own, between, authorities, name, isRevoked);
        return loaded.ProblemOfChain(own, between, now) is { } problem
            ? throw new CertificateException(files.Certificate, $"{problem}. Renew it with qs certificates renew, or check {files.Authorities}.")
            : loaded;
    }

    private static void ThrowIfReadable(string key)
    {
        // A group may read it: keys of other owners come so, such as the secrets of Kubernetes.
        const UnixFileMode Others = UnixFileMode.GroupWrite | UnixFileMode.OtherRead | UnixFileMode.OtherWrite;
        if (!OperatingSystem.IsWindows() && File.Exists(key) && (File.GetUnixFileMode(key) & Others) != 0)
        {
            throw new CertificateException(key, $"other users can read this private key. Run: chmod 600 '{key}'");
        }
    }

    /// <summary>The certificates in a file, one at least. Throws <see cref="CertificateException"/>.</summary>
    public static X509Certificate2Collection ReadAll(string file)
    {
        var found = new X509Certificate2Collection();
        try
        {
            found.ImportFromPemFile(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new CertificateException(file, $"it cannot be read: {e.Message}", e);
        }

        return found.Count > 0 ? found : throw new CertificateException(file, "it has no certificate in PEM.");
    }

    private static X509Certificate2 ReadKey(CertificateFiles files, X509Certificate2 certificate)
    {
        try
        {
            using var key = ECDsa.Create();
            key.ImportFromPem(File.ReadAllText(files.Key));
            var own = certificate.CopyWithPrivateKey(key);
            if (!OperatingSystem.IsWindows())
            {
                return own;
            }

            // Windows does not take a key that was never in a store.
            using (own)
            {
                return X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), password: null);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new CertificateException(files.Key, $"it is not the private key of {files.Certificate}: {e.Message}", e);
        }
    }

    /// <summary>Whether a server has shown a valid certificate of one of the authorities that names a node, at whatever address.</summary>
    public static bool IsOfNode(X509Certificate? shown, X509Chain? sent, X509Certificate2Collection authorities, DateTimeOffset now)
    {
        using var chain = ChainOf(sent?.ChainPolicy.ExtraStore ?? [], authorities, now);
        return shown is X509Certificate2 certificate && PeerName.Of(certificate) is { IsNode: true } && chain.Build(certificate);
    }

    private static X509Chain ChainOf(X509Certificate2Collection between, X509Certificate2Collection authorities, DateTimeOffset now)
    {
        var chain = new X509Chain
        {
            ChainPolicy =
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true,
                VerificationTime = now.LocalDateTime, VerificationTimeIgnored = false,
            },
        };
        chain.ChainPolicy.CustomTrustStore.AddRange(authorities);
        chain.ChainPolicy.ExtraStore.AddRange(between);
        return chain;
    }

    /// <summary>What is wrong with a certificate that another process shows, or null: it is of one of our authorities, not over, not revoked, and names somebody of this cluster.</summary>
    /// <param name="between">What it was sent with.</param>
    public string? ProblemOf(X509Certificate2? certificate, X509Certificate2Collection between, DateTimeOffset now) =>
        certificate is null ? "no certificate was sent" : ProblemOfChain(certificate, between, now) ?? RevocationOf(certificate);

    /// <summary>Why a connection with this certificate must not stay open, or null. It may have expired: a missed renewal stops no running cluster.</summary>
    public string? ProblemOfOpen(X509Certificate2 certificate, X509Certificate2Collection between, DateTimeOffset now)
    {
        using var chain = ChainOf(between, _authorities, now);
        chain.ChainPolicy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
        return chain.Build(certificate) ? RevocationOf(certificate) : OtherAuthority;
    }

    private string? RevocationOf(X509Certificate2 certificate) =>
        KeyId.Of(certificate) is var key && _isRevoked?.Invoke(key) == true ? $"the certificate of {PeerName.Of(certificate)} with key {key} is revoked" : null;

    private string? ProblemOfChain(X509Certificate2 certificate, X509Certificate2Collection between, DateTimeOffset now)
    {
        using var chain = ChainOf(between, _authorities, now);
        if (!chain.Build(certificate))
        {
            var isOver = Array.Exists(chain.ChainStatus, status => status.Status == X509ChainStatusFlags.NotTimeValid);
            return Array.Exists(chain.ChainStatus, status => status.Status != X509ChainStatusFlags.NotTimeValid)
                ? OtherAuthority
                : isOver ? $"the certificate is valid from {certificate.NotBefore:u} to {certificate.NotAfter:u}, and it is {now.UtcDateTime:u}" : "the certificate is not valid";
        }

        return PeerName.Of(certificate) switch
        {
            null => "the certificate does not name a node or application",
            { Cluster: var cluster } when cluster != Name.Cluster => $"the certificate is for cluster '{cluster}', this is '{Name.Cluster}'",
            _ => null,
        };
    }
}

/// <summary>A certificate, key or authority file cannot be used.</summary>
internal sealed class CertificateException(string file, string problem, Exception? inner = null) : Exception($"Cannot use '{file}': {problem}", inner)
{
    public string File { get; } = file;
}
