using Microsoft.Extensions.Logging;

namespace Quicksilver.Core;

/// <summary>Loads the certificate of an application.</summary>
internal static partial class ClientCertificate
{
    /// <summary>Null where no certificate is named. Throws <see cref="ArgumentException"/> where it cannot be used.</summary>
    /// <param name="certificate">The others are beside it where they are not named.</param>
    public static PeerTransport? Load(string? certificate, TimeProvider time, ILoggerFactory loggers, string? key = null, string? authorities = null)
    {
        if (certificate is null)
        {
            return null;
        }

        var logger = loggers.CreateLogger(typeof(ClientCertificate).FullName!);
        try
        {
            PeerTransport? transport = null;
            return transport = new(CertificateFiles.Of(certificate, key, authorities), time, problem => LogNotReplaced(logger, problem), end =>
            {
                if (transport is not null && time.GetUtcNow() >= CertificateEnd.AnnouncedFrom(transport.Current.Own, end))
                {
                    LogExpires(logger, certificate, $"{end:u}", transport.RenewalAdvice);
                }
            });
        }
        catch (CertificateException e)
        {
            throw new ArgumentException(e.Message, e);
        }
    }

    [LoggerMessage(2, LogLevel.Warning, "The certificate {Path} of this client is valid only until {End}. Renew it, or new connections fail from then on. {Advice}")]
    private static partial void LogExpires(ILogger logger, string path, string end, string advice);

    [LoggerMessage(1, LogLevel.Error, "The new certificate of this client cannot be used, the old one stays in use: {Why}. Correct the file before the old certificate expires")]
    private static partial void LogNotReplaced(ILogger logger, string why);
}
