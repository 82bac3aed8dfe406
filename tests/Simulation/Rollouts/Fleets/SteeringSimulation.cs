using System.Collections.Immutable;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>Random orders in every phase, with slow copies, a low disk, new leaders and restores to any revision.</summary>
internal sealed class SteeringSimulation(int seed, TextWriter? story = null)
{
    private const string Switch = "switch", Mode = "mode";

    private static readonly OrderKind[] Kinds =
        [.. Enum.GetValues<OrderKind>().Except([OrderKind.DiscardListed]), OrderKind.Set, OrderKind.Resume, OrderKind.Resume];

    private readonly Random _random = new(seed);
    private readonly FleetHub _hub = new(ImmutableDictionary<string, int>.Empty.Add(Switch, 1).Add(Mode, 1));
    private readonly List<FleetHub.Stored> _revisions = [];
    private long _now = 1_000_000;
    private int _value = 1;

    public List<string> Wrong { get; } = [];

    /// <summary>Each order with the phase that it has met.</summary>
    public HashSet<string> Seen { get; } = [];

    public SteeringSimulation Run()
    {
        _hub.Committed = () =>
        {
            _revisions.Add(_hub.Store);
            story?.WriteLine($"{_hub.Store.Revision}: {_hub.State.Phase} {_hub.State.Ring} {_hub.Store.Order?.Kind} {_hub.State.Refusal}");
        };
        for (var step = 0; step < 40 && Wrong.Count == 0; step++)
        {
            _ = _random.Next(4) == 0 && _hub.Write(_random.Next(2) == 0 ? Mode : Switch, ++_value);
            (_hub.IsSlow, _hub.IsDiskLow) = (_random.Next(3) == 0, _random.Next(8) == 0);
            switch (_random.Next(20))
            {
                case < 9:
                    Order(_hub.State.Phase == RolloutPhase.Off ? OrderKind.Set : Kinds[_random.Next(Kinds.Length)]);
                    break;
                case 9:
                    _hub.ChangeLeader();
                    break;
                case 10 when _revisions.Count > 0:
                    Restore(_revisions[_random.Next(_revisions.Count)]);
                    break;
            }

            Tick();
        }

        return this;
    }

    private void Order(OrderKind kind)
    {
        var (before, wanted) = (_hub.State, _hub.RowsOf(FleetHub.Next).GetValueOrDefault(Switch));
        var (stable, what) = (_hub.RowsOf(FleetHub.Name)[Mode], $"{kind} in {before.Phase}");
        Seen.Add(what);
        _hub.Send(new(kind)
        {
            Plan = new([.. Enumerable.Repeat("-", _random.Next(1, 4))], TimeSpan.FromSeconds(10), IsTimed: true) { Quiet = default },
            Keys = [new(Key.From(Switch).Span.ToArray(), 1)], Step = before.Ring > 0 ? before.Steps[^1] : null,
            Overrides = kind == OrderKind.Next ? OverrideKind.Bake : null,
        });
        var (sent, first) = (_hub.Store.OrderRevision, _revisions.Count);
        Tick();
        var answer = _revisions.Skip(first).FirstOrDefault(one => one.State.Order == sent)?.State;
        Check(answer is not null, $"{what} was not answered at once");
        if (answer is null || kind is not (OrderKind.Push or OrderKind.Abort or OrderKind.Off))
        {
            return;
        }

        if (answer.Refusal is { } refusal)
        {
            Check(refusal.Contains("'qs ", StringComparison.Ordinal) || before.Phase == RolloutPhase.Removing, $"{what} has no way out");
        }
        else if (kind == OrderKind.Push)
        {
            Check(Served().All(rows => rows[Switch] == wanted), $"{what} has not reached all rings");
        }
        else if (_random.Next(2) == 0)
        {
            // The disk stays as it is.
            _hub.IsSlow = false;
            Tick();
            var isDone = kind == OrderKind.Off ? _hub.Store.Copies.Count == 1 || _hub.State.Refusal is not null
                : before.Phase == RolloutPhase.Preparing ? _hub.State.ServedRings == before.FormerRings
                : _hub.State.Phase == RolloutPhase.Held && Served().All(rows => rows[Mode] == stable);
            Check(isDone, $"{what} has had no effect");
        }
    }

    private void Restore(FleetHub.Stored backup)
    {
        var what = $"a restore in {backup.State.Phase}";
        Seen.Add(what);
        _hub.Restore(backup);
        (_hub.IsSlow, _hub.IsDiskLow) = (false, false);
        for (var i = 0; i < 6; i++)
        {
            Tick();
        }

        static bool AreEqual(ImmutableDictionary<string, int> one, ImmutableDictionary<string, int> other) => !one.Except(other).Any();
        Check(Served().All(rows => AreEqual(rows, backup.Copies[FleetHub.Name])), $"{what} has repeated a change");
        Check(
            backup.State.ServedRings == 0 || AreEqual(_hub.RowsOf(FleetHub.Next), backup.Copies[FleetHub.Next]),
            $"{what} has dropped writes");
    }

    private IEnumerable<ImmutableDictionary<string, int>> Served() => Enumerable.Range(1, _hub.State.ServedRings)
        .Select(ring => RolloutNames.Ring(FleetHub.Name, ring)).Append(FleetHub.Name).Select(copy => _hub.Store.Copies[copy]);

    private void Tick() => _hub.Run(_now += Fleet.Tick, []);

    private void Check(bool holds, string otherwise) => Wrong.AddRange(holds ? [] : [otherwise]);
}
