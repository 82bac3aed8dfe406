using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Peers;

/// <summary>A certificate for a server of another product on loopback, of the kind that nodes have.</summary>
internal sealed class PeerCertificate
{
    private const string Name = "server";

    private readonly string _directory;

    /// <param name="directory">The files are written below it.</param>
    public PeerCertificate(string directory, TimeProvider time)
    {
        _directory = Path.Combine(directory, "certificates");
        CertificateAuthority.Create(_directory, "peers", time).IssueApplication(Name, ["localhost", "127.0.0.1"], CertificateAuthority.DefaultLife).Dispose();
    }

    public string File => Path.Combine(_directory, $"{Name}.pem");

    public string KeyFile => Path.Combine(_directory, $"{Name}.key");

    public string AuthorityFile => Path.Combine(_directory, CertificateFiles.AuthorityFile);

    /// <summary>Issues a client certificate by the same authority.</summary>
    public (string File, string CommonName) IssueClient(string name, TimeProvider time)
    {
        using var issued = CertificateAuthority.Open(_directory, time).IssueApplication(name, CertificateAuthority.DefaultLife);
        return (Path.Combine(_directory, $"{name}.pem"), issued.GetNameInfo(X509NameType.SimpleName, forIssuer: false));
    }

    /// <summary>Options of a client that trusts this certificate.</summary>
    public SslClientAuthenticationOptions Trust(string? clientFile = null) => Trust(AuthorityFile, clientFile);

    /// <param name="clientFile">A certificate from <see cref="IssueClient"/>; null for none.</param>
    public static SslClientAuthenticationOptions Trust(string authorityFile, string? clientFile)
    {
        var trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        trust.CustomTrustStore.ImportFromPemFile(authorityFile);
        var options = new SslClientAuthenticationOptions { TargetHost = "localhost", CertificateChainPolicy = trust };
        if (clientFile is not null)
        {
            var client = X509Certificate2.CreateFromPemFile(clientFile, Path.ChangeExtension(clientFile, "key"));
            options.ClientCertificateContext = SslStreamCertificateContext.Create(client, trust.CustomTrustStore, offline: true);
        }

        return options;
    }
}
