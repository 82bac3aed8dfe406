using Quicksilver.Core;

namespace Quicksilver.Replica;

/// <summary>The requests of one operation in the last hour. It is not thread-safe.</summary>
internal sealed class OperationHistory
{
    private const int KeptMinutes = 60;

    private readonly RequestPeriods _periods = new();
    private readonly RequestPauses _pauses = new();

    private RequestCount _counted;
    private long _countedAt;
    private double _acceptedAt;

    /// <summary>When the first requests with the running change were counted. Null without a change.</summary>
    private double? _changedAt;

    /// <param name="seconds">Since the node started, as all times of this class.</param>
    public static long MinuteOf(double seconds) => (long)(seconds / 60);

    /// <summary>A history whose past has the requests of another one, none of which has failed.</summary>
    public static OperationHistory WithSuccessesOf(OperationHistory other)
    {
        var history = new OperationHistory { _changedAt = other._changedAt };
        history._periods.AddSuccessesOf(other._periods);
        return history;
    }

    public void Add(double now, RequestCount requests, CountedTime time)
    {
        _counted += requests;
        _countedAt = MinuteOf(now);
        if (!time.Counts(now))
        {
            return;
        }

        _changedAt ??= time.HasChange ? now : null;
        _pauses.Add(now, time);
        _acceptedAt = requests.Accepted() > 0 ? now : _acceptedAt;
        _periods.Add(now, requests, time);
    }

    /// <summary>Keeps or drops the requests that were served with the change whose rollout has ended.</summary>
    public void EndChange(bool wasTakenBack)
    {
        _periods.Remove(start => wasTakenBack && start >= _changedAt);
        _changedAt = null;
    }

    /// <summary>Forgets what is older than an hour. Returns false if there has been no request since.</summary>
    public bool Trim(long minute)
    {
        _periods.Remove(start => minute - MinuteOf(start) > KeptMinutes);
        return minute - _countedAt <= KeptMinutes;
    }

    /// <param name="turn">The seconds that an operation may have to wait for room in a report; 0 if reports have room for all.</param>
    public OperationTotals Describe(string name, double now, CountedTime time, double turn = 0)
    {
        var (began, minutes) = _periods.FindBaseline(now, time);
        var (usual, latest) = new FailureEstimate(minutes).Find();
        var pause = turn == 0 ? 0 : Math.Max(_pauses.Limit, _pauses.IsKnown ? 0 : turn);
        var pace = new PaceEstimate(minutes, time, began, now).Find(_acceptedAt, pause, MinuteOf(now) - KeptMinutes);
        return new(name, _counted, usual, latest) { Pace = pace };
    }

    /// <summary>As <see cref="Describe"/>, but an outage counts as usual.</summary>
    public OperationTotals Sum(string name, double now, CountedTime time) =>
        new(name, _counted, RequestCount.Sum(_periods.FindBaseline(now, time).Minutes.Select(one => one.Requests)), default);
}
