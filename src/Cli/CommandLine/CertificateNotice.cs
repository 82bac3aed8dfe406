using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quicksilver.Core;

namespace Quicksilver.Cli.CommandLine;

/// <summary>Warns the holder of a certificate that ends soon.</summary>
internal static class CertificateNotice
{
    /// <summary>A pipe has no length, and must be left for the connection to read.</summary>
    private const int MaxBytes = 1 << 20;

    public static void Write(Invocation run)
    {
        try
        {
            if (run.Certificate is not { Length: > 0 } path || new FileInfo(path).Length is 0 or > MaxBytes)
            {
                return;
            }

            using var certificate = X509Certificate2.CreateFromPem(ServiceUser.ReadAllText(path));
            var now = run.Time.GetUtcNow();
            var end = new DateTimeOffset(certificate.NotAfter);
            if (now < end && now >= CertificateEnd.AnnouncedFrom(certificate, end))
            {
                run.Warn($"the certificate {path} is valid only until {end:u}. {CertificateAdvice.BeforeExpiry(certificate, path)}.");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            // A command that connects says what is wrong with the file.
        }
    }
}
