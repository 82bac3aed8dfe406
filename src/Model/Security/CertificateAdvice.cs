using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Model;

/// <summary>Tells from a certificate how it is renewed. Each answer is one or more sentences, without the last full stop.</summary>
internal static class CertificateAdvice
{
    /// <param name="path">The certificate's file; null if it is on another machine.</param>
    public static string AfterExpiry(X509Certificate2 certificate, string? path) => CertificateSigning.RenewsItself(certificate)
        ? "Run 'quicksilver join' with a new token"
        : $"Renew {path ?? "it"} with 'qs certificates renew'";

    /// <inheritdoc cref="AfterExpiry"/>
    public static string AfterRevocation(X509Certificate2 certificate, string? path) =>
        CertificateSigning.RenewsItself(certificate) && PeerName.Of(certificate) is { Region: { } region } name
            ? AfterRevocationOfMachine(name.Name.Value, region.Value, hasToken: true)
            : $"Renew {path ?? "it"} with 'qs certificates renew --new-key'";

    /// <summary>For a caller that has only the row of a machine.</summary>
    /// <param name="hasToken">False if the machine has joined with credentials.</param>
    public static string AfterRevocationOfMachine(string name, string region, bool hasToken) => hasToken
        ? $"Run 'qs invite --region {region} --replace {name}' on a hub machine, and the command that it prints on the machine of {name}"
        : $"Run 'qs access key region.{region}', and 'qs certificates join {name}' with the new credentials";
}
