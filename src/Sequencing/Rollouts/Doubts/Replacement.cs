using Quicksilver.Core;
using static Quicksilver.Sequencing.BakeTimes;

namespace Quicksilver.Sequencing;

/// <summary>
/// Tests whether the unsuccessful answers of one operation are those of the callers that another one has lost, as the 404s of a deleted
/// route are. Bots cause such answers too, but they do not begin in the same moment and with the same pace.
/// </summary>
/// <param name="since">When the callers were lost.</param>
/// <param name="lost">The requests per minute that are missing.</param>
internal readonly struct Replacement(OperationAnswers receiver, long since, double lost, BakeTimes times)
{
    /// <summary>Each instance has reported at least once in this time.</summary>
    public const long ReportMilliseconds = 15_000;

    /// <summary>The length of the period that <see cref="OperationPace.Lately"/> describes.</summary>
    private const long LatelyMilliseconds = 2 * Minute;

    /// <summary>The first period is long enough if it should have had this many requests.</summary>
    private const int RequestsOfOnset = 15;

    /// <summary>How many more answers than usual were not successful.</summary>
    public double Added => AddedIn(since, times.Now);

    /// <summary>For how many milliseconds the answers of a busy receiver may wait for a report, and then arrive in a lump.</summary>
    private double Lag => receiver.Pace.Lately > 0 ? Math.Min(LatelyMilliseconds, 1_000 * receiver.Pace.Pause / 3) : 0;

    private double Expected => lost * (times.Now - since) / Minute;

    /// <summary>True if those answers began at that moment, go on, and are neither chance nor a drift of the traffic.</summary>
    public bool IsClear()
    {
        var duration = Math.Max(Math.Max(3 * ReportMilliseconds, 2 * Lag), RequestsOfOnset * Minute / lost);
        var onset = Math.Min(times.Now, since + (long)duration);
        return 2 * Added >= Expected && Added > Noise() && HasQuarter(since, onset)
            && HasQuarter(times.Now - Math.Max(ReportMilliseconds, (times.Now - since) / 3), times.Now);
    }

    /// <summary>True if there are enough such answers for the lost callers, and their number is not clearly as before.</summary>
    public bool IsPossible() =>
        4 * receiver.WithChange.Since(since).Unsuccessful() >= 3 * Expected && Math.Abs(Added) + Noise() >= Expected;

    private bool HasQuarter(long start, long end) => 4 * AddedIn(start, end) >= lost * (end - start) / Minute;

    /// <summary>Three standard deviations of the count and of its estimate, or a drift by a quarter and one lump.</summary>
    private double Noise()
    {
        var usual = UsualIn(since, times.Now);
        var lump = usual * Lag / (times.Now - since);
        return Math.Max((usual / 4) + lump, 3 * Math.Sqrt(usual * (1 + ((double)(times.Now - since) / LatelyMilliseconds))));
    }

    private double AddedIn(long start, long end) => CountOf(start, end).Unsuccessful() - UsualIn(start, end);

    private double UsualIn(long start, long end)
    {
        // Reports arrive in turns, so the moments before the loss may have some of its answers already.
        var (first, last) = (Math.Max(times.Watched, since - LatelyMilliseconds), since - ReportMilliseconds);
        var perMinute = last - first >= 2 * ReportMilliseconds
            ? (double)CountOf(first, last).Unsuccessful() * Minute / (last - first)
            : receiver.Pace.Lately;

        // The errors of an operation that mostly succeeds grow with its traffic.
        var (successes, others) = (receiver.Pace.Successes, Math.Max(perMinute, receiver.Pace.Errors + receiver.Pace.Redirects));
        var byTraffic = successes > others ? CountOf(start, end).Successes() * others / successes : 0;
        return Math.Max(byTraffic, perMinute * (end - start) / Minute);
    }

    private RequestCount CountOf(long start, long end) => receiver.WithChange.Between(start, end + 1);
}
