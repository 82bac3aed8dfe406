using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Renews the certificate of a node that has joined with a token. It only replaces the files, which the transport then loads. The key
/// stays, so one revocation covers all renewals.
/// </summary>
internal sealed partial class CertificateRenewal(
    NodeSettings settings, HubFile hub, HubSigner signer, TimeProvider time, ILogger<CertificateRenewal> logger)
{
    /// <summary>If this node's clock is ahead of the hub's, each new certificate seems due at once.</summary>
    private static readonly TimeSpan s_longestPause = TimeSpan.FromHours(1);

    /// <summary>While the authority is being replaced, the member that signs can have other files than the leader has announced.</summary>
    private static readonly TimeSpan s_pauseForAuthority = TimeSpan.FromSeconds(15);

    private long? _renewedAt;

    public Task StepAsync(CancellationToken cancellation) => RenewAsync(IsDue, cancellation);

    public Task RenewNowAsync(CancellationToken cancellation) => RenewAsync(static _ => true, cancellation);

    private async Task RenewAsync(Func<X509Certificate2, bool> isDue, CancellationToken cancellation)
    {
        var (transport, files) = (settings.Transport!, settings.Certificate!);
        var own = transport.Current.Own;
        if (!CertificateFields.RenewsItself(own) || !isDue(own))
        {
            return;
        }

        if (transport.IsRevoked(KeyId.Of(own)))
        {
            throw CertificateRights.Denied(
                $"The certificate of this node is revoked. {CertificateAdvice.AfterRevocation(own, files.Certificate)}");
        }

        var renewed = settings.Authority is null ? await AskHubAsync(transport, cancellation) : SignOwn(transport.Current);

        // A command may have written a certificate with other hosts or another key in the meantime.
        transport.Look();
        if (transport.Current.Own.Thumbprint != own.Thumbprint
            || (PeerCertificate.FindAll(files.Certificate) is [var written, ..] && KeyId.Of(written) != KeyId.Of(own)))
        {
            return;
        }

        renewed.Install(files);
        transport.Look();
        if (transport.Problem is { } problem)
        {
            throw new IOException(problem);
        }

        _renewedAt = time.GetTimestamp();
        LogRenewed(logger, transport.Current.Expires.UtcDateTime);
    }

    private async Task<RenewedFiles> AskHubAsync(PeerTransport transport, CancellationToken cancellation)
    {
        var answer = await HubHttp.RenewAsync(transport, hub.Current, cancellation);
        return new(answer.Certificate, answer.Authorities);
    }

    private RenewedFiles SignOwn(PeerCertificate current)
    {
        var certificate = signer.Renew(current.Own, keepsStart: true);
        new RenewedFiles(certificate, signer.ReadAuthorities()).CheckReplaces(current, time.GetUtcNow());
        return new(certificate);
    }

    private bool IsDue(X509Certificate2 own)
    {
        var (term, now) = (CertificateTerm.Of(own), time.GetUtcNow());
        var paused = _renewedAt is { } last ? time.GetElapsedTime(last) : TimeSpan.MaxValue;
        if (term.IsDueAt(now) && (paused >= term.RenewalPeriod || paused >= s_longestPause || now >= term.End))
        {
            return true;
        }

        if (paused < s_pauseForAuthority || (now - term.IssuedAt).Duration() < s_pauseForAuthority)
        {
            return false;
        }

        var issuer = SigningAuthority.KeyIdentifierIn(own);
        if (settings.Authority is not null)
        {
            return issuer != signer.With(authority => authority.KeyIdentifier);
        }

        return (issuer, KeyId.Of(signer.ReadAuthorities())) != (hub.Current.Issuer, hub.Current.Authorities);
    }

    [LoggerMessage(1, LogLevel.Information, "Renewed the certificate of this node. It is valid until {End:u}")]
    private static partial void LogRenewed(ILogger logger, DateTime end);
}
