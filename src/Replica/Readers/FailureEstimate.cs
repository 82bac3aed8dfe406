using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>Computes the usual and the latest failures of one operation.</summary>
/// <param name="minutes">The minutes of the last hour that had requests, the oldest first.</param>
internal readonly struct FailureEstimate(List<(long Minute, RequestCount Requests)> minutes)
{
    /// <summary>A burst of failures does not last through this many periods.</summary>
    private const int LatestPeriods = 3;

    private const int MinRequestsOfPeriod = 5;

    /// <summary>
    /// One outage must not make failures look usual. Outages that recur are usual. An outage that goes on says more about the present
    /// than its last minutes do.
    /// </summary>
    public (RequestCount Usual, RequestCount Latest) Find()
    {
        // An outage has at least twice the average odds of a failure.
        var hour = Sum(0, minutes.Count);
        var (first, end) = FindWorstRun(tolerated: 2 * hour.FailureRate() / (1 + hour.FailureRate()));
        var outage = Sum(first, end);
        if (outage.Failed <= (hour - outage).Failed || !FailureRise.IsClear(outage, hour - outage))
        {
            return (hour, FindLatest());
        }

        var goesOn = end - first > LatestPeriods && !FailureRise.IsSuspect(outage, Sum(Math.Min(end, minutes.Count - 2), minutes.Count));
        return (hour - outage, goesOn ? Sum(first, minutes.Count) : FindLatest());
    }

    private RequestCount Sum(int first, int end)
    {
        var sum = default(RequestCount);
        for (var i = first; i < end; i++)
        {
            sum += minutes[i].Requests;
        }

        return sum;
    }

    /// <summary>The run of minutes with the most failures above a rate.</summary>
    private (int First, int End) FindWorstRun(double tolerated)
    {
        var worst = (First: 0, End: 0, Excess: 0.0);
        var run = worst;
        for (var i = 0; i < minutes.Count; i++)
        {
            var excess = minutes[i].Requests.Failed - (tolerated * minutes[i].Requests.Total);
            run = run.Excess > 0 ? (run.First, i + 1, run.Excess + excess) : (i, i + 1, excess);
            worst = run.Excess > worst.Excess ? run : worst;
        }

        return (worst.First, worst.End);
    }

    /// <summary>The latest periods together if they are alike, and otherwise the best of them.</summary>
    private RequestCount FindLatest()
    {
        RequestCount period = default, best = default, all = default;
        var periods = 0;
        for (var i = minutes.Count - 1; i >= 0 && periods < LatestPeriods; i--)
        {
            // The last minute may have just begun, with the reports of only some instances.
            period += minutes[i].Requests;
            if (period.Total >= MinRequestsOfPeriod && i < minutes.Count - 1)
            {
                best = periods++ == 0 || period.FailureRate() < best.FailureRate() ? period : best;
                all += period;
                period = default;
            }
        }

        return 3 * best.FailureRate() >= all.FailureRate() ? all : best;
    }
}
