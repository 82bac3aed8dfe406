using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// Says whether more requests fail than in a baseline. The test is Chernoff's stopping rule for two Bernoulli samples, with the threshold
/// of Garivier and Kaufmann ("Optimal Best Arm Identification with Fixed Confidence", 2016), which holds however often one looks.
/// </summary>
internal static class FailureRise
{
    /// <summary>The highest probability that chance alone makes a rise clear, for all operations together.</summary>
    private const double FalseAlarmRate = 0.01;

    /// <summary>A rise matters if it doubles the odds of a failure, and adds half a percentage point to that.</summary>
    private const double OddsFactor = 2;

    private const double Floor = 0.005;
    private const int MinFailures = 5;

    /// <summary>True if the rise is large enough to matter. It may still be chance.</summary>
    public static bool Matters(RequestCount now, RequestCount baseline)
    {
        var usual = baseline.FailureRate();
        return now.FailureRate() > (OddsFactor * usual / (1 - usual + (OddsFactor * usual))) + Floor;
    }

    /// <summary>True if the rise matters, and is no chance.</summary>
    /// <param name="tests">How many such comparisons share the rate of false alarms.</param>
    public static bool IsClear(RequestCount now, RequestCount baseline, int tests = 1) =>
        now.Failed >= MinFailures && Matters(now, baseline)
        && Evidence(now, baseline) > Math.Log(2.0 * (now.Total + baseline.Total) * tests / FalseAlarmRate);

    /// <summary>True if the rise matters, and is unusual enough to wait for more requests.</summary>
    public static bool IsSuspect(RequestCount now, RequestCount baseline, int tests = 1) => Matters(now, baseline) && IsLikely(now, baseline, tests);

    /// <summary>True if there is probably a rise, however small.</summary>
    public static bool IsLikely(RequestCount now, RequestCount baseline, int tests = 1) =>
        now.Failed > 1 && now.FailureRate() > baseline.FailureRate() && Evidence(now, baseline) > Math.Log(10.0 * tests);

    /// <summary>The logarithm of the likelihood ratio between two failure rates and a common one.</summary>
    private static double Evidence(RequestCount now, RequestCount baseline) => Fit(now) + Fit(baseline) - Fit(now + baseline);

    private static double Fit(RequestCount count) => Term(count.Failed, count.Total) + Term(count.Total - count.Failed, count.Total);

    private static double Term(long some, long all) => some <= 0 ? 0 : some * Math.Log((double)some / all);
}
