using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>
/// The requests of one operation in the last hour, of which a baseline gets those since the last intervention that has ended failures
/// or refusals. Times are seconds since the node started. It is not thread-safe.
/// </summary>
internal sealed class RequestPeriods
{
    /// <summary>The state of an operation before an intervention is that of its last minute, and of at least this many requests.</summary>
    private const int EnoughRequests = 20;

    /// <summary>An operation whose last period began this long before an intervention had paused by itself, unless it is quiet.</summary>
    private const double PausedMinutes = 2;

    /// <summary>Only those that had requests, the oldest first. A period ends with its minute, and at each border of an intervention.</summary>
    private readonly List<(double Start, RequestCount Requests)> _periods = [];

    public void Add(double now, RequestCount requests, CountedTime time)
    {
        if (_periods is not [.., var last] || OperationHistory.MinuteOf(last.Start) != OperationHistory.MinuteOf(now)
            || time.HasBorder(last.Start, now))
        {
            _periods.Add((now, default));
        }

        _periods[^1] = (_periods[^1].Start, _periods[^1].Requests + requests);
    }

    /// <summary>Adds the requests of another operation as if they had all succeeded.</summary>
    public void AddSuccessesOf(RequestPeriods other) =>
        _periods.AddRange(other._periods.Select(one => (one.Start, new RequestCount(one.Requests.Total, 0))));

    public void Remove(Predicate<double> starts) => _periods.RemoveAll(one => starts(one.Start));

    /// <summary>Returns the time at which a baseline starts, and the minutes since then that had requests.</summary>
    public (double Start, List<(long Minute, RequestCount Requests)> Minutes) FindBaseline(double now, CountedTime time)
    {
        var start = _periods.Exists(one => one.Requests.Unsuccessful() > 0)
            ? time.Interventions.Where(at => HasEndedTrouble(at, now, time)).Select(at => at + CountedTime.SettleSeconds).FirstOrDefault()
            : 0;
        var minutes = new List<(long Minute, RequestCount Requests)>(_periods.Count);
        foreach (var (at, requests) in _periods)
        {
            if (at < start)
            {
                continue;
            }

            if (minutes is [.., var last] && last.Minute == OperationHistory.MinuteOf(at))
            {
                minutes[^1] = (last.Minute, last.Requests + requests);
            }
            else
            {
                minutes.Add((OperationHistory.MinuteOf(at), requests));
            }
        }

        return (start, minutes);
    }

    private bool HasEndedTrouble(double intervention, double now, CountedTime time)
    {
        RequestCount earlier = default, before = default, after = default;
        double? first = null, last = null;
        for (var i = _periods.Count - 1; i >= 0; i--)
        {
            var (start, requests) = _periods[i];
            if (start >= intervention)
            {
                after += start >= intervention + CountedTime.SettleSeconds ? requests : default;
            }
            else if (before.Total < EnoughRequests || intervention - first < 60)
            {
                (before, first, last) = (before + requests, start, last ?? start);
            }
            else
            {
                earlier += requests;
            }
        }

        double MinutesBefore(double? at) => time.MinutesSince(at ?? 0, now) - time.MinutesSince(intervention, now);
        if (last is null || MinutesBefore(last) > Math.Max(PausedMinutes, 3 * MinutesBefore(first) / before.Total))
        {
            return false;
        }

        // Without any request since, the intervention may have hidden the operation. Redirects can be the successes of a form.
        bool HasEnded(Func<RequestCount, long> troubleOf, bool isAlwaysTrouble = true)
        {
            RequestCount Of(RequestCount count) => new(count.Total, troubleOf(count));
            var since = after.Total == 0 && isAlwaysTrouble ? new(EnoughRequests, 0) : Of(after);
            return 2 * since.FailureRate() < Of(before).FailureRate()
                && (FailureRise.IsSuspect(Of(before), since) || FailureRise.IsSuspect(Of(before), Of(earlier + after)));
        }

        return HasEnded(count => count.Failed) || HasEnded(count => count.ClientErrors) || HasEnded(count => count.Redirects, false);
    }
}
