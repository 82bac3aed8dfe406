using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>What writers put into the one key that is rolled out.</summary>
/// <param name="FailsAfter">Milliseconds after which it makes a reader fail; null for a good one.</param>
/// <param name="Crashes">True if the reader then dies, and false if it says that it is unhealthy.</param>
internal sealed record Value(int Number, long? FailsAfter = null, bool Crashes = false);

/// <summary>A region with one application, which reads a ring and reports as the packages do.</summary>
internal sealed class SimulatedRegion(string name, int ring, Value first)
{
    private const long Period = 10_000, Silence = 30_000;

    private (Value Value, long Since) _inUse = (first, 0);
    private (long At, long Revision) _healthy;
    private long _revision;
    private long? _unhealthyAt;
    private bool _isDead;

    public string Keyspace { get; } = RolloutNames.Ring(RolloutSimulation.Name, ring);

    public bool IsCutOff { get; set; }

    /// <summary>What has last reached the hub.</summary>
    public RegionEvidence Evidence { get; private set; } = new(name, 0, false, 0, default, []);

    public void Step(long now, Value atHub, long revision)
    {
        if (!IsCutOff)
        {
            (_inUse, _revision) = (atHub == _inUse.Value ? _inUse : (atHub, now), revision);
        }

        if (now - _inUse.Since >= _inUse.Value.FailsAfter)
        {
            _isDead |= _inUse.Value.Crashes;
            _unhealthyAt ??= _isDead ? null : now;
        }
        else if (_inUse.Value.FailsAfter is null || (!_isDead && _unhealthyAt is null))
        {
            // It is started again, or recovers, only with a good value.
            (_isDead, _unhealthyAt) = (false, null);
            _healthy = _inUse.Since == now || now - _healthy.At >= Period ? (now, _revision) : _healthy;
        }

        Evidence = IsCutOff ? Evidence : new(name, now, true, _revision, TimeSpan.FromDays(1), [Readers(now)]);
    }

    private RingReaders Readers(long now)
    {
        var quiet = TimeSpan.FromMilliseconds(now - _healthy.At);
        if (now - _unhealthyAt >= 2_000)
        {
            return Failed(TroubleKind.Crashed, TimeSpan.FromMilliseconds(now - _unhealthyAt!.Value));
        }

        return quiet.TotalMilliseconds >= Silence ? Failed(TroubleKind.Lost, quiet) : Healthy(Keyspace, _healthy.Revision, quiet);
    }

    public static RingReaders Healthy(string ring, long revision, TimeSpan quiet = default) =>
        new(ring, [new("shop", "", [], 1, 1, revision, quiet, null, [])]);

    private RingReaders Failed(TroubleKind kind, TimeSpan age) =>
        new(Keyspace, [new("shop", "", [], 0, 0, long.MaxValue, default, null, [new(kind, [1], 1, [age], "")])]);
}
