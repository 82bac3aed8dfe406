using System.Collections.Immutable;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>
/// One change of an application that is always healthy, and some of whose requests fail. The truth is whether the change makes more
/// requests fail, and not what the instances report.
/// </summary>
internal sealed class TrafficSimulation : TimeProvider
{
    private const string Key = "checkout";
    private const int Old = 1, Changed = 2;

    private readonly Random _random;
    private readonly FleetHub _hub = new(ImmutableDictionary<string, int>.Empty.Add(Key, Old));
    private readonly RolloutPlan _plan;
    private readonly List<(FleetRegion Region, RequestWindow[] Instances)> _regions = [];
    private readonly double _usualRate, _addedRate, _requestsPerTick;
    private long _now = 1_000_000;
    private (long Until, double Rate) _burst;

    /// <param name="addedRate">The share of requests that the change makes fail.</param>
    /// <param name="requestsPerBake">In each ring.</param>
    public TrafficSimulation(int seed, double addedRate, int requestsPerBake)
    {
        _random = new(seed);
        _plan = new(["r1", "r2"], TimeSpan.FromMinutes(_random.Next(3, 11)));
        (_usualRate, _addedRate) = (_random.NextDouble() * 0.2, addedRate);
        _requestsPerTick = requestsPerBake * Fleet.Tick / _plan.Bake.TotalMilliseconds;
        for (var ring = 1; ring <= _plan.Rings.Count; ring++)
        {
            _regions.Add((new($"r{ring}", ring, 1, this), [.. Enumerable.Range(0, _random.Next(1, 10)).Select(_ => new RequestWindow(this))]));
        }
    }

    public override long TimestampFrequency => 1_000;

    /// <summary>Why the change was taken back, or null.</summary>
    public string? Reason => _hub.State.Reason;

    public override long GetTimestamp() => _now;

    /// <summary>Returns how many rings have got the change. The stable copy counts as the third.</summary>
    public int Run()
    {
        _hub.Send(new(OrderKind.Set) { Plan = _plan });
        for (var end = _now + RequestWindow.Length.TotalMilliseconds; _now < end;)
        {
            Step(isWatched: _now < 1_100_000);
        }

        _hub.Write(Key, Changed);
        var reached = 0;
        for (var end = _now + (8 * _plan.Bake.TotalMilliseconds); _now < end && reached < 3 && Reason is null;)
        {
            Step(isWatched: true);
            reached += _hub.RowsOf(RolloutNames.Ring(FleetHub.Name, reached + 1))[Key] == Changed ? 1 : 0;
        }

        return reached;
    }

    private void Step(bool isWatched)
    {
        _now += Fleet.Tick;

        // About twice an hour, a dependency fails up to half of all requests for up to 30 s.
        _burst = _random.Next(180) == 0 ? (_now + (_random.Next(1, 4) * Fleet.Tick), 0.1 + (_random.NextDouble() * 0.4)) : _burst;
        foreach (var (region, instances) in _regions)
        {
            region.Replicate(_now, _hub);
            var rate = _usualRate + (_now < _burst.Until ? _burst.Rate : 0) + (region.Rows.GetValueOrDefault(Key) == Changed ? _addedRate : 0);
            for (var requests = (int)(_requestsPerTick + _random.NextDouble()); requests > 0; requests--)
            {
                instances[_random.Next(instances.Length)].Count(_random.NextDouble() < rate);
            }

            foreach (var (i, instance) in instances.Index())
            {
                var (node, counted) = (0, instance.Read());
                var cursor = new WatchCursor(default, default, new(default, default, new(region.Revision)));
                region.Take(ref node, new ReaderReport($"{i}", $"shop@{i}", cursor, true)
                {
                    Requests = new(counted.Total, counted.Failed), RecentRequests = new(counted.Recent, counted.RecentFailed),
                });
            }
        }

        if (isWatched)
        {
            _regions.ForEach(one => one.Region.Report(_now));
            _hub.Run(_now, _regions.ConvertAll(one => one.Region.Evidence));
        }
    }
}
