using System.Net;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Drives the engine of a follower against one to three nodes, on virtual time. The engine and the state are the product's;
/// nodes, timers and the second stream are simulated. One seed determines a run.
/// </summary>
internal sealed class FollowerSimulation : IDisposable
{
    private static readonly TimeSpan s_tick = TimeSpan.FromMilliseconds(500);

    private readonly Random _random;
    private readonly TimeSpan _pulsePeriod;
    private readonly IEnumerator<TimeSpan> _driver;
    private TimeSpan _now;
    private TimeSpan _driverTime;
    private bool _isInterrupted;
    private bool _mustLoad;
    private int? _ahead;
    private (int FirstEndpoint, int Epoch)? _second;

    public FollowerSimulation(int seed)
    {
        _random = new(seed);
        Nodes = [.. Enumerable.Range(0, _random.Next(1, 4)).Select(_ => new SimulatedNode())];
        (Follower, Hub) = (new(Nodes.Length, seed), Nodes[0].At);
        (HasSecondStream, _pulsePeriod) = (OneIn(2), TimeSpan.FromSeconds(OneIn(2) ? 4 : 15));
        _driver = Drive().GetEnumerator();
    }

    public DrivenFollower Follower { get; }

    public SimulatedNode[] Nodes { get; }

    public HubPosition Hub { get; private set; }

    public bool HasSecondStream { get; set; }

    public List<(TimeSpan At, int Endpoint)> Streams { get; } = [];

    private FollowerStateMachine Machine => Follower.Machine;

    public bool OneIn(int count) => _random.Next(count) == 0;

    public SimulatedNode AnyNode() => Nodes[_random.Next(Nodes.Length)];

    public void Write() => Hub = Hub.Next;

    public void Interrupt(bool mustLoad) => (_isInterrupted, _mustLoad) = (true, _mustLoad || mustLoad);

    public void Disturb()
    {
        var node = AnyNode();
        switch (_random.Next(200))
        {
            case < 30:
                Write();
                break;
            case < 35:
                node.Condition = _random.GetItems(Enum.GetValues<NodeCondition>(), 1)[0];
                break;
            case < 37:
                node.Condition = NodeCondition.Healthy;
                break;
            case < 39:
                node.Truncated = node.At;
                break;
            case < 41:
                Interrupt(mustLoad: true);
                break;
            case 41 when OneIn(3):
                Hub = new(Hub.History + 1, Math.Max(HubPosition.Keys, Hub.Revision / 2));
                break;
        }
    }

    public void Run(TimeSpan duration, Action? eachTick = null)
    {
        for (var end = _now + duration; _now < end; _now += s_tick)
        {
            eachTick?.Invoke();
            foreach (var node in Nodes.Where(node => node.IsReplicating))
            {
                node.At = Hub;
            }

            while (_driverTime <= _now && _driver.MoveNext())
            {
                _driverTime += _driver.Current;
            }

            DeliverSecond();
        }
    }

    /// <summary>The loop of <see cref="FirstStream"/>. It yields the times for which that would wait.</summary>
    private IEnumerable<TimeSpan> Drive()
    {
        while (true)
        {
            var request = Machine.Begin(_mustLoad);
            (_mustLoad, _isInterrupted, _second) = (false, false, request.IsLoad ? null : _second);
            Streams.Add((_driverTime, request.Endpoint));
            var limit = 2 * Nodes.Length + 6;
            Assert.False(Streams.Count > limit && _driverTime - Streams[^limit].At < s_tick / 5, "The follower spins.");
            using var stream = Read(request).GetEnumerator();
            while (Advance(stream))
            {
                yield return stream.Current;
            }

            var pause = Machine.ChooseNext(isSecondLost: _second is not null && FindSecond() is null, _ahead);
            _ahead = null;
            yield return _isInterrupted ? TimeSpan.Zero : pause;
        }
    }

    private bool Advance(IEnumerator<TimeSpan> stream)
    {
        try
        {
            return stream.MoveNext();
        }
        catch (Exception e) when (e is IOException or RefusedException or TimeoutException)
        {
            Follower.Fail(e, _isInterrupted, isSilent: e is TimeoutException);
            return false;
        }
    }

    private IEnumerable<TimeSpan> Read(StreamRequest request)
    {
        var (node, begun) = (Nodes[request.Endpoint], _driverTime);
        var (deadline, pulseAt) = (begun + request.Patience, begun + _pulsePeriod);
        var (history, isOpen) = (0, false);
        using var lines = node.Watch(request).GetEnumerator();
        do
        {
            while (!HasLine())
            {
                yield return s_tick;
            }

            // The headers come with the first line.
            if (!isOpen)
            {
                Machine.OnOpened(tokenLife: null);
                (isOpen, deadline) = (true, _driverTime + KeyspaceSource.SilenceLimit);
                history = request.IsLoad ? node.At.History : HubPosition.Parse(request.Cursor).History;
            }

            var step = Follower.Send(lines.Current ?? (node.Condition == NodeCondition.Paused ? new { stale = "paused" } : null));
            if (step == StreamStep.Fetch)
            {
                yield return Latency();
                step = node.Condition is NodeCondition.Healthy or NodeCondition.Paused
                    ? Follower.Supply(row => $"{history}.{row.Revision}")
                    : throw new RefusedException(HttpStatusCode.ServiceUnavailable, "No value.");
            }

            if (step == StreamStep.Follow && HasSecondStream)
            {
                _second = (request.Endpoint, Follower.State.Position.Epoch);
            }

            pulseAt = _driverTime + _pulsePeriod;
            deadline = Machine.RestartsSilence ? _driverTime + KeyspaceSource.SilenceLimit : deadline;
            yield return Latency();
        }
        while (Machine.Continues(_driverTime - begun));

        bool HasLine()
        {
            if (_driverTime >= deadline)
            {
                throw new TimeoutException();
            }

            var answers = node.Condition != NodeCondition.Hanging;
            return _isInterrupted || node.Condition == NodeCondition.Down || (answers && !lines.MoveNext())
                ? throw new IOException("Closed.")
                : answers && (lines.Current is not null || _driverTime >= pulseAt);
        }
    }

    private TimeSpan Latency() => OneIn(4) ? s_tick : TimeSpan.Zero;

    private int? FindSecond() => Enumerable.Range(0, Nodes.Length)
        .Where(endpoint => endpoint != _second?.FirstEndpoint && Nodes[endpoint].Condition == NodeCondition.Healthy)
        .Cast<int?>().FirstOrDefault();

    private void DeliverSecond()
    {
        if (_second is not { } second || FindSecond() is not { } endpoint)
        {
            return;
        }

        var at = HubPosition.Parse(Follower.State.Position.Cursor);
        if (at.History == Hub.History && at.Revision < Hub.Revision)
        {
            Follower.SendAsSecond(at.Next.ToLine(hasLargeValues: true), second.Epoch);
        }

        if (at.History == Hub.History && Follower.State.FirstRevision < at.Revision)
        {
            (_ahead, _isInterrupted) = (endpoint, true);
        }
    }

    public void Dispose()
    {
        _driver.Dispose();
        Follower.Dispose();
    }
}
