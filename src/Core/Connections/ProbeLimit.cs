using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Core;

/// <summary>
/// The time limit of one probe over TLS. A silent address is given up soon, but a busy node gets more time. Otherwise
/// the clients of a fleet would all give up their handshakes just before the end, again and again.
/// </summary>
/// <param name="patience">Multiplies the usual time. It grows with each attempt that was too slow.</param>
internal sealed class ProbeLimit(TimeSpan usual, int patience, TimeProvider time, CancellationToken stop) : IDisposable
{
    public const int MaxPatience = 4;

    // Not disposed: the timer may still fire. It holds nothing that has to be given back.
    private readonly CancellationTokenSource _over = new();
    private CancellationTokenRegistration _onStop;
    private ITimer? _timer;
    private volatile bool _isNodeThere;

    /// <summary>The time of a busy node, which the caller must enforce.</summary>
    public TimeSpan Longest => usual * MaxPatience;

    public Func<TimeSpan, bool> WasStarvedWithin { get; init; } = ThreadPoolWatch.WasStarvedWithin;

    public bool IsOver => _over.IsCancellationRequested;

    /// <summary>Returns a token that is cancelled if the address stays silent.</summary>
    public CancellationToken Start()
    {
        _onStop = stop.Register(_over.Cancel);
        _timer = time.CreateTimer(_ => EndIfSilent(), null, usual * patience, Timeout.InfiniteTimeSpan);
        return _over.Token;
    }

    /// <summary>Gets a trusted certificate, and has no objection. That of a proxy says nothing about the node behind it.</summary>
    public string? OnCertificate(X509Certificate2 certificate)
    {
        _isNodeThere = PeerUris.PartsOf(certificate) is [_, _, _];
        return null;
    }

    public void Dispose()
    {
        _timer?.Dispose();
        _onStop.Unregister();
    }

    private void EndIfSilent()
    {
        if (!_isNodeThere && !WasStarvedWithin(usual))
        {
            _ = _over.CancelAsync();
        }
    }
}
