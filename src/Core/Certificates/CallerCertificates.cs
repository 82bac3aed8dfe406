using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Core;

/// <summary>Remembers when the certificates of the applications that have lately connected end. It is thread-safe.</summary>
internal sealed class CallerCertificates(TimeProvider time)
{
    private const int MaxCallers = 10_000;

    /// <summary>A nightly job connects again within this time.</summary>
    private static readonly TimeSpan s_remembered = TimeSpan.FromHours(25);

    private readonly ConcurrentDictionary<string, Shown> _latest = new(StringComparer.Ordinal);

    private sealed record Shown(DateTimeOffset End, DateTimeOffset AnnouncedFrom, long SeenAt);

    /// <summary>The latest handshake of an application counts, so a renewed certificate ends the warning.</summary>
    public void OnAdmitted(string application, X509Certificate2 certificate, DateTimeOffset end)
    {
        if (_latest.ContainsKey(application) || _latest.Count < MaxCallers)
        {
            _latest[application] = new(end, CertificateEnd.AnnouncedFrom(certificate, end), time.GetTimestamp());
        }
    }

    /// <summary>The applications whose certificates end soon, or have just ended.</summary>
    /// <param name="isConnected">Says whether an application still has a connection.</param>
    public List<(string Application, DateTimeOffset End)> FindEnding(Func<string, bool> isConnected)
    {
        var now = time.GetUtcNow();
        var ending = new List<(string, DateTimeOffset)>();
        foreach (var pair in _latest.Where(pair => now >= pair.Value.AnnouncedFrom))
        {
            // The warning must not end just when the application loses its access.
            var hasJustEnded = now >= pair.Value.End && now - pair.Value.End < s_remembered;
            if (hasJustEnded || time.GetElapsedTime(pair.Value.SeenAt) < s_remembered || isConnected(pair.Key))
            {
                ending.Add((pair.Key, pair.Value.End));
            }
            else
            {
                _latest.TryRemove(pair);
            }
        }

        return ending;
    }
}
