using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Simulation.Replication.Checkers;

namespace Quicksilver.Simulation.Replication;

/// <summary>
/// Drives the product's <see cref="Quicksilver.Replication.Puller"/> in one process: the calls and waits of <see cref="Replicator"/> on virtual time.
/// One event at a time; while the disk is busy with a page or a snapshot, those that come wait.
/// </summary>
internal sealed class SimulatedReplicator : IPullDriver
{
    private readonly World _world;
    private readonly SimulatedNode _node;
    private readonly SimulatedUpstream _upstream;
    private readonly SimulatedCopy _copy;
    private readonly Queue<(PullEvent Event, IPullLink? Link)> _events = new();
    private readonly PauseChecker _pauses;
    private Connection? _measuring;
    private bool _isBusy;

    public SimulatedReplicator(World world, SimulatedNode node, SimulatedDisk disk, SimulatedUpstream upstream, ReplicaLogClock clock)
    {
        _world = world;
        _node = node;
        _upstream = upstream;
        _copy = new(world, node, this);
        _pauses = new(node, world.Verdict);
        var machine = new PullStateMachine(Tuning.Pull, new Random(world.Random.Next()), node.Id, world.Plant == Plant.ForgetsToAdd ? null : node.Wanted);
        Puller = new(new(node.Id, node.Region, node.Id.Value), machine, disk, disk, this, clock, node.Time, NullLogger.Instance);
        Puller.Start(node.Wanted);
        if (world.Plant == Plant.AlsoPullsFromTheHub)
        {
            new SidePull(world, node).Start();
        }
    }

    public Puller Puller { get; }

    public Connection? Connection => _upstream.Current;

    public string? Gateway => Connection?.Target.Id.Value;

    public bool IsPaused { get; private set; }

    /// <summary>For people.</summary>
    public string Status => $"{Puller.Status.State} {Puller.Status.StopReason} {Puller.Status.Problem} {Puller.Status.Trouble}";

    /// <summary>A link is up. It is reported when its round-trip time is known.</summary>
    public void OnConnected(Connection connection)
    {
        _measuring = connection;
        var roundTrip = _world.Network.Way(_node, connection.Target) * 2 * (1 + (0.3 * _world.Random.NextDouble()));
        _node.After(roundTrip * 4, $"{_node.Id} has measured its way", () => Follow(connection, _world.Simulator.Chance(0.03) ? TimeSpan.Zero : roundTrip));
    }

    private void Follow(Connection connection, TimeSpan roundTrip)
    {
        if (_measuring == connection)
        {
            _measuring = null;
            var standing = _upstream.StandingOf(connection);
            var up = new PullEvent.LinkUp(connection.Target.Id, _upstream.Others, roundTrip) { Standing = standing };
            Happen(up, _upstream.LinkOf(connection));
        }
    }

    public void OnLost(Connection connection)
    {
        // The measurement ends with the link, and what follows comes in its order.
        Follow(connection, TimeSpan.Zero);
        Happen(new PullEvent.LinkLost());
    }

    /// <summary>What an operator does.</summary>
    public void SetPaused(bool isPaused)
    {
        IsPaused = isPaused;
        Happen(isPaused ? new PullEvent.Paused(PauseCauses.Operator) : new PullEvent.Resumed(PauseCauses.Operator));
    }

    public void Happen(PullEvent happened, IPullLink? link = null)
    {
        _events.Enqueue((happened, link));
        Drain();
    }

    private void Drain()
    {
        while (!_isBusy && _events.TryDequeue(out var next))
        {
            Step(next.Event, next.Link);
        }
    }

    private void Step(PullEvent happened, IPullLink? link)
    {
        _isBusy = true;
        var before = _node.Store.Progress;
        if (_world.Plant == Plant.NewLinkEndsAPause && happened is PullEvent.LinkUp)
        {
            Puller.Step(new PullEvent.Resumed(PauseCauses.Operator));
        }

        var outcome = Puller.Step(happened, link);
        _pauses.Stepped(happened, before);
        if (outcome is null)
        {
            _isBusy = false;
            return;
        }

        _world.Verdict.Count("pages refused", outcome is PullEvent.Refused ? 1 : 0);
        _node.After(_node.DiskTime(outcome is PullEvent.Installed ? 20 : 1), $"{_node.Id} is at {_node.Store.Last}: {outcome.GetType().Name}", () =>
        {
            Step(outcome, null);
            Drain();
        });
    }

    public void Begin(PullAction action)
    {
        switch (action)
        {
            case PullAction.Open open:
                var request = Puller.RequestOf(open);
                Call<OpenPullAnswer>(
                    open.Attempt, "open", (source, answer) => answer(source.Source.Open(request)), (_, answer) => Happen(Puller.OnOpened(open, answer)));
                break;
            case PullAction.Next next:
                Call<LogPage>(
                    next.Attempt, "next", (source, answer) => source.Source.Next(next.Request, answer), (connection, page) => OnPage(connection, next, page));
                break;
            case PullAction.Describe describe:
                Call<SourceDescription>(describe.Attempt, "describe", Describe, (connection, seen) =>
                {
                    _world.Verdict.Count("lags heard during a pause", seen.Position.Revision > _node.Store.Last ? 1 : 0);
                    Happen(Puller.OnDescribed(describe, seen, _upstream.LinkOf(connection)));
                });
                break;
            case PullAction.CancelBootstrap:
                _world.Verdict.Count("snapshots ended by a pause");
                _copy.Cancel();
                break;
            case PullAction.AddLater later:
                _node.After(later.Duration, $"{_node.Id} may try to add again", () => Happen(new PullEvent.AddDue()));
                break;
            case PullAction.Wait wait:
                _node.After(wait.Duration, $"{_node.Id} has waited", () =>
                {
                    _world.Simulator.Note($"{_node.Id} is {Status}");
                    Happen(new PullEvent.WaitOver(wait.Attempt));
                });
                break;
            case PullAction.Bootstrap bootstrap:
                _world.Simulator.Note($"{_node.Id} takes a copy{(bootstrap.Adds ? " of what it lacks" : "")}");
                _copy.Receive(bootstrap.Attempt, bootstrap.Adds);
                break;
            default:
                throw new InvalidOperationException($"Unknown action {action}.");
        }
    }

    private static void Describe(SimulatedNode source, Action<SourceDescription> answer) => answer(source.Source.Describe());

    private void Call<T>(long attempt, string what, Action<SimulatedNode, Action<T>> serve, Action<Connection, T> answered)
    {
        if (Connection is not { } connection)
        {
            Happen(new PullEvent.CallFailed(attempt, "the link is down"));
            return;
        }

        connection.Call(
            what, Tuning.CallTimeout, serve, answer => answered(connection, answer), why => Happen(new PullEvent.CallFailed(attempt, why)));
    }

    private void OnPage(Connection connection, PullAction.Next next, LogPage sent)
    {
        if (_world.Plant == Plant.NeverReopens && sent.Status == PageStatus.SessionLost)
        {
            return;
        }

        var arrived = Puller.OnPage(next, _world.Network.Pass(sent), _upstream.LinkOf(connection));
        Happen(arrived);
        if (_world.Network.Repeats())
        {
            _node.After(_world.Simulator.Between(0, 100), $"{_node.Id} hears a page again", () => Happen(arrived));
        }
    }
}
