using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>The requests of one operation in each minute of the last hour. It is not thread-safe.</summary>
internal sealed class OperationHistory
{
    private const int KeptMinutes = 60;

    /// <summary>A burst of failures does not last through this many periods.</summary>
    private const int LatestPeriods = 3;

    private const int MinRequestsOfPeriod = 5;

    /// <summary>An operation without requests for this long may have been switched off.</summary>
    private const double IdleSeconds = 60;

    /// <summary>Only the minutes that had requests, the oldest first.</summary>
    private readonly List<(long Minute, RequestCount Requests)> _minutes = [];

    private readonly RequestPauses _pauses = new();

    private RequestCount _counted;
    private long _countedAt;
    private double _acceptedAt;

    /// <summary>The first minute of the running change, with its requests from before the change. Null without a change.</summary>
    private (long Minute, RequestCount Before)? _changed;

    /// <param name="seconds">Since the node started, as all times of this class.</param>
    public static long MinuteOf(double seconds) => (long)(seconds / 60);

    public void Add(double now, RequestCount requests, CountedTime time)
    {
        var minute = MinuteOf(now);
        _counted += requests;
        _countedAt = minute;
        if (!time.Counts(now))
        {
            return;
        }

        if (_minutes.Count == 0 || _minutes[^1].Minute != minute)
        {
            _minutes.Add((minute, default));
        }

        if (time.HasChange)
        {
            _changed ??= _minutes[^1];
        }

        _pauses.Add(now, time);
        _acceptedAt = requests.Accepted() > 0 ? now : _acceptedAt;
        _minutes[^1] = (minute, _minutes[^1].Requests + requests);
    }

    /// <summary>Keeps or drops the requests that were served with the change whose rollout has ended.</summary>
    public void EndChange(bool wasTakenBack)
    {
        if (wasTakenBack && _changed is { } changed)
        {
            _minutes.RemoveAll(one => one.Minute >= changed.Minute);
            if (changed.Before.Total > 0)
            {
                _minutes.Add(changed);
            }
        }

        _changed = null;
    }

    /// <summary>Forgets what is older than an hour. Returns false if there has been no request since.</summary>
    public bool Trim(long minute)
    {
        _minutes.RemoveAll(one => minute - one.Minute > KeptMinutes);
        return minute - _countedAt <= KeptMinutes;
    }

    /// <param name="turn">The seconds that an operation may have to wait for room in a report; 0 if reports have room for all.</param>
    public OperationPace FindPace(double now, CountedTime time, double turn = 0)
    {
        var pause = turn == 0 ? 0 : Math.Max(_pauses.Limit, _pauses.IsKnown ? 0 : turn);
        var pace = new PaceEstimate(_minutes, time, now).Find(_acceptedAt, pause, MinuteOf(now) - KeptMinutes);
        return HasStopped(now, time) ? pace with { Errors = 0 } : pace;
    }

    /// <summary>
    /// One outage must not make failures look usual. Outages that recur are usual. An outage that goes on says
    /// more about the present than its last minutes do. One that has ended with the requests, as at a kill switch, does not go on.
    /// </summary>
    public OperationTotals Describe(string name, double now, CountedTime time)
    {
        var hour = Sum(0, _minutes.Count);
        var hasStopped = HasStopped(now, time);
        if (FindOutage(hour, time) is not var (first, end))
        {
            return hasStopped && 10 * hour.Failed >= hour.Total
                ? new(name, _counted, default, default)
                : new(name, _counted, hour, hasStopped ? default : FindLatest());
        }

        var outage = Sum(first, end);
        var goesOn = end - first > LatestPeriods && !FailureRise.IsSuspect(outage, Sum(Math.Min(end, _minutes.Count - 2), _minutes.Count));
        var latest = goesOn ? Sum(first, _minutes.Count) : FindLatest();
        return new(name, _counted, hour - outage, hasStopped ? default : latest);
    }

    /// <summary>True if a change or a kill switch has ended the requests. A job that runs now and then ends by itself.</summary>
    private bool HasStopped(double now, CountedTime time) =>
        _pauses is { IsKnown: true, RequestedAt: { } last } && time.HadIntervention(last, last + _pauses.Limit)
        && _pauses.PresentPause(now, time) > Math.Max(IdleSeconds, Math.Max(_pauses.Limit, _pauses.LongestEver));

    private (int First, int End)? FindOutage(RequestCount hour, CountedTime time)
    {
        bool IsOutage((int First, int End) run) =>
            Sum(run.First, run.End) is var outage && outage.Failed > (hour - outage).Failed && FailureRise.IsClear(outage, hour - outage);

        // An outage that fills most of the hour is not far above the average. It counts if it had no break until a change ended it.
        var run = FindWorstRun(tolerated: hour.FailureRate() / 2);
        var rate = Sum(run.First, run.End).FailureRate();
        var calm = _minutes.Take(run.First..run.End).Count(one => 3 * one.Requests.FailureRate() < rate);
        var wasEnded = run.End > 0 && run.End < _minutes.Count - 1
            && time.HadIntervention(60.0 * _minutes[run.End - 1].Minute, 60.0 * (_minutes[run.End].Minute + 1));
        if (wasEnded && 10 * calm <= run.End - run.First && IsOutage(run))
        {
            return run;
        }

        // Any other outage has at least twice the average odds of a failure.
        run = FindWorstRun(tolerated: 2 * hour.FailureRate() / (1 + hour.FailureRate()));
        return IsOutage(run) ? run : null;
    }

    private RequestCount Sum(int first, int end)
    {
        var sum = default(RequestCount);
        for (var i = first; i < end; i++)
        {
            sum += _minutes[i].Requests;
        }

        return sum;
    }

    /// <summary>The run of minutes with the most failures above a rate.</summary>
    private (int First, int End) FindWorstRun(double tolerated)
    {
        var worst = (First: 0, End: 0, Excess: 0.0);
        var run = worst;
        for (var i = 0; i < _minutes.Count; i++)
        {
            var excess = _minutes[i].Requests.Failed - (tolerated * _minutes[i].Requests.Total);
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
        for (var i = _minutes.Count - 1; i >= 0 && periods < LatestPeriods; i--)
        {
            // The last minute may have just begun, with the reports of only some instances.
            period += _minutes[i].Requests;
            if (period.Total >= MinRequestsOfPeriod && i < _minutes.Count - 1)
            {
                best = periods++ == 0 || period.FailureRate() < best.FailureRate() ? period : best;
                all += period;
                period = default;
            }
        }

        return 3 * best.FailureRate() >= all.FailureRate() ? all : best;
    }
}
