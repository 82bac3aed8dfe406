using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Core;

/// <summary>When a certificate stops being accepted. An authority can sign beyond its own end, so its own date does not tell.</summary>
internal static class CertificateEnd
{
    /// <summary>How long before its end an access is announced.</summary>
    public static readonly TimeSpan Notice = TimeSpan.FromDays(14);

    /// <summary>
    /// From when on the end of a caller's certificate is announced. A program renews a short-lived one before its last quarter. A person
    /// needs at least a day.
    /// </summary>
    public static DateTimeOffset AnnouncedFrom(X509Certificate2 certificate, DateTimeOffset end)
    {
        var life = CertificateTerm.Of(certificate).Life;
        var isByHand = CertificateStamp.Of(certificate).Origin is CertificateOrigin.ByHand or CertificateOrigin.Unspecified;
        var least = isByHand && life >= TimeSpan.FromDays(1) ? TimeSpan.TicksPerDay : 0;
        return end.AddTicks(-Math.Clamp(life.Ticks / 4, least, Notice.Ticks));
    }

    /// <summary>
    /// The lifetime by which the end of a chain is judged. If an authority ends it, that is the authority's: the renewals below it get
    /// ever shorter, and none of them would reach its last quarter.
    /// </summary>
    public static TimeSpan LifeOf(X509Certificate2 certificate, IEnumerable<X509Certificate2> authorities, DateTimeOffset end) =>
        authorities.Where(authority => EndOf(authority) == end).Append(certificate).Max(one => CertificateTerm.Of(one).Life);

    /// <summary>The earliest end in its chain.</summary>
    public static DateTimeOffset Of(
        X509Certificate2 certificate, X509Certificate2Collection between, X509Certificate2Collection authorities, DateTimeOffset now)
    {
        var own = EndOf(certificate);
        if (between.Concat(authorities).All(authority => EndOf(authority) >= own))
        {
            return own;
        }

        // An authority can be there twice, from before and after a renewal. When the first one ends, the chain has the other.
        for (DateTimeOffset? end = null; ;)
        {
            using var chain = NodeTrust.ChainOf(between, authorities, end?.AddSeconds(1) ?? now);
            var isValid = chain.Build(certificate);
            var earliest = chain.ChainElements.Select(element => EndOf(element.Certificate)).Append(own).Min();
            if (!isValid || earliest <= end)
            {
                return end ?? earliest;
            }

            end = earliest;
        }
    }

    private static DateTimeOffset EndOf(X509Certificate2 certificate) => new(certificate.NotAfter.ToUniversalTime());
}
