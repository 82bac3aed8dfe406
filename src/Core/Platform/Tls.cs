using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Core;

/// <summary>The versions and cipher suites of TLS that each system can use.</summary>
internal static class Tls
{
    /// <summary>.NET on macOS, Windows 10 and Windows Server 2019 lack TLS 1.3. Two sides that have it always agree on it.</summary>
    public const SslProtocols OfClients = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>
    /// For a server that accepts <see cref="OfClients"/>: only suites with forward secrecy and authenticated encryption. Null, the system's own choice,
    /// on others than Linux: Windows cannot limit suites for one process.
    /// </summary>
    public static CipherSuitesPolicy? ModernSuites { get; } = OperatingSystem.IsLinux()
        ? new(
        [
            TlsCipherSuite.TLS_AES_256_GCM_SHA384, TlsCipherSuite.TLS_CHACHA20_POLY1305_SHA256, TlsCipherSuite.TLS_AES_128_GCM_SHA256,
            TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, TlsCipherSuite.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
            TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, TlsCipherSuite.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
            TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, TlsCipherSuite.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
        ])
        : null;

    /// <summary>Opens a port of a node to clients with TLS 1.2, if this system can keep them to <see cref="ModernSuites"/>.</summary>
    public static SslServerAuthenticationOptions OpenToClients(this SslServerAuthenticationOptions options)
    {
        if (ModernSuites is not null)
        {
            (options.EnabledSslProtocols, options.CipherSuitesPolicy) = (OfClients, ModernSuites);
        }

        return options;
    }

    /// <summary>Takes a certificate whose key is in memory only, and returns one that handshakes can use: Windows needs the key in a store.</summary>
    public static X509Certificate2 WithUsableKey(X509Certificate2 certificate)
    {
        if (!OperatingSystem.IsWindows())
        {
            return certificate;
        }

        using (certificate)
        {
            return X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), password: null);
        }
    }
}
