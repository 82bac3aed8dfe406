using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;

namespace Quicksilver.Simulation.Rollouts;

internal enum RolloutPlant
{
    None,

    /// <summary>The conditions of steps are not checked.</summary>
    FormerLeaderAdvances,

    /// <summary>A region that is cut off counts as healthy and up to date.</summary>
    SilencePromotes,

    /// <summary>An abort leaves out the last ring that has the change.</summary>
    AbortMissesARing,
}

/// <summary>
/// One history of a staged keyspace, a second at a time. The state machine and its gate are the product's. Leaders stop between any two
/// actions, and may go on much later, beside their successors.
/// </summary>
internal sealed class RolloutSimulation(int seed, RolloutPlant plant, TextWriter? story = null) : IStagedCopies
{
    public const string Name = "routes";
    private const string Next = "routes.next";
    private const long Bake = 20_000;

    private static readonly Value First = new(0);
    private static readonly RolloutPlan Plan = new(["canary", "eu", "*"], TimeSpan.FromMilliseconds(Bake));

    private readonly Random _random = new(seed);
    private readonly SimulatedRegion[] _regions = [new("canary", 1, First), new("eu", 2, First), new("us", 3, First)];

    /// <summary>Each has the key that is rolled out, and a kill switch, whose value is the revision at which it was written.</summary>
    private readonly Dictionary<string, (Value Value, long Switch)> _keyspaces = new() { [Name] = (First, 0) };

    private readonly List<IEnumerator<bool>> _formerLeaders = [];
    private IEnumerator<bool>? _leader;
    private (RolloutState Row, long Revision) _state = (RolloutState.None, 0);
    private (RolloutOrder? Row, long Revision) _order = (new(OrderKind.Set) { Plan = Plan }, 1);
    private long _now = 1_000, _revision = 1, _sequence, _pushed;
    private int _restores;
    private bool _isHeld;

    public List<string> Wrong { get; } = [];

    /// <summary>What has happened at least once.</summary>
    public HashSet<string> Seen { get; } = [];

    public RolloutSimulation Run()
    {
        for (var second = 0; second < 600 && Wrong.Count == 0; second++)
        {
            Disturb();
            Tick();
        }

        // After the faults, a good value must get through.
        Array.ForEach(_regions, region => region.IsCutOff = false);
        var (last, isWritten) = (new Value(-1), false);
        for (var second = 0; second < 400 && Wrong.Count == 0 && _keyspaces[Name].Value != last; second++)
        {
            if (!isWritten && _order.Row is null && _state.Row is { Phase: RolloutPhase.Idle, Push: null } && second > 20)
            {
                isWritten = Write(row => (last, row.Switch));
            }

            var phase = _state.Row.Phase;
            Order(phase == RolloutPhase.Off ? OrderKind.Set : null);
            Order(second < 20 && phase != RolloutPhase.Idle ? OrderKind.Discard : phase == RolloutPhase.Held ? OrderKind.Resume : null);
            Tick();
        }

        Check(_keyspaces[Name].Value == last, "a good value did not reach all rings");
        return this;
    }

    public IReadOnlyList<Key> Compare(string one, string other, int maxCount) =>
        [.. new Key[] { "switch", "value" }.Where(key => HashOf(one, key) != HashOf(other, key)).Take(maxCount)];

    public ulong HashOf(string copy, Key key) =>
        ContentHash.Of(BitConverter.GetBytes(key == "switch" ? _keyspaces[copy].Switch : _keyspaces[copy].Value.Number), default);

    public long SizeOf(string copy) => 2;

    private void Tick()
    {
        _now += 1_000;
        _leader ??= Lead().GetEnumerator();
        for (var actions = _random.Next(1, 5); actions > 0; actions--)
        {
            _leader.MoveNext();
        }

        // One ends with the step that it had begun.
        _formerLeaders.RemoveAll(former => _random.Next(15) == 0 && former.MoveNext() && former.Current);
        foreach (var region in _regions)
        {
            region.Step(_now, _keyspaces.GetValueOrDefault(region.Keyspace, _keyspaces[Name]).Value, _revision);
        }
    }

    private void Disturb()
    {
        var isBusy = !_state.Row.IsSettled;
        switch (_random.Next(200))
        {
            case < 4:
                Write(row => (new((int)_revision), row.Switch));
                break;
            case < 6:
                Write(row => (new((int)_revision, _random.Next((int)Bake), _random.Next(2) == 0), row.Switch));
                break;
            case < 7:
                _regions[_random.Next(_regions.Length)].IsCutOff = true;
                break;
            case < 10:
                _regions.FirstOrDefault(region => region.IsCutOff)?.IsCutOff = false;
                break;
            case < 12:
                Order(OrderKind.Abort);
                break;
            case < 30 when _state.Row.Phase == RolloutPhase.Held:
                Order(_random.Next(2) == 0 ? OrderKind.Resume : OrderKind.Discard);
                break;
            case 30 or 31 when _order.Row is null && Write(row => (row.Value, _revision + 1)):
                _order = (new(OrderKind.Push) { Keys = [new([1], _revision)] }, ++_revision);
                break;
            case 32 when _random.Next(4) == 0:
                (_restores, _leader) = (_restores + 1, null);
                _formerLeaders.Clear();
                break;
            case var roll when roll >= (isBusy ? 130 : 198) && _leader is not null:
                _formerLeaders.AddRange(_leader.Current ? [] : [_leader]);
                _leader = null;
                break;
        }
    }

    private bool Write(Func<(Value Value, long Switch), (Value, long)> change)
    {
        if (_state.Row.Phase is RolloutPhase.Off or RolloutPhase.Preparing or RolloutPhase.Discarding or RolloutPhase.Removing)
        {
            return false;
        }

        Put(Next, change(_keyspaces[Next]));
        return true;
    }

    private void Order(OrderKind? kind) =>
        _order = kind is { } wanted && _order.Row is null ? (new(wanted) { Plan = Plan }, ++_revision) : _order;

    /// <summary>As the product's driver. It yields between its reads and its writes, and true between two steps.</summary>
    private IEnumerable<bool> Lead()
    {
        for (var machine = new RolloutStateMachine(Name); ;)
        {
            yield return true;
            var (facts, read) = (Facts(), _state.Revision);
            if (machine.Decide(facts) is not { } state)
            {
                continue;
            }

            yield return false;
            if (!Holds(read) || (_order.Revision != facts.OrderRevision && plant != RolloutPlant.FormerLeaderAdvances))
            {
                continue;
            }

            if (facts.OrderRevision != 0 && state.Order == facts.OrderRevision)
            {
                _isHeld &= facts.Order!.Kind is not (OrderKind.Resume or OrderKind.Discard);
                _order = default;
            }

            var (fence, result) = (Commit(state), WorkResult.Done);
            foreach (var work in RolloutPhases.WorkOf(Name, state).TakeWhile(_ => result.Problem is null && Holds(fence)))
            {
                (result, var write) = Prepare(work, state);
                yield return false;
                if (Holds(fence) && write is var (keyspace, row))
                {
                    Put(keyspace, row);
                }

                yield return false;
            }

            if (!state.IsSettled && Holds(fence))
            {
                _pushed = state.Push is { } push && result.Problem is null ? push.Keys[0].Revision : _pushed;
                Commit(RolloutPhases.After(Facts() with { State = state }, result));
            }
        }
    }

    private bool Holds(long fence)
    {
        Seen.Add(_state.Revision == fence ? "a write" : "a fenced write");
        return _state.Revision == fence || plant == RolloutPlant.FormerLeaderAdvances;
    }

    private (WorkResult Result, (string Keyspace, (Value, long) Row)? Write) Prepare(RolloutWork work, RolloutState state)
    {
        switch (work)
        {
            case RolloutWork.Copy copy when plant == RolloutPlant.AbortMissesARing && state.Phase == RolloutPhase.Aborting
                && state.Ring > 1 && copy.To == RolloutNames.Ring(Name, state.Ring):
                return (WorkResult.Done, null);
            case RolloutWork.Copy copy:
                var source = _keyspaces[copy.From];
                return (WorkResult.Done, (copy.To, copy.Keys is null ? source : (_keyspaces[copy.To].Value, source.Switch)));
            case RolloutWork.Start start:
                var isUnchanged = _keyspaces[start.From] == _keyspaces[start.Stable];
                return (new() { Source = (_revision, _sequence), IsUnchanged = isUnchanged }, (start.To, _keyspaces[start.From]));
            case RolloutWork.Push push when push.Keys.Keys[0].Revision is var wanted:
                return _keyspaces[push.From].Switch == wanted ? (WorkResult.Done, (push.To, (_keyspaces[push.To].Value, wanted)))
                    : (_keyspaces[push.To].Switch == wanted ? WorkResult.Done : new("changed again"), null);
            default:
                return (WorkResult.Done, null);
        }
    }

    private RolloutFacts Facts()
    {
        RegionEvidence Of(SimulatedRegion region) => plant == RolloutPlant.SilencePromotes && region.IsCutOff
            ? region.Evidence with { AsOf = _now, Revision = _revision, Rings = [SimulatedRegion.Healthy(region.Keyspace, _revision)] }
            : region.Evidence;
        return new(_state.Row, _now, $"{_restores}", _revision, this)
        {
            Order = _order.Row, OrderRevision = _order.Revision, NextSequence = _sequence, Exists = name => name == Name,
            Evidence = [.. _regions.Select(Of)],
        };
    }

    private void Put(string keyspace, (Value Value, long Switch) row)
    {
        story?.WriteLine($"{_now / 1000} s: {keyspace} = {row}");
        (_keyspaces[keyspace], _revision, _sequence) = (row, _revision + 1, _sequence + (keyspace == Next ? 1 : 0));
        Check(row.Value.FailsAfter is null || keyspace is Next or "routes.ring1", $"a bad value has reached {keyspace}");
        Check(keyspace == Next || row.Switch >= _pushed, $"{keyspace} has lost a pushed key");
    }

    private long Commit(RolloutState state)
    {
        story?.WriteLine($"{_now / 1000} s: {state.Phase} {state.Ring} {state.Reason}{state.Waiting}");
        Seen.Add($"{state.Phase} {state.Ring}");
        Seen.Add(state.Reason?.Contains("restored", StringComparison.Ordinal) == true ? "a restore" : state.Push is null ? "a state" : "a push");
        _state = (state, ++_revision);
        Check(!_isHeld || state.Reason is not null, "a held keyspace has gone on without an order");
        _isHeld = state is { Phase: RolloutPhase.Held, IsHeldByGate: false };
        if (state is { Phase: RolloutPhase.Idle or RolloutPhase.Held, Push: null })
        {
            Check(_regions.All(region => _keyspaces[region.Keyspace] == _keyspaces[Name]), $"a ring differs from the stable copy in {state.Phase}");
        }

        return _revision;
    }

    private void Check(bool holds, string otherwise) => Wrong.AddRange(holds ? [] : [otherwise]);
}
