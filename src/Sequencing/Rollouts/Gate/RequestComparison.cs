using System.Globalization;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>
/// Compares the share of failed requests of one application in one ring with its share before the change
/// (docs/internals/design/rollouts.md). Times are log times in milliseconds.
/// </summary>
/// <param name="before">The requests of the hour before the change.</param>
internal sealed class RequestComparison(string application, RequestCount before)
{
    /// <summary>Instances report once in this time.</summary>
    private const long SliceMilliseconds = 10_000;

    /// <summary>More than twice the slices that an outage of 30 s touches, so that such a burst is the smaller part.</summary>
    private const int MinSlices = 9;

    /// <summary>An hour. In a longer bake, the oldest slices are dropped.</summary>
    private const int MaxSlices = 360;

    private readonly Dictionary<string, RequestCount> _last = [];
    private readonly List<RequestCount> _slices = [];
    private long _slice;

    /// <summary>The requests with the change, without bursts of failures.</summary>
    private RequestCount _steady;

    /// <summary>True if more requests fail, but that may still be chance or a burst.</summary>
    public bool IsSuspect => IsWorse(points: 0.75, failures: 5, deviations: 0);

    private double Rise => _steady.FailureRate() - before.FailureRate();

    /// <param name="counted">The sum of what the instances in the region have counted since their starts.</param>
    /// <param name="isUsable">False if the sum may have changed for another reason than requests with the change.</param>
    public void Observe(string region, RequestCount counted, bool isUsable, long now)
    {
        var hadCount = _last.Remove(region, out var last);
        if (!isUsable)
        {
            return;
        }

        _last[region] = counted;
        var added = new RequestCount(counted.Total - last.Total, counted.Failed - last.Failed);
        if (!hadCount || added.Total <= 0 || added != added.Bounded())
        {
            return;
        }

        if (_slices.Count == 0 || now / SliceMilliseconds != _slice)
        {
            _slices.RemoveRange(0, _slices.Count == MaxSlices ? 1 : 0);
            _slices.Add(default);
        }

        (_slices[^1], _slice) = (_slices[^1] + added, now / SliceMilliseconds);
    }

    /// <summary>To be called after the regions were observed. Null unless the change must be taken back.</summary>
    /// <param name="isLastChance">True if the bake is not extended any further, so that the likelier explanation counts.</param>
    public string? Judge(int ring, bool isLastChance)
    {
        _steady = WithoutBursts();
        var hasFailed = _slices.Count >= MinSlices
            && (IsWorse(points: 2, failures: 10, deviations: 5) || (isLastChance && IsWorse(points: 2.75, failures: 10, deviations: 2.5)));
        return !hasFailed ? null : string.Create(
            CultureInfo.InvariantCulture,
            $"in application {application}, {100 * _steady.FailureRate():0.0} % of {_steady.Total} requests failed in ring {ring}, "
            + $"and {100 * before.FailureRate():0.0} % before the change");
    }

    /// <summary>True if the rise is at least so many percentage points, further failures, and standard deviations.</summary>
    private bool IsWorse(double points, int failures, double deviations)
    {
        var pooled = (_steady + before).FailureRate();
        return _steady.Total > 0 && Rise * 100 >= points && Rise * _steady.Total >= failures
            && Rise >= deviations * Math.Sqrt(pooled * (1 - pooled) * ((1.0 / _steady.Total) + (1.0 / before.Total)));
    }

    /// <summary>Leaves out the slices that fail far more than the better half does.</summary>
    private RequestCount WithoutBursts()
    {
        var sorted = _slices.OrderBy(slice => slice.FailureRate()).ToList();
        var kept = RequestCount.Sum(sorted.Take((sorted.Count / 2) + 1));
        foreach (var slice in sorted.Skip((sorted.Count / 2) + 1))
        {
            var expected = slice.Total * Math.Max(kept.FailureRate(), before.FailureRate());
            kept += slice.Failed <= expected + (2.5 * Math.Sqrt(expected)) + 2 ? slice : default;
        }

        return kept;
    }
}
