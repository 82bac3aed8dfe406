using Quicksilver.Core;

namespace Quicksilver.Replica;

/// <summary>Computes the <see cref="OperationPace"/> of one operation. Times are seconds since the node started.</summary>
/// <param name="minutes">The minutes of the last hour that had requests, the oldest first.</param>
/// <param name="began">No earlier time counts.</param>
internal readonly struct PaceEstimate(List<(long Minute, RequestCount Requests)> minutes, CountedTime time, double began, double now)
{
    /// <summary>The latest pace is that of at least this many requests.</summary>
    private const int EnoughRequests = 20;

    /// <summary>The share of all minutes in which a steady operation has accepted a request.</summary>
    private const double SteadyShare = 0.9;

    /// <summary>An operation has become idle if this many accepted requests are overdue.</summary>
    private const int MaxOverdue = 5;

    /// <summary>A request is overdue only if a report should have carried it by now.</summary>
    private const double ReportMinutes = 0.25;

    private const int PartsOfHour = 4;

    /// <param name="acceptedAt">When the operation last accepted a request.</param>
    /// <param name="pause">See <see cref="OperationPace.Pause"/>.</param>
    /// <param name="hourBegan">The first minute that is kept.</param>
    public OperationPace Find(double acceptedAt, double pause, long hourBegan)
    {
        if (minutes.Count == 0)
        {
            return OperationPace.None;
        }

        // The lower of two figures counts, so that neither a burst nor a refusal that has just begun is blamed on the next change.
        var (hour, hourMinutes) = (Sum(0, minutes.Count), MinutesSince(minutes[0].Minute));
        var first = FirstOfLatest(OperationHistory.MinuteOf(now) - 1, EnoughRequests);
        var (latest, latestMinutes) = (Sum(first, minutes.Count), MinutesSince(minutes[first].Minute));
        if (latest.Total < EnoughRequests)
        {
            hourMinutes = latestMinutes = MinutesSince(hourBegan);
        }

        var successes = Math.Min(hour.Successes() / hourMinutes, latest.Successes() / latestMinutes);
        var redirects = Math.Min(hour.Redirects / hourMinutes, latest.Redirects / latestMinutes);
        var idle = time.MinutesSince(acceptedAt, now);
        var isActive = 60 * idle < pause || (idle - ReportMinutes) * (successes + redirects) < MaxOverdue;
        var isSteady = minutes.Count(one => one.Requests.Accepted() > 0) >= (SteadyShare * MinutesSince(hourBegan)) - 1;
        var active = isActive ? successes + redirects : 0;
        return new()
        {
            Successes = successes, Redirects = redirects, Errors = Math.Min(ErrorsOf(latest) / latestMinutes, FindCalmestErrors()),
            Lately = FindLately(hourBegan), Active = active, Steady = isSteady ? active : 0, Pause = Math.Round(pause),
        };
    }

    private static long ErrorsOf(RequestCount count) => count.Total - count.Accepted();

    private double FindCalmestErrors()
    {
        var calmest = double.MaxValue;
        var size = Math.Max(1, minutes.Count / PartsOfHour);
        for (var first = 0; first + size <= minutes.Count; first += size)
        {
            var later = first + size < minutes.Count ? time.MinutesSince(60.0 * minutes[first + size].Minute, now) : 0;
            calmest = Math.Min(calmest, ErrorsOf(Sum(first, first + size)) / Math.Max(0.5, MinutesSince(minutes[first].Minute) - later));
        }

        return calmest;
    }

    /// <summary>The period has two minutes that count, so it goes further back after a change that was taken back.</summary>
    private double FindLately(long hourBegan)
    {
        var start = OperationHistory.MinuteOf(now);
        while (start > hourBegan && MinutesSince(start) < 2)
        {
            start--;
        }

        return Sum(FirstOfLatest(start, 0), minutes.Count).Unsuccessful() / MinutesSince(start);
    }

    /// <summary>The index with which the period from a minute until now begins, or an earlier one that gives it enough requests.</summary>
    private int FirstOfLatest(long minute, int minRequests)
    {
        var (first, requests) = (minutes.Count, 0L);
        while (first > 0 && (requests < minRequests || minutes[first - 1].Minute >= minute))
        {
            requests += minutes[--first].Requests.Total;
        }

        return first;
    }

    /// <summary>A shorter time would make a single report look like a high pace. After an intervention, that may be all there is.</summary>
    private double MinutesSince(long minute) => Math.Max(began > 0 ? ReportMinutes : 0.5, time.MinutesSince(Math.Max(began, 60.0 * minute), now));

    private RequestCount Sum(int first, int end) => RequestCount.Sum(minutes.Take(first..end).Select(one => one.Requests));
}
