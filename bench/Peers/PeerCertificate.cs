using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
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

    /// <summary>Options of a client that trusts this certificate.</summary>
    public SslClientAuthenticationOptions Trust()
    {
        var trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        trust.CustomTrustStore.ImportFromPemFile(Path.Combine(_directory, CertificateAuthority.CertificateFile));
        return new() { TargetHost = "localhost", CertificateChainPolicy = trust };
    }
}
