using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

// Before any test: the runtime reads the system's authorities for the first chain that the process builds.
[assembly: AssemblyFixture(typeof(Quicksilver.Configuration.Tests.HttpPort.Machine))]

namespace Quicksilver.Configuration.Tests.HttpPort;

/// <summary>What this process takes for the settings of its machine: an authority that the system trusts, and forward proxies.</summary>
public sealed class Machine : IWebProxy, IDisposable
{
    private readonly TempDirectory _directory = new();

    public Machine()
    {
        var file = _directory.Sub("system.pem");
        File.WriteAllText(file, Authority.ExportCertificatePem());
        if (OperatingSystem.IsLinux())
        {
            Assert.Equal(0, Libc.SetVariable(Libc.PathOf("SSL_CERT_FILE"), Libc.PathOf(file), overwrite: 1));
        }

        HttpClient.DefaultProxy = this;
    }

    public X509Certificate2 Authority { get; } = NewAuthority("system");

    /// <summary>By the port of the server. All other servers are reached directly.</summary>
    public ConcurrentDictionary<int, Uri> Proxies { get; } = new();

    ICredentials? IWebProxy.Credentials { get; set; }

    Uri? IWebProxy.GetProxy(Uri destination) => Proxies.GetValueOrDefault(destination.Port);

    bool IWebProxy.IsBypassed(Uri host) => !Proxies.ContainsKey(host.Port);

    public static X509Certificate2 NewAuthority(string name)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        var now = TimeProvider.System.GetUtcNow();
        return request.CreateSelfSigned(now.AddDays(-7), now.AddDays(7));
    }

    public void Dispose()
    {
        Authority.Dispose();
        _directory.Dispose();
    }
}
