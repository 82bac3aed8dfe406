namespace Quicksilver.Core;

/// <summary>
/// Keeps the connections of a client's first probes, so that its first session needs no second TLS handshake. Later
/// probes are not kept, because most of them only look for a second node. Safe for concurrent use.
/// </summary>
internal sealed class ProbedPools : IDisposable
{
    private readonly Lock _gate = new();
    private List<(Probe Probe, HttpClient Pool)>? _kept = [];

    /// <summary>Owns the pool from now on.</summary>
    public void Keep(Probe? probe, HttpClient pool)
    {
        lock (_gate)
        {
            if (_kept is not null && probe is { Result: ProbeResult.Quicksilver })
            {
                _kept.Add((probe, pool));
                return;
            }
        }

        pool.Dispose();
    }

    /// <summary>Returns the pool of a probe, or null. It closes all others, and keeps none afterwards.</summary>
    public HttpClient? Take(Probe? probe)
    {
        List<(Probe Probe, HttpClient Pool)> kept;
        lock (_gate)
        {
            (kept, _kept) = (_kept ?? [], null);
        }

        var taken = kept.Find(one => ReferenceEquals(one.Probe, probe)).Pool;
        kept.FindAll(one => one.Pool != taken).ForEach(one => one.Pool.Dispose());
        return taken;
    }

    public void Dispose() => Take(probe: null);
}
