using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Simulation.Replication.Checkers;

namespace Quicksilver.Simulation.Replication;

/// <summary>
/// Drives the product's <see cref="UpstreamChooser"/> in one process, over the product's <see cref="RelayTopology"/>: the greetings, connections and
/// heartbeats of a GatewayLink on virtual time.
/// </summary>
internal sealed class SimulatedUpstream(World world, SimulatedNode node)
{
    private readonly UpstreamChooser _chooser = new(
        node.Id, new(Tuning.Sources, new Random(world.Random.Next())), gateway => !node.Upstreams.Contains(gateway));
    private TimeSpan _began;

    private sealed class Link(SimulatedUpstream upstream, World world, Connection connection) : IPullLink
    {
        public string Gateway => connection.Target.Id.Value;

        public void Heard(TimeSpan? age, LogPosition position, bool isPaused) =>
            upstream._chooser.OnHeard(Gateway, age, position, world.Now, isPaused);

        public void Leave(SourceFault fault, string why) => upstream.Leave(connection, fault, why);
    }

    /// <summary>The link that is up, or null.</summary>
    public Connection? Current { get; private set; }

    public int Others => _chooser.Others;

    public SourceStanding StandingOf(Connection connection) =>
        _chooser.StandingOf(connection.Target.Id.Value, node.Source.Server.IsPulledBy, world.Now);

    public IReadOnlyList<string> Candidates => RelayTopology.Of(
        node.Id, world.NeighboursOf(node), other => world.Find(other.Value).SeemsUp, node.Upstreams, world.Relays,
        node.Store.Progress.Cluster.IsNone, owners: []);

    public IPullLink LinkOf(Connection connection) => new Link(this, world, connection);

    /// <inheritdoc cref="UpstreamChooser.Pin"/>
    public string? Pinned { get; private set; }

    /// <summary>What an operator does; null ends the pin.</summary>
    public void Pin(string? gateway)
    {
        Pinned = gateway;
        _chooser.Pin = world.Plant == Plant.IgnoresAPin ? null : gateway;
        if (Current is { } connection && _chooser.Excludes(connection.Target.Id.Value))
        {
            world.Verdict.Count("links dropped for a pin");
            Lose(connection, isDropped: true);
        }
    }

    public void Connect()
    {
        _began = world.Now;
        Dial([.. _chooser.Order(Candidates, node.Source.Server.IsPulledBy, world.Now)], connection =>
        {
            if (connection is null)
            {
                ConnectLater();
            }
            else
            {
                Hold(connection);
            }
        });
    }

    private void ConnectLater() =>
        node.After(world.Now - _began < Tuning.RetryPeriod ? Tuning.RetryPeriod : TimeSpan.Zero, $"{node.Id} looks for a source", Connect);

    /// <summary>Returns what takes the result of a call. It is reported once while this process lives, as the default if the time is over.</summary>
    private Action<T?> Within<T>(TimeSpan timeout, string what, Action<T?> report)
    {
        var (isOver, life) = (false, node.Life);
        node.After(timeout, $"{node.Id} has waited for {what}", () => End(default));
        return End;

        void End(T? result)
        {
            if (!isOver && node.Life == life)
            {
                isOver = true;
                report(result);
            }
        }
    }

    /// <summary>Greets all at once, and connects to the first in their order that answers. Removes that one from the list, or all if none answers.</summary>
    private void Dial(List<string> gateways, Action<Connection?> report)
    {
        var answers = new bool?[gateways.Count];
        var isOver = false;
        foreach (var (number, gateway) in gateways.Index().ToList())
        {
            Greet(world.Find(gateway), isThere =>
            {
                answers[number] = isThere;
                Decide();
            });
        }

        Decide();

        void Decide()
        {
            var first = Array.FindIndex(answers, isThere => isThere != false);
            if (isOver || (first >= 0 && answers[first] is null))
            {
                return;
            }

            isOver = true;
            if (first < 0)
            {
                gateways.Clear();
                report(null);
                return;
            }

            var target = world.Find(gateways[first]);
            gateways.RemoveAt(first);
            Open(target, report);
        }
    }

    /// <summary>Says hello, and once more in case that is lost.</summary>
    private void Greet(SimulatedNode target, Action<bool> report)
    {
        var end = Within(Tuning.ProbeTimeout, "a hello", report);
        Ask();
        node.After(Tuning.ProbeAgainPeriod, $"{node.Id} asks again", Ask);

        void Ask() => world.Network.Send(node, target, $"{node.Id} greets {target.Id}", () =>
        {
            var isUp = target.IsUp;
            world.Network.Send(target, node, $"{target.Id} answers {node.Id}", () => end(isUp));
        });
    }

    private void Open(SimulatedNode target, Action<Connection?> report)
    {
        var end = Within<Connection>(Tuning.ConnectTimeout, "a connection", connection =>
        {
            if (connection is null)
            {
                _chooser.OnLeft(target.Id.Value, SourceFault.Failing, world.Now);
            }

            report(connection);
        });
        world.Network.Send(node, target, $"{node.Id} connects to {target.Id}", () =>
        {
            if (target.IsUp)
            {
                var connection = new Connection(world, node, target, target.Life, reset => Lose(reset));
                world.Network.Send(target, node, $"{node.Id} is connected to {target.Id}", () => end(connection));
            }
        });
    }

    private void Hold(Connection connection)
    {
        (Current, _began) = (connection, world.Now);
        _chooser.OnConnected(connection.Target.Id.Value, connection.Target.IsHub, world.Now);
        world.Checks.Linked(node, connection.Target);
        node.Replicator!.OnConnected(connection);
        if (_chooser.Excludes(connection.Target.Id.Value))
        {
            // It was being opened when the pin came.
            Lose(connection, isDropped: true);
            return;
        }

        Beat(connection, 0);
        Watch(connection);
    }

    private void Beat(Connection connection, int misses) => After(connection, Tuning.HeartbeatPeriod, "beats", () =>
    {
        connection.Expire();
        PauseChecker.Linked(node, connection.Target, world.Verdict);
        var end = Within<bool>(Tuning.HeartbeatTimeout, "a beat", isAnswered =>
        {
            if (isAnswered || misses + 1 < Tuning.MissesBeforeLost)
            {
                Beat(connection, isAnswered ? 0 : misses + 1);
                return;
            }

            world.Verdict.Count("links lost in silence", connection.IsLost ? 0 : 1);
            Lose(connection);
        });
        connection.Call<bool>("ping", Tuning.CallTimeout, (_, answer) => answer(true), end, _ => end(false));
    });

    /// <summary>Runs something later, if the link is still up.</summary>
    private void After(Connection connection, TimeSpan delay, string what, Action run) => node.After(delay, $"{node.Id} {what}", () =>
    {
        if (!connection.IsLost)
        {
            run();
        }
    });

    private void Watch(Connection current) => After(current, _chooser.Period, "watches", () =>
    {
        Ask(current, isUrgent: false, () => { });
        var probes = _chooser.TakeProbes(Candidates, node.Source.Server.IsPulledBy, world.Now);
        Search(current, world.Plant == Plant.NeverLooks ? [] : [.. probes]);
    });

    private void Ask(Connection current, bool isUrgent, Action done)
    {
        if (!_chooser.TryAsk(isUrgent, world.Now))
        {
            done();
            return;
        }

        Describe(current, seen =>
        {
            if (Current == current)
            {
                _chooser.OnAsked(seen, world.Now);
            }

            done();
        });
    }

    private static void Describe(Connection connection, Action<SourceDescription?> report) =>
        connection.Call<SourceDescription>("describe", Tuning.CallTimeout, (source, answer) => answer(source.Source.Describe()), report, _ => report(null));

    /// <summary>Looks at one after the other, until one is better than the current source.</summary>
    private void Search(Connection current, List<string> left)
    {
        if (left.Count == 0 || current.IsLost)
        {
            Watch(current);
            return;
        }

        Dial(left, other =>
        {
            if (other is null)
            {
                Search(current, left);
            }
            else
            {
                Look(current, other, new(other.Target.Id.Value, other.Target.IsHub, world.Now), () => Search(current, left));
            }
        });
    }

    private void Look(Connection current, Connection other, SourceLook look, Action next) => Describe(other, Within<SourceDescription>(Tuning.LookTimeout, "a look", seen =>
    {
        if (current.IsLost)
        {
            return;
        }

        if (seen is null)
        {
            _chooser.OnLeft(look.Gateway, SourceFault.Failing, world.Now);
        }

        switch (seen is null ? false : _chooser.IsBetter(look, seen, node.Store.Progress.Cluster, world.Now))
        {
            case true:
                world.Verdict.Count(look.WasBetter ? "early failovers" : "better sources");
                world.Verdict.Count("paused upstreams left", current.Target.IsPaused ? 1 : 0);
                world.Simulator.Note($"{node.Id} leaves {current.Target.Id} for {look.Gateway}, which is better");
                Close(current);
                Hold(other);
                break;
            case false:
                next();
                break;
            default:
                After(current, UpstreamChooser.Tick, "looks again", () =>
                {
                    var asked = Within<bool>(look.Patience, "its source", _ => Look(current, other, look, next));
                    Ask(current, isUrgent: true, () => asked(true));
                });
                break;
        }
    }));

    private void Leave(Connection connection, SourceFault fault, string why)
    {
        world.Verdict.Count($"left: {fault}");
        world.Simulator.Note($"{node.Id} leaves {connection.Target.Id}: {why}");
        _chooser.OnLeft(connection.Target.Id.Value, fault, world.Now);
        node.After(TimeSpan.Zero, $"{node.Id} drops its link", () => Lose(connection, isDropped: true));
    }

    /// <summary>The process of a node has ended. Who is linked to it hears of it, if the way is open.</summary>
    public void OnEnded(SimulatedNode other)
    {
        if (Current is { } connection && connection.Target == other)
        {
            world.Network.Send(other, node, $"{node.Id} loses {other.Id}", () => Lose(connection));
        }
    }

    private void Lose(Connection connection, bool isDropped = false)
    {
        if (connection != Current)
        {
            return;
        }

        _chooser.OnLost(world.Now);
        if (!isDropped && world.Now - _began < Tuning.MinLife)
        {
            _chooser.OnLeft(connection.Target.Id.Value, SourceFault.Failing, world.Now);
        }

        Close(connection);
        ConnectLater();
    }

    private void Close(Connection connection)
    {
        connection.Lose();
        Current = null;
        world.Checks.Unlinked(node, connection.Target);

        // Who hears of it first is a matter of threads.
        if (world.Simulator.Chance(0.5))
        {
            connection.FailCalls();
        }

        node.Replicator!.OnLost(connection);
        connection.FailCalls();
    }

    /// <summary>The process ends.</summary>
    public void Abandon()
    {
        if (Current is { } connection)
        {
            connection.Abandon();
            world.Checks.Unlinked(node, connection.Target);
            Current = null;
        }
    }
}
