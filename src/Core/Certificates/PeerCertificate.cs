using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Files of a certificate, in PEM.</summary>
/// <param name="Certificate">The certificate, with those between it and the authority.</param>
/// <param name="Key">Its private key.</param>
/// <param name="Authorities">One certificate or more: two while the authority changes.</param>
internal sealed record CertificateFiles(string Certificate, string Key, string Authorities)
{
    /// <summary>Name of the file with the authority's certificate, which every node has.</summary>
    public const string AuthorityFile = "ca.pem";

    /// <summary>Name of the file with the authority's private key, which no node needs.</summary>
    public const string AuthorityKeyFile = "ca.key";

    /// <summary>Where only the certificate is named, the others are beside it, as <c>qs certificates</c> writes them.</summary>
    public static CertificateFiles Of(string certificate, string? key = null, string? authorities = null) => new(
        certificate, key ?? Path.ChangeExtension(certificate, ".key"),
        authorities ?? Path.Combine(Path.GetDirectoryName(certificate) ?? "", AuthorityFile));
}

/// <summary>
/// A certificate with its key, and the authorities that its owner believes: what one process proves who it is with, and judges others by.
/// </summary>
internal sealed class PeerCertificate
{
    /// <summary>TLS libraries reject shorter keys in the handshake, without a reason.</summary>
    private const int MinRsaBits = 2048;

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

    /// <inheritdoc cref="CertificateEnd.Of"/>
    public DateTimeOffset Expires { get; private init; }

    /// <inheritdoc cref="CertificateEnd.LifeOf"/>
    public TimeSpan Life => CertificateEnd.LifeOf(Own, Between.Concat(_authorities), Expires);

    /// <summary>True in the last quarter of its life, by when every program has renewed it. The alert has the same rule.</summary>
    /// <param name="notice">The longest time before the end for which it is true.</param>
    public bool EndsSoon(DateTimeOffset now, TimeSpan notice) => Expires - now < notice && Expires - now < Life / 4;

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
        var name = PeerName.Of(chain[0]) ?? throw new CertificateException(files.Certificate, chain.Any(other => PeerName.Of(other) is not null)
            ? "the certificate of the node or application must be the first one, before those of its authorities."
            : $"{ChainProblems.NoName}. Make it with qs certificates.");
        var own = ReadKey(files, chain[0]);
        var between = new X509Certificate2Collection(chain.Skip(1).ToArray());
        var loaded = new PeerCertificate(own, between, authorities, name, isRevoked)
        {
            Expires = CertificateEnd.Of(own, between, authorities, now),
        };
        return loaded.ProblemOfChain(own, between, now) switch
        {
            null => loaded,
            ChainProblems.OtherAuthority => throw new CertificateException(
                files.Certificate,
                $"{ChainProblems.OtherAuthority}: it was issued by '{chain[^1].Issuer}', whose key is not in {files.Authorities}. If that is an intermediate authority, append its certificate to this file."),
            var problem when loaded.Expires <= now => throw Advised($"{problem}."),
            var problem when now < new DateTimeOffset(own.NotBefore) => throw Advised($"{problem}. If they are right, it must be renewed."),
            var problem => throw new CertificateException(files.Certificate, $"{problem}. The authorities are those in {files.Authorities}."),
        };

        CertificateException Advised(string problem) =>
            new(files.Certificate, $"{problem} {CertificateAdvice.AfterExpiry(own, files.Certificate)}.") { HasAdvice = true };
    }

    private static void ThrowIfReadable(string key)
    {
        if (PrivateFiles.IsExposed(key))
        {
            throw new CertificateException(key, $"other users can read this private key. Run: chmod 600 {Shell.Word(key)}");
        }
    }

    /// <summary>The certificates in a file, one at least. Throws <see cref="CertificateException"/>.</summary>
    public static X509Certificate2Collection ReadAll(string file) => Read(file, Pem.RequireCertificates);

    /// <summary>Empty for a file that is missing or corrupted, which a renewal repairs.</summary>
    public static X509Certificate2Collection FindAll(string file)
    {
        try
        {
            return ReadAll(file);
        }
        catch (CertificateException)
        {
            return [];
        }
    }

    /// <summary>Throws <see cref="CertificateException"/>, also if other users can read the file.</summary>
    public static AsymmetricAlgorithm ReadPrivateKey(string file)
    {
        ThrowIfReadable(file);
        return Read(file, Pem.ReadKey);
    }

    private static T Read<T>(string file, Func<string, T> parse)
    {
        try
        {
            return parse(TextFile.Read(file, isStrict: false, open: ServiceUser.OpenRead));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            throw new CertificateException(file, e is FormatException ? e.Message : $"it cannot be read: {e.Message}", e);
        }
    }

    /// <summary>The certificate's key, if a renewal was interrupted before it could rename that file.</summary>
    public static AsymmetricAlgorithm? FindStagedKey(string keyFile, X509Certificate2 certificate)
    {
        try
        {
            var key = PrivateFiles.FindStaged(keyFile) is { } staged ? ReadPrivateKey(staged) : null;
            if (key is null || CertificateFields.IsOf(certificate, key))
            {
                return key;
            }

            key.Dispose();
            return null;
        }
        catch (Exception e) when (e is CertificateException or IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static X509Certificate2 ReadKey(CertificateFiles files, X509Certificate2 certificate)
    {
        using var key = FindStagedKey(files.Key, certificate) ?? Read(files.Key, Pem.ReadKey);
        if (key is RSA { KeySize: < MinRsaBits })
        {
            throw new CertificateException(files.Key, $"this RSA key has {key.KeySize} bits, and TLS needs at least {MinRsaBits}. Make a new key and certificate.");
        }

        try
        {
            return Tls.WithUsableKey(Pem.WithKey(certificate, key));
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new CertificateException(
                files.Key, e is ArgumentException ? $"it is not the private key of {files.Certificate}. Copy the two files together." : $"the system does not take this key: {e.Message}", e);
        }
    }

    /// <summary>What is wrong with a certificate that another process shows, or null: it is of one of our authorities, not over, not revoked, and names somebody of this cluster.</summary>
    /// <param name="between">What it was sent with.</param>
    public string? ProblemOf(X509Certificate2? certificate, X509Certificate2Collection between, DateTimeOffset now)
    {
        if (certificate is null)
        {
            return "no certificate was sent";
        }

        var problem = ProblemOfChain(certificate, between, now);
        return problem is not (null or ChainProblems.OtherAuthority) && new DateTimeOffset(certificate.NotAfter) <= now
            ? $"{problem}. {CertificateAdvice.AfterExpiry(certificate, path: null)}"
            : problem ?? RevocationOf(certificate);
    }

    /// <summary>Why a connection with this certificate must not stay open, or null. It may have expired: a missed renewal stops no running cluster.</summary>
    public string? ProblemOfOpen(X509Certificate2 certificate, X509Certificate2Collection between, DateTimeOffset now) =>
        IsIssuedBy(_authorities, certificate, between, now) ? RevocationOf(certificate) : ChainProblems.OtherAuthority;

    /// <summary>True also for a certificate that has expired.</summary>
    public static bool IsIssuedBy(
        X509Certificate2Collection authorities, X509Certificate2 certificate, X509Certificate2Collection between, DateTimeOffset now)
    {
        using var chain = NodeTrust.ChainOf(between, authorities, now);
        chain.ChainPolicy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
        return chain.Build(certificate);
    }

    public bool IsRevoked(string keyId) => _isRevoked?.Invoke(keyId) == true;

    public bool IsRevoked(X509Certificate2 certificate) => RevocationOf(certificate) is not null;

    /// <summary>True for a certificate that would be accepted if it were not revoked.</summary>
    public bool IsOnlyRevoked(X509Certificate2 certificate, X509Certificate2Collection between, DateTimeOffset now) =>
        IsRevoked(certificate) && ProblemOfChain(certificate, between, now) is null;

    private string? RevocationOf(X509Certificate2 certificate) =>
        KeyId.Of(certificate) is var key
            && (IsRevoked(key) || (CertificateFields.FindSource(certificate) is { } source && IsRevoked(source)))
            ? $"the certificate of {PeerName.Of(certificate)} with key {key} is revoked"
            : null;

    private string? ProblemOfChain(X509Certificate2 certificate, X509Certificate2Collection between, DateTimeOffset now)
    {
        using var chain = NodeTrust.ChainOf(between, _authorities, now);
        if (!chain.Build(certificate))
        {
            return ChainProblems.Of(chain, now);
        }

        return PeerName.Of(certificate) switch
        {
            null => ChainProblems.NoName,
            { Cluster: var cluster } when cluster != Name.Cluster => $"the certificate is for cluster '{cluster}', this is '{Name.Cluster}'",
            _ => null,
        };
    }
}

/// <summary>A certificate, key or authority file cannot be used.</summary>
internal sealed class CertificateException(string file, string problem, Exception? inner = null) : Exception($"Cannot use '{file}': {problem}", inner)
{
    public string File { get; } = file;

    /// <summary>The message without the file.</summary>
    public string Problem { get; } = problem;

    /// <summary>True if the message ends with the <see cref="CertificateAdvice"/>.</summary>
    public bool HasAdvice { get; init; }
}
