using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Core;

/// <summary>When a certificate is valid, and when it was signed by its signer's clock.</summary>
internal readonly record struct CertificateTerm(DateTimeOffset Start, DateTimeOffset IssuedAt, DateTimeOffset End)
{
    /// <summary>The clocks of two machines differ, and a certificate that is not valid yet is rejected.</summary>
    public static readonly TimeSpan ClockSlack = TimeSpan.FromHours(1);

    /// <summary>Apple's systems reject a server certificate that is valid for more than 825 days.</summary>
    private static readonly TimeSpan s_longestForBrowsers = TimeSpan.FromDays(824);

    /// <summary>A certificate of a year is renewed after a month, so eleven months without the hub expire nothing.</summary>
    private const int RenewalsPerLife = 12;

    public TimeSpan Life => End - IssuedAt;

    /// <summary>The age at which a node renews it by itself.</summary>
    public TimeSpan RenewalPeriod => Life / RenewalsPerLife;

    public static CertificateTerm Of(X509Certificate2 certificate) =>
        new(new(certificate.NotBefore), CertificateStamp.Of(certificate).IssuedAt, new(certificate.NotAfter));

    public static CertificateTerm From(DateTimeOffset now, TimeSpan life) => new(now - ClockSlack, now, now + life);

    public bool IsDueAt(DateTimeOffset now) => now - IssuedAt >= RenewalPeriod;

    /// <summary>The term of a renewal. A signer cannot know that its clock is wrong, so the new term also covers this one.</summary>
    /// <param name="isUnattended">True if no person sees the result. The clock may then be ahead by any time.</param>
    public CertificateTerm Renew(DateTimeOffset now, TimeSpan life, bool isUnattended)
    {
        var fresh = From(now, life);
        var kept = Later(Start, fresh.End - s_longestForBrowsers);
        var start = isUnattended ? Earlier(kept, IssuedAt - ClockSlack) : kept;

        // If time seems to have run backwards, this clock may be behind, and an end that is counted from it may have passed.
        return new(Earlier(fresh.Start, start), now, now < IssuedAt ? Later(fresh.End, End) : fresh.End);
    }

    private static DateTimeOffset Earlier(DateTimeOffset one, DateTimeOffset other) => one < other ? one : other;

    private static DateTimeOffset Later(DateTimeOffset one, DateTimeOffset other) => one > other ? one : other;
}
