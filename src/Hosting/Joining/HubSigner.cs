using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>Signs certificates with the authority of a hub member. Its methods throw <see cref="QuicksilverException"/>.</summary>
internal sealed partial class HubSigner(NodeSettings settings, NodeContext node, TimeProvider time, ILogger<HubSigner> logger)
{
    public const int MaxHosts = 50;

    private readonly AccessGate _access = new(node);

    public PeerCertificate Own => settings.Transport!.Current;

    /// <summary>The file <c>ca.pem</c> of this node, without anything but its certificates.</summary>
    public string ReadAuthorities() => ReadAuthorities(settings.Certificate!.Authorities);

    public static string ReadAuthorities(string file) => SigningAuthority.PemOf(PeerCertificate.ReadAll(file));

    public static bool IsHost(string? host) =>
        host is { Length: <= 253 }
        && Uri.CheckHostName(host.StartsWith("*.", StringComparison.Ordinal) ? host[2..] : host) != UriHostNameType.Unknown;

    /// <summary>A new certificate would have all rights in another mode than <c>limited</c>.</summary>
    public void RequireMayAdmit()
    {
        RequireHub();
        if (_access.ForCertificates().Certificates != CertificateMode.Limited)
        {
            throw CertificateRights.Denied(
                "The hub signs nothing while every certificate has all rights. Run qs access certificates limited first");
        }

        With(authority => authority.Thumbprint);
    }

    public void RequireHub()
    {
        if (settings is not { Role: NodeRole.Hub, Transport: not null })
        {
            throw CertificateRights.Denied("Only a hub member with a certificate signs certificates");
        }
    }

    /// <summary>A node keeps the rights of all regions when its own principal expires, so its certificate must end by then.</summary>
    public TimeSpan LifeOf(string principal, TimeSpan wanted)
    {
        if (_access.ForCertificates().FindRule(principal) is not { } rule || rule.Expires == LogTime.None)
        {
            return wanted;
        }

        var left = TimeSpan.FromMilliseconds(rule.Expires.Value - _access.Now.Value);
        if (left <= TimeSpan.Zero)
        {
            throw CertificateRights.Denied($"'{principal}' has expired");
        }

        return left < wanted ? left : wanted;
    }

    /// <summary>Returns a certificate that its node renews by itself.</summary>
    public string SignRenewing(PeerName name, ECDsa key, IReadOnlyCollection<string> hosts, CertificateTerm? replaced = null)
    {
        var life = name.IsOfHub ? settings.CertificateLife : LifeOf(name.Principal, settings.CertificateLife);
        return With(authority => authority.Sign(
            name, key, hosts, time.GetUtcNow(), life, Own, CertificateFields.RenewalMark, replaced: replaced));
    }

    /// <summary>Returns a certificate with the same name, region, hosts and key.</summary>
    /// <param name="keepsStart">False for a repeated <c>init</c> or <c>join</c>, whose certificate is valid from now on.</param>
    public string Renew(X509Certificate2 certificate, bool keepsStart = false)
    {
        using var key = certificate.GetECDsaPublicKey()!;
        return SignRenewing(
            PeerName.Of(certificate)!, key, CertificateFields.HostsOf(certificate), keepsStart ? CertificateTerm.Of(certificate) : null);
    }

    /// <inheritdoc cref="SigningAuthority.HasSigned"/>
    public bool HasSigned(X509Certificate2 certificate) => With(authority => authority.HasSigned(certificate, time.GetUtcNow()));

    /// <summary>Reads the files again each time, so that a new authority needs no restart.</summary>
    public T With<T>(Func<SigningAuthority, T> use)
    {
        var file = settings.Authority ?? throw new QuicksilverException(
            QuicksilverErrorCode.Unavailable,
            $"{settings.NodeId} does not have the authority. Set its {KnownSettings.Authority.Name} to ca.pem, with ca.key beside it.");
        try
        {
            using var authority = SigningAuthority.Read(file);
            return use(authority);
        }
        catch (CertificateException e)
        {
            LogCannotSign(logger, e.Message);
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"{settings.NodeId} cannot sign. Its log says why.");
        }
    }

    [LoggerMessage(2, LogLevel.Error, "Could not sign a certificate: {Why} Correct the files of Security:Authority")]
    private static partial void LogCannotSign(ILogger logger, string why);
}
