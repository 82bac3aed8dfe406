using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Core;

/// <summary>
/// Which servers a client of the HTTP port trusts (docs/proxies.md). Without authorities the system decides. With them only they count:
/// the certificate names a node, at any address, or is a server certificate for the host, as that of a proxy is.
/// </summary>
internal sealed record NodeTrust(X509Certificate2Collection Authorities, TimeProvider Time)
{
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";

    /// <summary>A server that the system trusts is accepted even if there are authorities.</summary>
    public bool AlsoTrustsSystem { get; init; }

    /// <summary>The certificate of a proxy may have its host as the common name, and any key usage.</summary>
    public bool ChecksOnlyHostName { get; init; }

    /// <summary>How the user of this client sets the authorities, for messages.</summary>
    public string Setting { get; init; } = "Authorities (--authorities)";

    /// <summary>Why the server is not trusted, or null.</summary>
    /// <param name="errors">The verdict of the system.</param>
    public string? ProblemOf(X509Certificate? shown, X509Chain? sent, SslPolicyErrors errors, string host)
    {
        if (errors == SslPolicyErrors.None && (Authorities.Count == 0 || AlsoTrustsSystem))
        {
            return null;
        }

        if (shown is not X509Certificate2 certificate)
        {
            return "no certificate was sent";
        }

        if (Authorities.Count == 0)
        {
            return errors == SslPolicyErrors.RemoteCertificateNameMismatch
                ? $"the certificate is not for {host}"
                : $"the system does not trust its certificate. Set {Setting} to the cluster's ca.pem";
        }

        var now = Time.GetUtcNow();
        using var chain = ChainOf(sent?.ChainPolicy.ExtraStore ?? [], Authorities, now);
        return !chain.Build(certificate) ? ChainProblems.Of(chain, now) : PeerUris.PartsOf(certificate) switch
        {
            [_, _, _] => null,
            [var cluster, var name] => $"the certificate is for the application {PeerUris.Scheme}{cluster}/{name}, not for a node",
            _ when IsOfProxy(certificate, errors, host) => null,
            _ => $"the certificate is neither that of a node nor a server certificate for {host}",
        };
    }

    private bool IsOfProxy(X509Certificate2 certificate, SslPolicyErrors errors, string host)
    {
        if (ChecksOnlyHostName)
        {
            return PeerUris.In(certificate) is [] && !errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch);
        }

        var usages = certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>().FirstOrDefault();
        return (usages is null || usages.EnhancedKeyUsages[ServerAuthentication] is not null)
            && certificate.MatchesHostname(host, allowWildcards: true, allowCommonName: false);
    }

    /// <summary>A chain that must end at one of the authorities, and downloads nothing.</summary>
    public static X509Chain ChainOf(X509Certificate2Collection between, X509Certificate2Collection authorities, DateTimeOffset now)
    {
        var chain = new X509Chain
        {
            ChainPolicy =
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck,
                DisableCertificateDownloads = true, VerificationTime = now.LocalDateTime, VerificationTimeIgnored = false,
            },
        };
        chain.ChainPolicy.CustomTrustStore.AddRange(authorities);
        chain.ChainPolicy.ExtraStore.AddRange(between);
        return chain;
    }
}
