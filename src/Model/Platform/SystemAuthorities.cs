using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// The certificate authorities of the operating system. On Linux .NET parses all of them for the first chain that it builds,
/// whatever the policy of that chain is. That takes about 0.2 s of CPU time, and a cluster trusts only its own.
/// </summary>
internal static class SystemAuthorities
{
    /// <summary>
    /// Keeps this process and its children from loading them, for good. Only for a process that runs no code of an application
    /// and makes TLS connections only within its cluster: never for a node, which can get an issuer at any time. Call it before any
    /// work is started on other threads: <c>setenv</c> is not thread-safe.
    /// </summary>
    /// <param name="own">The certificate of the process, if it has one.</param>
    public static void Skip(CertificateFiles? own)
    {
        if (!OperatingSystem.IsLinux() || HasAgent || (own is not null && !HasAllIssuers(own)))
        {
            return;
        }

        // Not Environment.SetEnvironmentVariable, which changes only a copy that OpenSSL does not see.
        _ = Libc.SetVariable(Libc.PathOf("SSL_CERT_FILE"), Libc.PathOf("/dev/null"), overwrite: 1);
        _ = Libc.SetVariable(Libc.PathOf("SSL_CERT_DIR"), Libc.PathOf("/dev/null"), overwrite: 1);
    }

    /// <summary>A monitoring agent that was loaded into the process has connections of its own.</summary>
    private static bool HasAgent =>
        Environment.GetEnvironmentVariable("DOTNET_STARTUP_HOOKS") is { Length: > 0 }
        || Environment.GetEnvironmentVariable("CORECLR_ENABLE_PROFILING") is "1"
        || Environment.GetEnvironmentVariable("DOTNET_ENABLE_PROFILING") is "1";

    /// <summary>
    /// An intermediate authority that is not in the files may be among those of the system, and the chain then depends on them.
    /// </summary>
    private static bool HasAllIssuers(CertificateFiles files)
    {
        try
        {
            var known = PeerCertificate.ReadAll(files.Certificate).Concat(PeerCertificate.ReadAll(files.Authorities)).ToList();
            return known.TrueForAll(certificate => known.Exists(issuer => issuer.Subject == certificate.Issuer));
        }
        catch (CertificateException)
        {
            // Reported when the certificate is loaded.
            return false;
        }
    }
}
