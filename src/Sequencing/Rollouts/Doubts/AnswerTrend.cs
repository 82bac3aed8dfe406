using Quicksilver.Core;
using static Quicksilver.Sequencing.BakeTimes;

namespace Quicksilver.Sequencing;

/// <summary>Compares the answers that an operation or an application gets in a ring with their pace before the change.</summary>
/// <param name="usual">The successes and the other answers of a minute.</param>
/// <param name="successesOf">Says which answers count as successes.</param>
internal sealed class AnswerTrend(
    (double Successes, double Others) usual, Func<RequestCount, long> successesOf, RequestSeries withChange, RequestSeries elsewhere)
{
    /// <summary>The highest probability that chance alone makes so few successes, for all operations of an application together.</summary>
    private const double FalseAlarmRate = 0.01;

    /// <summary>A period is long enough if it should have had this many successes.</summary>
    private const int EnoughSuccesses = 40;

    /// <summary>After twice this time, the traffic before the change no longer says how many callers to expect.</summary>
    private const long DriftMilliseconds = 10 * Minute;

    private long? _collapsedSince;

    /// <summary>The share of its callers that the operation still had a while ago, whatever answers they got.</summary>
    private double _traffic = 1;

    /// <summary>The share of successes before the change.</summary>
    public double UsualShare => usual.Successes / (usual.Successes + usual.Others);

    public long SuccessesOf(RequestCount count) => successesOf(count);

    /// <summary>
    /// Returns the start of a period up to now in which successes have collapsed and other answers have taken their place, or null.
    /// </summary>
    /// <param name="tests">How many such comparisons share the rate of false alarms.</param>
    public long? FindCollapse(BakeTimes times, int tests)
    {
        if (times.Now - times.Watched >= 2 * DriftMilliseconds)
        {
            var requests = CountOf(times.Now - (2 * DriftMilliseconds), times.Now - DriftMilliseconds).Total;
            _traffic = Math.Min(1, requests / Math.Max(1, (usual.Successes + usual.Others) * DriftMilliseconds / Minute));
        }

        var calm = StartOf(times.Calm, times);
        var latest = StartOf(Minute, times);
        long? start = null;
        if (HasCollapsed(calm, times.Now, tests))
        {
            start = calm;
        }
        else if (HasCollapsed(latest, times.Now, tests))
        {
            start = latest;
        }
        else if (IsMostlyLost(latest, times.Now) && HasCollapsed(times.Watched, times.Now, tests))
        {
            start = times.Watched;
        }

        _collapsedSince = start is null || IsShared(calm) ? null : _collapsedSince ?? times.Now;
        return start;
    }

    /// <summary>True if a collapse is the ring's own, goes on, and is no short outage.</summary>
    public bool HasLasted(BakeTimes times)
    {
        var beganWithChange = times.Watched - times.Changed < Minute && times.Now - times.Watched >= Minute
            && times.Thirds.All(third => IsMostlyLost(third.Start, third.End));
        return _collapsedSince is { } since && IsMostlyLost(StartOf(Minute, times), times.Now)
            && (beganWithChange || times.Now - since >= LateCollapseMilliseconds);
    }

    /// <summary>True if regions without the change have had at least half the ring's rise of answers that were not successful.</summary>
    public bool IsShared(long start)
    {
        double RiseOf(RequestCount count) => UsualShare - ((double)successesOf(count) / Math.Max(1, count.Total));

        var others = elsewhere.Since(start);
        return others.Total > successesOf(others) && 2 * RiseOf(others) >= RiseOf(withChange.Since(start));
    }

    /// <summary>
    /// Bots lower the share of successes but not their number, and callers who leave lower the number but add no other answers. So a
    /// collapse needs all three: less than half the number and half the share, and other answers for a quarter of what is missing.
    /// </summary>
    private bool HasCollapsed(long start, long end, int tests)
    {
        var count = CountOf(start, end);
        var expected = ExpectedIn(start, end);
        var successes = successesOf(count);
        if (!IsMostlyLost(start, end) || 2.0 * successes >= count.Total * UsualShare)
        {
            return false;
        }

        // The logarithm of the likelihood ratio between the counted pace and half the usual one, for arrivals of a Poisson process.
        var half = expected / 2;
        var evidence = half - successes + (successes == 0 ? 0 : successes * Math.Log(successes / half));
        var addedOthers = count.Total - successes - (usual.Others * (end - start) / Minute);
        return evidence > Math.Log(tests / FalseAlarmRate) && 4 * addedOthers >= expected - successes;
    }

    private bool IsMostlyLost(long start, long end) => 2 * successesOf(CountOf(start, end)) < ExpectedIn(start, end);

    private double ExpectedIn(long start, long end) => _traffic * usual.Successes * (end - start) / Minute;

    private RequestCount CountOf(long start, long end) => withChange.Between(start, end + 1);

    /// <summary>The start of the latest period that has at least a duration, and is long enough for the operation.</summary>
    private long StartOf(long duration, BakeTimes times)
    {
        var enough = Math.Min(times.Now - times.Watched, EnoughSuccesses * Minute / Math.Max(0.01, usual.Successes));
        return Math.Max(times.Watched, times.Now - Math.Max(duration, (long)enough));
    }
}
