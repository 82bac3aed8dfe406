using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Core;

/// <summary>Reads what the authority of a cluster has written into a certificate.</summary>
internal static class CertificateFields
{
    /// <summary>
    /// The hub renews only a certificate with this in its subject. One that was made by hand must end when its maker said.
    /// </summary>
    public const string RenewalMark = "OU=joined";

    /// <summary>
    /// The ID of another key follows, whose revocation covers this certificate. A machine names its credentials, because a restore can
    /// lose its row. The administrator of a hub machine names the key of that machine's node.
    /// </summary>
    public const string SourceMark = "OU=admitted-by-";

    public static bool RenewsItself(X509Certificate2 certificate) => certificate.Subject.Split(", ").Contains(RenewalMark);

    /// <inheritdoc cref="SourceMark"/>
    public static string? FindSource(X509Certificate2 certificate) =>
        Array.Find(certificate.Subject.Split(", "), part => part.StartsWith(SourceMark, StringComparison.Ordinal))?[SourceMark.Length..];

    public static DateTimeOffset IssuedAt(X509Certificate2 certificate) => CertificateStamp.Of(certificate).IssuedAt;

    public static string[] HostsOf(X509Certificate2 certificate) =>
    [
        .. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .SelectMany(names => names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(address => address.ToString()))),
    ];

    /// <summary>Those of the hosts that the certificate does not name, in any spelling.</summary>
    public static string[] FindMissingHosts(X509Certificate2 certificate, IEnumerable<string> hosts) =>
    [
        .. hosts.ExceptBy(
            HostsOf(certificate),
            host =>
                IPAddress.TryParse(host, out var address) ? $"{new IPAddress(address.GetAddressBytes())}" : new IdnMapping().GetAscii(host),
            StringComparer.OrdinalIgnoreCase),
    ];

    public static bool IsOf(X509Certificate2 certificate, AsymmetricAlgorithm key) =>
        certificate.PublicKey.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(key.ExportSubjectPublicKeyInfo());

    public static bool IsRoot(X509Certificate2 certificate) => certificate.Subject == certificate.Issuer;

    /// <summary>False for an authority that a renewal would give another name, or take from its own issuer.</summary>
    public static bool CanRenewItself(X509Certificate2 authority) =>
        authority.GetNameInfo(X509NameType.SimpleName, forIssuer: false) is var name
        && IsRoot(authority) && Names.IsValid(name) && authority.Subject == $"CN={name}";
}
