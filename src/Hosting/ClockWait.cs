using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Lets a node wait until its certificate has begun. A machine without a working hardware clock boots in the past.</summary>
internal static partial class ClockWait
{
    private static readonly TimeSpan s_pause = TimeSpan.FromSeconds(1);

    /// <summary>For files that cannot be used now. Returns false at once if a later time would not make them usable.</summary>
    public static async Task<bool> TryWaitAsync(CertificateFiles files, TimeProvider time, ILogger logger, CancellationToken stop)
    {
        var (told, hasWaited) = (new OncePerMinute(time), false);
        while (FindBeginning(files, time.GetUtcNow()) is { } beginning)
        {
            if (told.IsNew(files.Certificate))
            {
                LogWaiting(logger, time.GetUtcNow().UtcDateTime, files.Certificate, beginning.UtcDateTime);
            }

            hasWaited = true;
            await Task.Delay(s_pause, time, stop);
        }

        return hasWaited;
    }

    private static DateTimeOffset? FindBeginning(CertificateFiles files, DateTimeOffset now)
    {
        try
        {
            var later = PeerCertificate.ReadAll(files.Certificate).Concat(PeerCertificate.ReadAll(files.Authorities))
                .Select(certificate => new DateTimeOffset(certificate.NotBefore) + s_pause).Where(at => at > now).Order();
            var first = later.Prepend(now).FirstOrDefault(at => IsUsable(files, at), now);
            return first > now ? first : null;
        }
        catch (CertificateException)
        {
            return null;
        }
    }

    private static bool IsUsable(CertificateFiles files, DateTimeOffset at)
    {
        try
        {
            PeerCertificate.Load(files, at).Own.Dispose();
            return true;
        }
        catch (CertificateException)
        {
            return false;
        }
    }

    [LoggerMessage(7, LogLevel.Warning, "Waiting for the clock: it shows {Now:u}, and the certificate {File} is valid only from {Beginning:u}. Check NTP. If the clock is right, see docs/troubleshooting.md#a-node-waits-at-its-start")]
    private static partial void LogWaiting(ILogger logger, DateTime now, string file, DateTime beginning);
}
