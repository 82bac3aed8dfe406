using System.Collections.Concurrent;

namespace Quicksilver.Client;

/// <summary>
/// References to the grains of one interface. Orleans reads the interface's attributes by reflection for each one that it makes, which costs more than encoding
/// the call. Safe for concurrent use.
/// </summary>
internal sealed class GrainReferences<TGrain>(IGrainFactory grains)
    where TGrain : IGrainWithIntegerKey
{
    /// <summary>With more, all are forgotten.</summary>
    private const int MaxKnown = 4_096;

    private readonly ConcurrentDictionary<long, TGrain> _known = new();

    public TGrain this[long key] => _known.TryGetValue(key, out var grain) ? grain : Add(key);

    private TGrain Add(long key)
    {
        if (_known.Count >= MaxKnown)
        {
            _known.Clear();
        }

        return _known[key] = grains.GetGrain<TGrain>(key);
    }
}
