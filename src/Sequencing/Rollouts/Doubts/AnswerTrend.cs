using Quicksilver.Model;
using static Quicksilver.Sequencing.BakeTimes;

namespace Quicksilver.Sequencing;

/// <summary>Compares the answers that an operation or an application gets in a ring with their pace before the change.</summary>
internal sealed class AnswerTrend(OperationPace pace, RequestSeries withChange, RequestSeries elsewhere)
{
    /// <summary>The highest probability that chance alone makes so few successes, for all operations of an application together.</summary>
    private const double FalseAlarmRate = 0.01;

    /// <summary>A period is long enough if it should have had this many successes.</summary>
    private const int EnoughSuccesses = 40;

    /// <summary>An operation that should have had this many successes has not lost them by chance.</summary>
    private const int MinVanishedSuccesses = 20;

    /// <summary>A collapse that began later than the change must last this long, as a rise of failures must.</summary>
    private const long LateCollapseMilliseconds = 3 * Minute;

    private long? _collapsedSince;

    public OperationPace Pace => pace;

    public RequestSeries WithChange => withChange;

    public RequestSeries Elsewhere => elsewhere;

    /// <summary>
    /// Returns the start of a period up to now in which successes have collapsed and other answers have taken their place, or null.
    /// </summary>
    /// <param name="tests">How many such comparisons share the rate of false alarms.</param>
    public long? FindCollapse(BakeTimes times, int tests)
    {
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

    /// <summary>True if steady successes have all but stopped since the change.</summary>
    public bool HasVanished(BakeTimes times)
    {
        var expected = pace.SteadySuccesses * times.Minutes;
        return times.Minutes >= 1 && expected >= MinVanishedSuccesses && 10 * withChange.All.Total < expected;
    }

    /// <summary>How many more answers than usual were not successful in a period.</summary>
    public double AddedOthers(long start, long end) => CountOf(start, end).Unsuccessful() - (pace.Others * (end - start) / Minute);

    /// <summary>True if regions without the change have had at least half the ring's rise of answers that were not successful.</summary>
    public bool IsShared(long start)
    {
        static double ShareOf(RequestCount count) => (double)count.Unsuccessful() / Math.Max(1, count.Total);

        var usual = pace.Others == 0 ? 0 : pace.Others / (pace.Others + pace.Successes);
        var others = elsewhere.Since(start);
        return others.Unsuccessful() > 0 && 2 * (ShareOf(others) - usual) >= ShareOf(withChange.Since(start)) - usual;
    }

    /// <summary>
    /// Bots lower the share of successes but not their number, and callers who leave lower the number but add no other answers. So a
    /// collapse needs all three: less than half the number and half the share, and other answers for a quarter of what is missing.
    /// </summary>
    private bool HasCollapsed(long start, long end, int tests)
    {
        var count = CountOf(start, end);
        var expected = ExpectedIn(start, end);
        var successes = count.Successes();
        if (!IsMostlyLost(start, end) || 2.0 * successes * (pace.Successes + pace.Others) >= count.Total * pace.Successes)
        {
            return false;
        }

        // The logarithm of the likelihood ratio between the counted pace and half the usual one, for arrivals of a Poisson process.
        var half = expected / 2;
        var evidence = half - successes + (successes == 0 ? 0 : successes * Math.Log(successes / half));
        return evidence > Math.Log(tests / FalseAlarmRate) && 4 * AddedOthers(start, end) >= expected - successes;
    }

    private bool IsMostlyLost(long start, long end) => 2 * CountOf(start, end).Successes() < ExpectedIn(start, end);

    private double ExpectedIn(long start, long end) => pace.Successes * (end - start) / Minute;

    private RequestCount CountOf(long start, long end) => withChange.Between(start, end + 1);

    /// <summary>The start of the latest period that has at least a duration, and is long enough for the operation.</summary>
    private long StartOf(long duration, BakeTimes times)
    {
        var enough = Math.Min(times.Now - times.Watched, EnoughSuccesses * Minute / Math.Max(0.01, pace.Successes));
        return Math.Max(times.Watched, times.Now - Math.Max(duration, (long)enough));
    }
}
