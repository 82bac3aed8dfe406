using System.Collections.Immutable;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>Runs a <see cref="TrafficScenario"/> through the product's counters, tables, tally, gate and state machine.</summary>
internal sealed class TrafficSimulation : TimeProvider
{
    private const string Key = "checkout";
    private const int Old = 1;
    private const int Changed = 2;
    private const int Corrected = 3;
    private const int Replaced = 4;

    /// <summary>A ring that has waited this many milliseconds for a decision needs a person.</summary>
    private const long PatienceOfPerson = 600_000;

    private readonly TrafficScenario _scenario;
    private readonly Random _random;
    private readonly FleetHub _hub = new(ImmutableDictionary<string, int>.Empty.Add(Key, Old));
    private readonly List<(FleetRegion Region, TrafficInstance[] Instances)> _regions = [];
    private readonly Dictionary<int, long> _changedAt = [];
    private readonly long _writtenAt;
    private long _now = 1_000_000;
    private long _failures;
    private int _reachedRings;
    private long? _twentiethFailureAt;

    public TrafficSimulation(int seed, Func<Random, TrafficScenario> create)
    {
        _random = new(seed);
        _scenario = create(_random);
        _writtenAt = _now + (long)_scenario.History.TotalMilliseconds;
        for (var ring = 1; ring <= _scenario.Rings; ring++)
        {
            var instances = Enumerable.Range(0, _scenario.Instances).Select(number => new TrafficInstance(number, this, _random));
            _regions.Add((new($"r{ring}", ring, 1, this), [.. instances]));
        }
    }

    public override long TimestampFrequency => 1_000;

    public RolloutState State => _hub.State;

    public bool HasArrived => _hub.RowsOf(FleetHub.Name)[Key] == Changed;

    public bool HasStoppedInFirstRing => State.Reason is not null && _reachedRings == 1;

    /// <summary>The time from the twentieth failure of wholly broken routes to the end of the run; zero if there were fewer.</summary>
    public TimeSpan SinceTwentiethFailure => TimeSpan.FromMilliseconds(_now - (_twentiethFailureAt ?? _now));

    /// <summary>All that the rollout has waited for.</summary>
    public HashSet<string> Awaited { get; } = [];

    public override long GetTimestamp() => _now;

    /// <summary>Stages the keyspace, lets the history pass, and rolls the change out.</summary>
    public TrafficSimulation Run() => Prepare().Repeat();

    /// <summary>As <see cref="Run"/>, but only until the change is written.</summary>
    public TrafficSimulation Begin()
    {
        Prepare()._hub.Write(Key, Changed);
        return this;
    }

    /// <summary>As <see cref="Run"/>, but a writer replaces the change during its bake by another value with the same effect.</summary>
    public TrafficSimulation RunReplaced(TimeSpan after)
    {
        Prepare()._hub.Write(Key, Replaced);
        return Pass(after).Repeat();
    }

    /// <summary>Writes the change, and goes on until its rollout has ended or has long waited for a person.</summary>
    public TrafficSimulation Repeat() => Write(Changed);

    /// <summary>Rolls out a value with which the application works as before the change.</summary>
    public TrafficSimulation Correct() => Write(Corrected);

    /// <summary>Rolls out the value from before the change.</summary>
    public TrafficSimulation Revert() => Write(Old);

    /// <summary>Rolls out another key, which does nothing.</summary>
    public TrafficSimulation ChangeOtherKey() => Write(Changed, "banner");

    public TrafficSimulation Pass(TimeSpan time) => RunUntil(() => false, time);

    public TrafficSimulation Order(RolloutOrder order)
    {
        _hub.Send(order);
        Judge();
        return this;
    }

    /// <summary>Gives a value to all rings at once, as a kill switch or a hot fix does.</summary>
    public TrafficSimulation Push(string key, int value)
    {
        _hub.Write(key, value);
        return Order(new(OrderKind.Push) { Keys = [new(Encoding.UTF8.GetBytes(key), _hub.Store.Revision)] });
    }

    /// <summary>Writes a value, and goes on only until the hub has acted on it.</summary>
    public TrafficSimulation Start(string key, int value)
    {
        _hub.Write(key, value);
        return Pass(TimeSpan.FromSeconds(10));
    }

    public TrafficSimulation ChangeLeader()
    {
        _hub.ChangeLeader();
        return this;
    }

    public TrafficSimulation Prepare()
    {
        var plan = new RolloutPlan(_regions.ConvertAll(one => one.Region.Name), _scenario.Bake) { IsStrict = _scenario.IsStrict };
        Order(new(OrderKind.Set) { Plan = plan });
        while (_now < _writtenAt)
        {
            if (_now == _writtenAt + (_scenario.PushedAt * 1_000))
            {
                Push("switch", Changed);
            }

            Step(10_000);
        }

        return this;
    }

    public TrafficSimulation Write(int value, string key = Key)
    {
        _hub.Write(key, value);
        _reachedRings = 0;
        var decidedAt = long.MaxValue;
        bool HasEnded()
        {
            decidedAt = State.AwaitsDecision ? Math.Min(decidedAt, _now + PatienceOfPerson) : long.MaxValue;
            return _hub.RowsOf(FleetHub.Name).GetValueOrDefault(key) == value || State.Reason is not null || _now >= decidedAt;
        }

        // A hold ends a moment after the write.
        Pass(TimeSpan.FromSeconds(State.Reason is null ? 0 : 2.5));
        return RunUntil(HasEnded, _scenario.Rings * (_scenario.Bake + TimeSpan.FromHours(2)));
    }

    private TrafficSimulation RunUntil(Func<bool> hasEnded, TimeSpan limit)
    {
        var end = _now + limit.TotalMilliseconds;
        while (_now < end && !hasEnded())
        {
            Step(2_500);
            Judge();
        }

        return this;
    }

    private void Judge()
    {
        _regions.ForEach(one => one.Region.Report(_now));
        _hub.Run(_now, _regions.ConvertAll(one => one.Region.Evidence));
        Awaited.Add(State.Waiting ?? "");
    }

    private void Step(long milliseconds)
    {
        _now += milliseconds;
        foreach (var (region, instances) in _regions)
        {
            region.Replicate(_now, _hub);
            if (region.Rows.GetValueOrDefault(Key) is Changed or Replaced)
            {
                _changedAt.TryAdd(region.Ring, _now);
                _reachedRings = Math.Max(_reachedRings, region.Ring);
            }
            else
            {
                _changedAt.Remove(region.Ring);
            }

            for (var number = 0; number < instances.Length; number++)
            {
                Serve(region, ref instances[number], number, milliseconds / 1_000.0);
            }
        }
    }

    private void Serve(FleetRegion region, ref TrafficInstance instance, int number, double seconds)
    {
        var node = 0;
        if (_writtenAt + (_scenario.ReplacedAt(region.Ring, number) * 1_000) is { } due && due <= _now && instance.StartedAt < due)
        {
            region.Take(ref node, instance.Report(region.Revision, isOldPackage: true) with { IsShutdown = true });
            instance = new(number, this, _random);
        }

        double? sinceChange = _changedAt.TryGetValue(region.Ring, out var at) ? (_now - at) / 1_000.0 : null;
        var moment = new Moment(region.Ring, number, (_now - _writtenAt) / 1_000.0, sinceChange, (_now - instance.StartedAt) / 1_000.0)
        {
            Rows = region.Rows,
        };
        instance.EndDueRequests();
        foreach (var route in _scenario.Routes)
        {
            var service = route.Serve(moment);
            var failed = instance.Serve(route.Name, service, service.PerSecond * seconds / _scenario.Instances);
            _failures += moment.HasChange && service.Failing + service.Hanging >= 1 ? failed : 0;
            var throwing = service.Throwing * service.PerSecond * seconds / _scenario.Instances;
            instance.Throw(route.Name, _scenario.ThrowsOnFailure && failed > 0 ? double.PositiveInfinity : throwing);
        }

        foreach (var (kind, perSecond) in _scenario.Exceptions)
        {
            instance.Throw(kind, perSecond(moment) * seconds / _scenario.Instances);
        }

        _twentiethFailureAt ??= _failures >= 20 ? _now : null;
        if (_now >= instance.ReportsAt)
        {
            region.Take(ref node, instance.Report(region.Revision, _scenario.NamesNoOperations));
        }
    }
}
