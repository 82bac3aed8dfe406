using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Shows in a node's status that its certificate cannot be reloaded. The transport has a timer of its own for that work, because clients
/// use it too.
/// </summary>
internal static class CertificateWatch
{
    /// <summary>Long enough for an operator to copy a certificate and then its key.</summary>
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(10);

    /// <summary>Null while the end is far. A certificate with a short life is not reported before its renewal is overdue.</summary>
    public static DateTimeOffset? NearEndOf(PeerCertificate? certificate, DateTimeOffset now) =>
        certificate?.EndsSoon(now, CertificateEnd.Notice) == true ? certificate.Expires : null;

    /// <summary>Null while the end is far.</summary>
    public static string? FindAdvice(PeerTransport? transport, DateTimeOffset now) =>
        NearEndOf(transport?.Current, now) is null ? null : transport!.RenewalAdvice;

    /// <summary>The loop stops with the store.</summary>
    public static void Start(NodeStore store, PeerTransport transport) =>
        new BackgroundLoop(LoopKind.Certificate, s_period, transport.Time).Start(store.Loops, () =>
        {
            if (transport.Problem is { } problem)
            {
                throw new IOException(problem);
            }
        });
}
