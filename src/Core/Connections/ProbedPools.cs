using Quicksilver.Core.Protocol;

namespace Quicksilver.Core;

/// <summary>The connection of a probe: a pool for single requests, or frames.</summary>
internal sealed record ProbedConnection(HttpClient? Pool, FrameCarrier? Frames) : IDisposable
{
    public void Dispose()
    {
        Pool?.Dispose();
        Frames?.DisposeAsync().AsTask().ObserveException();
    }
}

/// <summary>
/// Keeps the connections of a client's first probes, so that its first session needs no second TLS handshake. Later
/// probes are not kept, because most of them only look for a second node. Safe for concurrent use.
/// </summary>
internal sealed class ProbedPools : IDisposable
{
    private readonly Lock _gate = new();
    private List<(Probe Probe, ProbedConnection Connection)>? _kept = [];

    /// <summary>False once the client has had a session.</summary>
    public bool IsKeeping => Volatile.Read(ref _kept) is not null;

    /// <summary>Owns the connection from now on.</summary>
    public void Keep(Probe? probe, ProbedConnection connection)
    {
        lock (_gate)
        {
            if (_kept is not null && probe is { Result: ProbeResult.Quicksilver })
            {
                _kept.Add((probe, connection));
                return;
            }
        }

        connection.Dispose();
    }

    /// <summary>Returns the connection of a probe, or null. It closes all others, and keeps none afterwards.</summary>
    public ProbedConnection? Take(Probe? probe)
    {
        List<(Probe Probe, ProbedConnection Connection)> kept;
        lock (_gate)
        {
            (kept, _kept) = (_kept ?? [], null);
        }

        var taken = kept.Find(one => ReferenceEquals(one.Probe, probe)).Connection;
        kept.FindAll(one => one.Connection != taken).ForEach(one => one.Connection.Dispose());
        return taken;
    }

    public void Dispose() => Take(probe: null);
}
