using System.Collections.Immutable;
using Quicksilver.Core;

namespace Quicksilver.Simulation.Rollouts;

internal enum FleetOutcome
{
    Arrived,

    /// <summary>A good change was held, or took more than three times its bakes.</summary>
    Late,
    Stopped,

    /// <summary>A bad change passed, and no reader that reports had suffered from it beyond the tolerance.</summary>
    Unnoticeable,

    /// <summary>A bad change passed a ring in which it had done harm.</summary>
    Passed,
    Withdrawn,

    /// <summary>A change entered a ring after its writer had taken it back.</summary>
    PassedAfterRevert,
}

/// <summary>One change in one fleet. It is judged by what really happened to the readers, and not by the rules of the gate.</summary>
internal sealed class FleetSimulation
{
    private const int Old = 1, Changed = 2, Corrected = 3;

    private readonly Random _random;
    private readonly Fleet _fleet;
    private readonly FleetHub _hub;
    private readonly FleetApplication _reader;
    private readonly Fault _fault;

    /// <summary>For each ring that has got the change, when that first was. The stable copy counts as the last.</summary>
    private readonly List<long> _enteredAt = [];

    private bool _isReverted;
    private FleetOutcome? _violation;

    public FleetSimulation(int seed, TextWriter? story = null)
    {
        _random = new(seed);
        _fleet = new(_random, story);
        _hub = new(_fleet.Applications.Select(one => one.Key).Append("lists/toggle").ToImmutableDictionary(key => key, _ => Old));
        _reader = _fleet.Pick(_fleet.Applications);
        _fault = new(
            _fleet.Pick(Harm.None, Harm.None, Harm.None, Harm.Rejected, Harm.Crashes, Harm.CrashesStarts), _random.Next(2) == 0,
            _fleet.Pick(0, 0, _fleet.Bake), _fleet.Pick(100, 100, 40), _random.Next(5) == 0 ? _fleet.Pick(_fleet.Regions).Name : null);
        RolloutState? told = null;
        _hub.Committed = () =>
        {
            if (story is not null && !ReferenceEquals(told, _hub.State))
            {
                told = _hub.State;
                _fleet.Tell($"{told.Phase} {told.Ring} {told.Reason}{told.Waiting}");
            }

            CheckEntry();
        };
    }

    private bool HasArrived => _enteredAt.Count > _fleet.Plan.Rings.Count;

    public FleetOutcome Run()
    {
        _hub.Send(new(OrderKind.Set) { Plan = _fleet.Plan });
        Pass(30_000, () => false);
        _fleet.Disturb();
        Pass(20_000, () => false);
        _fleet.Tell($"{_reader.Key} is written: {_fault}");
        _hub.Write(_reader.Key, Changed);
        var willRevert = PlanWriters();
        if (_fault.Harm == Harm.None && !willRevert)
        {
            Pass(3 * _fleet.Span, () => HasArrived);
            return HasArrived ? FleetOutcome.Arrived : FleetOutcome.Late;
        }

        // It goes on for a while after a hold, which the writes of generators must not end for good.
        var quietTicks = 0;
        Pass(5 * _fleet.Span, () => HasArrived || (quietTicks = HasIt(1) ? 0 : quietTicks + 1) > 8 && _enteredAt.Count > 0);
        return _violation ?? (HasArrived ? _fault.Harm == Harm.None ? FleetOutcome.Arrived : FleetOutcome.Unnoticeable
            : _fault.Harm == Harm.None ? FleetOutcome.Withdrawn : FleetOutcome.Stopped);
    }

    /// <returns>True if the writer will take the change back.</returns>
    private bool PlanWriters()
    {
        var (span, hasGenerator) = (_fleet.Span, _random.Next(5) == 0);
        if (hasGenerator)
        {
            Generate(_random.Next(3), _fleet.Pick(Fleet.Tick, 30_000, 60_000), 10);
        }

        // Another writer's change, in the same rollout or the next.
        _fleet.After(_fleet.Pick(0, _random.Next(span), int.MaxValue), () => _hub.Write("other/key", Changed));
        _fleet.After(_random.Next(8 * span), () =>
        {
            _fleet.Tell("the leader changes");
            _hub.ChangeLeader();
        });
        _fleet.After(_random.Next(20 * span), () =>
        {
            _fleet.Tell("the disk is low");
            _hub.IsDiskLow = true;
            _fleet.After(_random.Next(60_000), () => _hub.IsDiskLow = false);
        });
        foreach (var region in _fleet.Regions.Where(_ => _fault.Harm == Harm.CrashesStarts))
        {
            _fleet.After(((region.Ring - 1) * _fleet.Bake) + _random.Next(_fleet.Bake), () => _fleet.Deploy(region, _reader));
        }

        if (_random.Next(8) > 0)
        {
            return false;
        }

        _fleet.After(_random.Next(20_000, span), () =>
        {
            _isReverted = _hub.State.Phase != RolloutPhase.Finishing && _hub.Write(_reader.Key, _fleet.Pick(Old, Corrected));
            _fleet.Tell($"it is taken back by its writer: {_isReverted}");
        });
        return true;
    }

    /// <summary>A program that replaces one value, toggles one, or replaces each entry of a list by the next.</summary>
    private void Generate(int kind, int period, int number)
    {
        _ = kind switch
        {
            0 => _hub.Write("lists/all", number),
            1 => _hub.Write("lists/toggle", number % 2 == 0 ? Changed : Old),
            _ => _hub.Write($"lists/{number}", Old) && _hub.Write($"lists/{number - 1}", 0),
        };
        _fleet.After(period, () => Generate(kind, period, number + 1));
    }

    private void Pass(long milliseconds, Func<bool> isOver)
    {
        Fault? FaultOf(FleetRegion region, FleetApplication application) => ReferenceEquals(application, _reader)
            && (_fault.Region ?? region.Name) == region.Name && region.Rows.GetValueOrDefault(_reader.Key) == Changed ? _fault : null;
        for (var end = _fleet.Now + milliseconds; _fleet.Now < end && _violation is null && !isOver();)
        {
            _fleet.Step(_hub, FaultOf);
        }
    }

    private bool HasIt(int ring) => _hub.RowsOf(RolloutNames.Ring(FleetHub.Name, ring)).GetValueOrDefault(_reader.Key) == Changed;

    private void CheckEntry()
    {
        if (!HasArrived && HasIt(_enteredAt.Count + 1))
        {
            var harmed = _fleet.Regions.Find(region => region.Ring <= _enteredAt.Count && HasSuffered(region));
            _violation ??= _isReverted ? FleetOutcome.PassedAfterRevert : harmed is null ? null : FleetOutcome.Passed;
            _enteredAt.Add(_fleet.Now);
            _fleet.Tell($"the change enters ring {_enteredAt.Count}; it has done harm in: {harmed?.Name}");
        }
    }

    /// <summary>Within the bake. One process that dies in silence is within any tolerance: it looks like a lost machine.</summary>
    private bool HasSuffered(FleetRegion region)
    {
        var end = _enteredAt[region.Ring - 1] + _fleet.Bake;
        var instances = region.Instances.FindAll(one => one.Application == _reader);
        var suffered = instances.Count(one => one.SufferedAt <= end);
        var isSilent = _fault is { Harm: Harm.Crashes, IsSilent: true } && _reader.Kind != ReaderKind.Probe;
        return instances.Exists(one => one.FailedToStartAt <= end)
            || (suffered * 100 > _fleet.Plan.ToleratePercent * instances.Count && suffered > (isSilent ? 1 : 0));
    }
}
