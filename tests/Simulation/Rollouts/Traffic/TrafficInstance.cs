using Quicksilver.Core;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>An instance of an application, with the product's counter of requests.</summary>
internal sealed class TrafficInstance(int number, TimeProvider time, Random random)
{
    /// <summary>The answers of one step have at most this many different durations.</summary>
    private const int MaxDurations = 8;

    /// <summary>A server that has this many open requests refuses further ones.</summary>
    private const int MaxOpen = 20_000;

    private readonly RequestCounter _counter = new(time, random);
    private readonly PriorityQueue<OpenRequest, long> _open = new();
    private readonly List<string> _thrown = [];

    public long StartedAt { get; } = time.GetTimestamp();

    public long ReportsAt { get; private set; } = time.GetTimestamp() + random.Next(10_000);

    /// <summary>Serves the requests of one step, and returns how many of them get no answer.</summary>
    public int Serve(string route, Service service, double expected)
    {
        var requests = Draw((int)Math.Ceiling(expected * 4), expected / Math.Max(1, Math.Ceiling(expected * 4)));
        if (requests == 0)
        {
            return 0;
        }

        var operation = _counter.Find(route);
        var failing = Draw(requests, service.Failing);
        var hanging = Draw(requests - failing, service.Hanging / Math.Max(1e-9, 1 - service.Failing));
        var refused = Draw(requests - failing - hanging, service.ClientErrors);
        operation.Count(RequestOutcome.Failed, TimeSpan.Zero, failing);
        operation.Count(RequestOutcome.ClientError, TimeSpan.Zero, refused);
        operation.Count(RequestOutcome.Failed, TimeSpan.Zero, hanging - Open(operation, hanging, TimeSpan.FromDays(1)));

        var redirected = service.Redirects == 0 ? 0 : Draw(requests - failing - hanging - refused, service.Redirects);
        operation.Count(RequestOutcome.Redirected, TimeSpan.Zero, redirected);

        var left = requests - failing - hanging - refused - redirected;
        for (var groups = Math.Min(left, MaxDurations); groups > 0; groups--)
        {
            var some = left / groups;
            var duration = TimeSpan.FromSeconds(service.Seconds * Math.Pow(3, random.NextDouble() - random.NextDouble()));
            var opened = duration.TotalSeconds > 10 ? Open(operation, some, duration) : 0;
            operation.Count(RequestOutcome.Answered, duration, some - opened);
            left -= some;
        }

        return failing + hanging;
    }

    /// <param name="expected">The mean number of exceptions in this step.</param>
    public void Throw(string kind, double expected)
    {
        if (expected > 0 && !_thrown.Contains(kind) && random.NextDouble() > Math.Exp(-expected))
        {
            _thrown.Insert(random.Next(_thrown.Count + 1), kind);
        }
    }

    public void EndDueRequests()
    {
        while (_open.TryPeek(out _, out var end) && end <= time.GetTimestamp())
        {
            _counter.End(_open.Dequeue(), RequestOutcome.Answered);
        }
    }

    public ReaderReport Report(long revision, bool isOldPackage)
    {
        ReportsAt += 10_000;
        var (all, added) = _counter.Read();
        string[] thrown = [.. _thrown];
        _thrown.Clear();
        return new($"{number}-{StartedAt}", $"shop@{number}", new(default, default, new(default, default, new(revision))), true)
        {
            Requests = new(all.Total, all.Failed),
            RecentRequests = new(all.Recent, all.RecentFailed),
            Exceptions = isOldPackage ? null : thrown,
            Operations = isOldPackage
                ? null
                : [.. added.Select(one => new OperationCount(one.Name, new(one.Total, one.Failed, one.ClientErrors, one.Redirects)))],
        };
    }

    private int Open(OperationCounter operation, int requests, TimeSpan duration)
    {
        var opened = Math.Min(requests, MaxOpen - _open.Count);
        for (var i = 0; i < opened; i++)
        {
            _open.Enqueue(_counter.Begin(operation), time.GetTimestamp() + (long)duration.TotalMilliseconds);
        }

        return opened;
    }

    /// <summary>A binomial sample. It skips from one hit to the next, or uses the normal approximation where hits are many.</summary>
    private int Draw(int trials, double probability)
    {
        if (probability > 0.5)
        {
            return trials - Draw(trials, 1 - probability);
        }

        var mean = trials * probability;
        if (mean > 30)
        {
            var normal = Math.Sqrt(-2 * Math.Log(1 - random.NextDouble())) * Math.Cos(Math.Tau * random.NextDouble());
            return Math.Clamp((int)Math.Round(mean + (normal * Math.Sqrt(mean * (1 - probability)))), 0, trials);
        }

        var hits = 0;
        var trial = 0.0;
        while (mean > 1e-9 && (trial += Math.Floor(Math.Log(1 - random.NextDouble()) / Math.Log(1 - probability)) + 1) <= trials)
        {
            hits++;
        }

        return hits;
    }
}
