using Quicksilver.Core;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>Random regions and applications, and what happens to them whether or not a change is rolled out.</summary>
internal sealed class Fleet : TimeProvider
{
    /// <summary>The period of reports, in milliseconds.</summary>
    public const int Tick = 10_000;

    private readonly Random _random;
    private readonly TextWriter? _story;
    private readonly PriorityQueue<Action, (long, int)> _events = new();
    private int _planned;

    public Fleet(Random random, TextWriter? story)
    {
        (_random, _story) = (random, story);

        // Large fleets are rare, because each takes as long as a hundred small ones.
        var (regions, largest) = random.Next(400) switch
        {
            0 => (Pick(330, random.Next(30, 330)), 2),
            1 => (random.Next(1, 3), Pick(500, random.Next(100, 500))),
            < 10 => (random.Next(5, 30), 3),
            < 40 => (random.Next(1, 3), random.Next(20, 60)),
            _ => (random.Next(1, 4), random.Next(1, 6)),
        };
        var rings = Math.Min(regions, Pick(1, 2, 2, 2, 3, 3, 5));
        Plan = new(
            [.. Enumerable.Range(1, rings).Select(ring => $"r{ring}-*")], TimeSpan.FromMinutes(Pick(3, 3, 3, 4, 5)),
            Pick(0, 5, 5, 5, 20));
        for (var (i, count) = (0, random.Next(1, 4)); i < count; i++)
        {
            var kind = Pick(ReaderKind.Settings, ReaderKind.Settings, ReaderKind.Client, ReaderKind.Own, ReaderKind.Probe);
            var hasOldProblem = random.Next(8) == 0 && (kind <= ReaderKind.Client || (kind == ReaderKind.Own && i > 0));
            Applications.Add(new($"{(char)('a' + i)}", kind, Pick<int?>(10_000, 10_000, 60_000, null), Pick(0, 0, 20_000), hasOldProblem));
        }

        for (var i = 0; i < regions; i++)
        {
            var ring = i < rings ? i + 1 : Pick(rings, rings, random.Next(1, rings + 1));
            Regions.Add(Populate(new($"r{ring}-{i}", ring, Pick(1, 1, 2, 3), this), largest));
        }

        Tell($"{Plan}\n{string.Join('\n', Applications)}");
    }

    public long Now { get; private set; } = 1_000_000;

    public override long TimestampFrequency => 1_000;

    public RolloutPlan Plan { get; }

    public int Bake => (int)Plan.Bake.TotalMilliseconds;

    /// <summary>The sum of the bakes.</summary>
    public int Span => Bake * Plan.Rings.Count;

    /// <summary>The first runs in all regions, and has the most instances.</summary>
    public List<FleetApplication> Applications { get; } = [];

    public List<FleetRegion> Regions { get; } = [];

    public override long GetTimestamp() => Now;

    public T Pick<T>(params IReadOnlyList<T> choices) => choices[_random.Next(choices.Count)];

    public void Tell(string text) => _story?.WriteLine($"{Now / 1_000} s: {text}");

    public void After(long delay, Action action) => _events.Enqueue(action, (Now + delay, _planned++));

    /// <summary>Plans deployments, lost machines, restarts of nodes and partitions for the time of a rollout.</summary>
    public void Disturb()
    {
        foreach (var region in Regions)
        {
            foreach (var application in Applications.Where(_ => _random.Next(6) == 0))
            {
                After(_random.Next(Span), () => Deploy(region, application));
            }

            var (start, restarted) = (_random.Next(Span), _random.Next(5) == 0 ? region.Nodes : 0);
            foreach (var node in Enumerable.Range(0, restarted))
            {
                After(start + (node * 40_000), () =>
                {
                    Tell($"node {node} of {region.Name} restarts");
                    region.Restart(node, Now + _random.Next(30_000));
                });
            }

            if (_random.Next(20) == 0)
            {
                After(_random.Next(Span), () =>
                {
                    region.CutOffUntil = Now + _random.Next(60_000);
                    Tell($"{region.Name} is cut off until {region.CutOffUntil / 1_000}");
                });
            }
        }

        // Every fourth fleet loses a machine, and beyond that each instance is lost with a chance of 0.1 %.
        var all = Regions.SelectMany(region => region.Instances, (region, instance) => (region, instance)).ToList();
        var chosen = _random.Next(4 * all.Count);
        foreach (var (region, instance) in all.Where((_, i) => i == chosen || _random.Next(1_000) == 0))
        {
            After(_random.Next(Span), () =>
            {
                var isSpare = region.Instances.Count(one => one.Application == instance.Application) > 2 && _random.Next(2) == 0;
                Tell($"an instance of {instance.Application.Name} in {region.Name} is lost");
                instance.End(isClean: false, isSpare ? long.MaxValue : Now + _random.Next(90_000));
            });
        }
    }

    /// <summary>Replaces the instances, a quarter at a time, and stops if a new one does not run. It may scale down too.</summary>
    public void Deploy(FleetRegion region, FleetApplication application)
    {
        var instances = region.Instances.FindAll(one => one.Application == application && !one.IsLooping);
        var (batch, kept) = ((instances.Count + 3) / 4, _random.Next(5) == 0 ? (instances.Count / 2) + 2 : int.MaxValue);
        Tell($"{application.Name} is deployed in {region.Name}, with {Math.Min(kept, instances.Count)} instances");
        foreach (var (i, instance) in instances.Index())
        {
            After(i / batch * (Tick + application.WarmUp), () =>
            {
                if (i < batch || instances[0].IsRunning)
                {
                    instance.End(isClean: true, i < kept ? Now : long.MaxValue);
                }
            });
        }
    }

    /// <param name="faultOf">Says what the value of a region does to an application.</param>
    public void Step(FleetHub hub, Func<FleetRegion, FleetApplication, Fault?> faultOf)
    {
        Now += Tick - 1_000;
        while (_events.TryPeek(out _, out var due) && due.Item1 <= Now)
        {
            _events.Dequeue()();
        }

        foreach (var region in Regions)
        {
            region.Replicate(Now, hub);
            region.Instances.ForEach(instance => instance.Step(Now, faultOf(region, instance.Application)));
        }

        Now += 1_000;
        Regions.ForEach(region => region.Report(Now));
        hub.Run(Now, Regions.ConvertAll(region => region.Evidence));
    }

    private FleetRegion Populate(FleetRegion region, int largest)
    {
        foreach (var (i, application) in Applications.Index().Where(one => one.Index == 0 || _random.Next(4) > 0))
        {
            var count = i == 0 ? largest : _random.Next(1, Math.Min(largest, 3) + 1);
            var (isSick, isLooping) = (_random.Next(12) == 0, application.IsCurrent && _random.Next(25) == 0);
            region.Instances.AddRange(Enumerable.Range(0, count).Select(_ => new FleetInstance(application, region, _random)));
            region.Instances.AddRange(
                isSick || isLooping ? [new(application, region, _random) { IsSick = isSick, IsLooping = isLooping }] : []);
            Tell($"{region.Name} has {region.Nodes} nodes, {count} of {application.Name}; one more sick: {isSick}, looping: {isLooping}");
        }

        return region;
    }
}
