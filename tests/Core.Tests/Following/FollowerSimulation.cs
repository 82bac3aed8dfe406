using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Runs the product's <see cref="Follower"/> and its client against one to three simulated nodes. The choice of a node is simulated too.
/// The world moves only inside the follower's requests and delays, and those complete at once, so one seed determines a run.
/// </summary>
internal sealed class FollowerSimulation : TestNode
{
    public const string Keyspace = "flags";

    /// <summary>A follower that makes more requests without a wait between them spins.</summary>
    private const int MaxRequestsInARow = 150;

    private readonly Random _random;
    private readonly TickClock _clock;
    private readonly SimulatedNode[] _nodes;
    private readonly Queue<(TimeSpan Length, Action EachTick)> _phases = [];
    private readonly CancellationTokenSource _end;
    private TimeSpan _phaseStart;
    private int _connected;
    private int _requestsInARow;

    /// <param name="end">Is cancelled after the last phase.</param>
    public FollowerSimulation(int seed, CancellationTokenSource end)
    {
        (_random, _clock, _end) = (new(seed), new(Wait), end);
        Hub = new(_random);
        Hub.Write(keys: 12);
        _nodes = [.. Enumerable.Range(0, _random.Next(1, 4)).Select(_ => new SimulatedNode(Hub, _random))];
    }

    public SimulatedHub Hub { get; }

    public SimulatedReader Reader { get; } = new();

    /// <summary>The cursor of the cache file from which the follower has started, or the default.</summary>
    public WatchCursor Cached { get; private set; }

    public int Requests { get; private set; }

    public void AddPhase(TimeSpan length, Action eachTick) => _phases.Enqueue((length, eachTick));

    /// <summary>Runs all phases. Half of the runs start from a cache file.</summary>
    public async Task RunAsync()
    {
        var link = new TestLink(_clock, node: this);
        await using var connection = new ReaderConnection(new(link, new(), _clock), link);
        var follower = new Follower(connection, Keyspace, WatchPrefixes.Of([default]), Reader);
        if (OneIn(2))
        {
            // The nodes are then before or after the file, in its history or in another.
            DisturbFor(_random.Next(200));
            if (Hub.Now.Keyspace is { } id)
            {
                Cached = new(SimulatedHub.Cluster, id, Hub.Position);
                follower.StartAt(Cached, OneIn(3) ? null : Reader.RowsOf(Hub.Now.Rows));
            }

            DisturbFor(_random.Next(2) * 50);
        }

        await follower.RunAsync(_end.Token);
        Assert.True(_requestsInARow <= MaxRequestsInARow, "The follower spins.");
        Assert.Empty(Reader.Faults);
    }

    public void Disturb()
    {
        var node = _nodes[_random.Next(_nodes.Length)];
        switch (_random.Next(400))
        {
            case < 90:
                Hub.Write(keys: _random.Next(4), deletesPrefix: OneIn(10));
                break;
            case < 100:
                Hub.Write(keys: 15, deletesPrefix: OneIn(2), isBulk: true);
                break;
            case < 112:
                node.Condition = _random.GetItems(Enum.GetValues<SimulatedCondition>(), 1)[0];
                break;
            case < 120:
                node.Condition = SimulatedCondition.Healthy;
                break;
            case < 130:
                node.Truncated = node.At;
                break;
            case < 140:
                Reader.IsFull = OneIn(5);
                break;
            case < 146 when Hub.Now.Keyspace is null || OneIn(6):
                Hub.SetKeyspace(exists: Hub.Now.Keyspace is null || OneIn(2));
                break;
            case >= 146 and < 152:
                Hub.SetRights(isDenied: OneIn(6));
                break;
            case 152:
                Hub.Restore();
                break;
        }
    }

    /// <summary>Leaves one healthy node, with the keyspace, the rights and a new change. The other nodes fail.</summary>
    public void Heal()
    {
        Array.ForEach(_nodes, node => node.Condition = OneIn(2) ? SimulatedCondition.Down : SimulatedCondition.Hanging);
        (_nodes[_random.Next(_nodes.Length)].Condition, Reader.IsFull) = (SimulatedCondition.Healthy, false);
        if (Hub.Now.Keyspace is null)
        {
            Hub.SetKeyspace(exists: true);
        }

        Hub.SetRights(isDenied: false);
        Hub.Write(keys: 2);
    }

    public override ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation) =>
        new(Reach().Resolve(name, requirement));

    public override ValueTask<ScanAnswer> ScanAsync(KeyspaceId keyspace, ScanRequest request, CancellationToken cancellation) =>
        new(Reach().Scan(keyspace, request));

    public override ValueTask<WatchAnswer> WatchAsync(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation)
    {
        var node = Reach();
        for (var end = _clock.Now + request.MaxWait; ; Wait())
        {
            var answer = node.Watch(keyspace, request);
            if (answer is not { Status: ReadStatus.Ok, Changes.Length: 0 } || request.After is null || _clock.Now >= end)
            {
                return new(answer);
            }
        }
    }

    private bool OneIn(int count) => _random.Next(count) == 0;

    /// <summary>Returns the node that gets a request, or throws as a link does.</summary>
    private SimulatedNode Reach()
    {
        Requests++;
        if (++_requestsInARow > MaxRequestsInARow)
        {
            _end.Cancel();
        }

        if (OneIn(3))
        {
            Tick();
        }

        // A link also leaves a node that works, for example for one that is nearer.
        _connected = OneIn(15) ? _random.Next(_nodes.Length) : _connected;
        var node = _nodes[_connected];
        for (var i = 0; i < 10 && node.Condition == SimulatedCondition.Hanging; i++)
        {
            Wait();
        }

        _end.Token.ThrowIfCancellationRequested();
        if (node.Condition is SimulatedCondition.Down or SimulatedCondition.Hanging)
        {
            _connected = (_connected + 1) % _nodes.Length;
            throw new TimeoutException("The connection was lost.");
        }

        return node;
    }

    private void Wait()
    {
        _requestsInARow = _end.IsCancellationRequested ? _requestsInARow : 0;
        Tick();
    }

    private void Tick()
    {
        _clock.Advance();
        if (!_phases.TryPeek(out var phase))
        {
            _end.Cancel();
            return;
        }

        phase.EachTick();
        Replicate();
        if (_clock.Now - _phaseStart >= phase.Length)
        {
            _phases.Dequeue();
            _phaseStart = _clock.Now;
        }
    }

    private void DisturbFor(int ticks)
    {
        for (var i = 0; i < ticks; i++)
        {
            Disturb();
            Replicate();
        }
    }

    private void Replicate()
    {
        foreach (var node in _nodes)
        {
            var replicates = node.Condition is SimulatedCondition.Healthy or SimulatedCondition.Overloaded
                || (node.Condition == SimulatedCondition.Lagging && OneIn(20));
            node.At = replicates ? Hub.Position : node.At;
        }
    }
}
