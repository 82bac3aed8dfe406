using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;

namespace Quicksilver.Core;

/// <summary>Counts the requests of one instance by operation. Any thread may count, and one thread at a time may read.</summary>
/// <param name="random">Chooses the operations that a report has room for.</param>
internal sealed class RequestCounter(TimeProvider time, Random random)
{
    /// <summary>The operation of requests without a route, and of those beyond the limit of operations.</summary>
    public const string Others = "other requests";

    /// <summary>How many operations one report carries.</summary>
    public const int MaxReported = 32;

    private const int MaxOperations = 1_000;

    /// <summary>By default, the caller of a grain gives up after this time. The grain is not told.</summary>
    private static readonly TimeSpan s_grainTimeout = TimeSpan.FromSeconds(30);

    /// <summary>An event that may never end is forgotten after this time, if it was not counted as hanging.</summary>
    private static readonly TimeSpan s_longestEvent = TimeSpan.FromMinutes(10);

    private readonly ConcurrentDictionary<string, OperationCounter> _operations = new(StringComparer.Ordinal);
    private readonly OpenRequests _open = new();
    private readonly RequestWindow _window = new(time);
    private int _added;

    public OperationCounter Find(string name)
    {
        name = StateReport.Cut(name, StateReport.MaxNameLength);
        if (_operations.TryGetValue(name, out var known))
        {
            return known;
        }

        var hasRoom = Volatile.Read(ref _added) < MaxOperations && Interlocked.Increment(ref _added) <= MaxOperations;
        return _operations.GetOrAdd(hasRoom ? name : Others, static (added, now) => new(added, now), time.GetTimestamp());
    }

    public OpenRequest Begin(OperationCounter? operation = null)
    {
        var request = new OpenRequest(time.GetTimestamp()) { Operation = operation };
        _open.Add(request);
        return request;
    }

    public void End(OpenRequest request, RequestOutcome outcome)
    {
        OpenRequests.Remove(request);
        if (request.TryClaim())
        {
            (request.Operation ?? Find(Others)).Count(outcome, request.IsLongLived ? TimeSpan.Zero : time.GetElapsedTime(request.Began));
        }
        else if (outcome is RequestOutcome.Answered or RequestOutcome.Redirected)
        {
            request.Operation?.Usual.Add(time.GetElapsedTime(request.Began), 1);
        }
    }

    /// <summary>Returns the counts of all requests, and what some operations have added since a report last carried them.</summary>
    /// <remarks>
    /// Operations with new failures come first. The counts of the others wait for a later report, so no rate is distorted. They take
    /// turns at random, because instances that have started together would otherwise hold back the same successes.
    /// </remarks>
    public (RequestFigures All, OperationFigures[] Added) Read()
    {
        CountHanging();
        var all = _operations.Values.Select(operation => (Counter: operation, Now: operation.Read()))
            .OrderBy(one => one.Now.Name, StringComparer.Ordinal).ToList();
        var chosen = all.Where(one => one.Now.Total > one.Counter.Reported.Total)
            .OrderByDescending(one => one.Now.Failed - one.Counter.Reported.Failed + TurnOf(one.Now.Name))
            .Take(MaxReported).ToList();
        var added = new List<OperationFigures>();
        foreach (var (counter, now) in chosen)
        {
            var before = counter.Reported;
            added.Add(new(
                now.Name, now.Total - before.Total, now.Failed - before.Failed, now.ClientErrors - before.ClientErrors,
                now.Redirects - before.Redirects));
            counter.Reported = now;
        }

        return (_window.Read(all.Sum(one => one.Now.Total), all.Sum(one => one.Now.Failed)), [.. added]);
    }

    /// <summary>Requests without a route do not wait for their turn, because the moment of their rise shows a deleted route.</summary>
    [SuppressMessage("Security", "CA5394", Justification = "The order of counts is no secret.")]
    private double TurnOf(string operation) => random.NextDouble() + (operation == Others ? 1 : 0);

    private void CountHanging()
    {
        var open = _open.ToList().ToLookup(request => request.Operation ?? Find(Others));
        foreach (var operation in _operations.Values)
        {
            operation.Usual.Update(time.GetElapsedTime(operation.Began), open[operation].Select(one => time.GetElapsedTime(one.Began)));
            foreach (var request in open[operation])
            {
                CountIfHanging(operation, request);
            }
        }
    }

    private void CountIfHanging(OperationCounter operation, OpenRequest request)
    {
        var duration = time.GetElapsedTime(request.Began);
        var isTooSlow = duration > operation.Usual.Limit;
        if (request.IsGrainCall && isTooSlow)
        {
            CountStuckGrain(operation, request, duration);
        }
        else if (isTooSlow || (request.IsGrainCall && !operation.Usual.IsKnown && duration > s_grainTimeout))
        {
            End(request, RequestOutcome.Failed);
        }
        else if (request.MayNeverEnd && duration > s_longestEvent)
        {
            OpenRequests.Remove(request);
        }
    }

    private static void CountStuckGrain(OperationCounter operation, OpenRequest request, TimeSpan duration)
    {
        if (request.TryClaim())
        {
            request.AnswersWhenStuck = operation.Answers;
            operation.Count(RequestOutcome.Failed, duration);
        }
        else if (operation.Answers > request.AnswersWhenStuck)
        {
            // The method works again. A call that never ends would otherwise count against every later change.
            OpenRequests.Remove(request);
        }
        else if (duration > s_grainTimeout)
        {
            // The calls that time out in the queue of this grain are never seen, so each report counts one of them.
            operation.Count(RequestOutcome.Failed, duration);
        }
    }
}
