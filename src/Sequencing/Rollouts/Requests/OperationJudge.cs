using Quicksilver.Core;
using Quicksilver.Model;
using static Quicksilver.Sequencing.BakeTimes;

namespace Quicksilver.Sequencing;

/// <summary>
/// Judges one operation in one ring (docs/internals/design/rollouts.md). <see cref="FailureRise"/> rules out chance. This class rules out
/// other causes: an outage that ends while the change stays, one that other regions have too, and one that began before the change.
/// </summary>
/// <param name="name">Empty for all requests of an application together.</param>
/// <param name="before">The usual requests before the change.</param>
/// <param name="failing">The latest requests before the change, if they failed more than usual already.</param>
/// <param name="isException">True for a kind of exception. It may be handled and harmless, so it must be new and keep coming.</param>
internal sealed class OperationJudge(string name, RequestCount before, RequestCount? failing, bool isException = false)
{
    /// <summary>A rate of fewer requests says little.</summary>
    private const int FewRequests = 20;

    /// <summary>An operation that has not failed yet is expected to succeed, as if it had answered this many requests.</summary>
    private const int AssumedRequests = 200;

    /// <summary>A few requests count together with this many successes, so that they excuse no steady failures.</summary>
    private const int UnearnedSuccesses = 10;

    /// <summary>Fewer failures can wait for the end of the bake.</summary>
    private const int UrgentFailures = 10;

    /// <summary>An outage of 30 s does not fill this time, and with the delay of reports it stays below a minute.</summary>
    private const long OutageMilliseconds = 40_000;

    private const double NearlyAll = 0.9;

    /// <summary>A smaller rise harms so few callers that the gate can wait longer for it to end.</summary>
    private const double LargeRise = 0.05;

    /// <summary>A recovery is looked for about this often, so one lucky minute must not count as one.</summary>
    private const int RecoveryLooks = 30;

    /// <summary>An exception that was thrown before is expected this many times as often, because traffic and bursts vary.</summary>
    private const int RiseOfKnownException = 20;

    /// <summary>A short past says little about exceptions, so the assumed reports are at most this many times the real ones.</summary>
    private const int AssumedForEachReport = 10;

    private const int MaxPoints = 24;

    private RequestCount? _failing = failing;
    private long? _doubtedSince;

    public string Name => name;

    public RequestSeries WithChange { get; } = new();

    /// <summary>The requests in regions without the change.</summary>
    public RequestSeries Elsewhere { get; } = new();

    /// <summary>What the last verdict has compared with.</summary>
    public RequestCount Baseline { get; private set; }

    public OperationVerdict Verdict { get; private set; }

    /// <summary>How many more client errors there were than before. It decides which operations are shown.</summary>
    public double AddedClientErrors => WithChange.All.ClientErrors - ((double)WithChange.All.Total * before.ClientErrors / Math.Max(1, before.Total));

    /// <param name="operations">How many operations are judged.</param>
    /// <param name="leastRate">A failure rate that is expected even if the baseline is better.</param>
    public void Judge(BakeTimes times, int operations, double leastRate = 0)
    {
        var minute = WithChange.Extend(times.Now - Minute, FewRequests);
        var latest = WithChange.Since(minute);
        if (_failing is { } earlier && times.Now - times.Watched >= Minute
            && FailureRise.IsSuspect(earlier, latest, RecoveryLooks) && !FailureRise.Matters(latest, before))
        {
            // The problem from before the change is over, and excuses no new one. Less than a minute may lack the sick instance.
            _failing = null;
        }

        Baseline = FindBaseline(leastRate);
        var calm = WithChange.Extend(times.Now - times.Calm, FewRequests);
        var recent = WithChange.Since(calm);

        // Failures count only while they go on. Each of the three periods is one more test.
        var whole = Continues(WithChange.All, recent) ? WithChange.All : default;
        RequestCount[] periods = [latest, recent, whole];
        var tests = operations * periods.Length;
        if (!Array.Exists(periods, period => FailureRise.IsClear(period, Baseline, tests)))
        {
            var isSuspect = Array.Exists(periods, period => FailureRise.IsSuspect(period, Baseline, tests));
            _doubtedSince = isSuspect ? _doubtedSince : null;
            Verdict = isSuspect ? OperationVerdict.Suspect : OperationVerdict.Usual;
            return;
        }

        _doubtedSince ??= times.Now;
        var isOver = times.Now >= times.DeadlineOf(_doubtedSince.Value);
        var isShared = IsShared(calm);
        if (isException && (isShared || (isOver && !Continues(WithChange.All, WithChange.Since(times.Now - times.Calm)))))
        {
            Verdict = OperationVerdict.Usual;
        }
        else if (isShared && !FailureRise.Matters(latest, Baseline))
        {
            // The outage has ended although the change is still there, and it was not the ring's own.
            Verdict = isOver ? OperationVerdict.Usual : OperationVerdict.Shared;
        }
        else if (isOver || IsOverwhelming(times))
        {
            Verdict = OperationVerdict.Broken;
        }
        else
        {
            Verdict = isShared ? OperationVerdict.Shared : OperationVerdict.Rising;
        }
    }

    public OperationEvidence Describe(int ring, string application, BakeTimes times)
    {
        static double? PercentOf(RequestCount count) => count.Total == 0 ? null : Math.Round(100 * count.FailureRate(), 2);

        var points = new List<EvidencePoint>();
        var period = Math.Max(Minute / 6, (times.Now - times.Watched + MaxPoints) / MaxPoints);
        for (var from = times.Watched; from <= times.Now; from += period)
        {
            var to = from + period;
            var seconds = (int)((Math.Min(to, times.Now) - times.Changed) / 1_000);
            points.Add(new(seconds, PercentOf(WithChange.Between(from, to)), PercentOf(Elsewhere.Between(from, to))));
        }

        return new(ring, application, name, Verdict, _failing ?? before, WithChange.All, Elsewhere.All, points) { IsException = isException };
    }

    private RequestCount FindBaseline(double leastRate)
    {
        if (isException)
        {
            var reports = Math.Max(before.Total, Math.Min(AssumedRequests, AssumedForEachReport * before.Total));
            return new(reports, (long)Math.Round(reports * Math.Min(1, RiseOfKnownException * before.FailureRate())));
        }

        var known = _failing ?? (before.Total < FewRequests ? before + Elsewhere.All : before);
        var total = known.Failed == 0 || known.Total < FewRequests ? Math.Max(known.Total, AssumedRequests) : known.Total;
        var rate = known.Total < FewRequests ? (double)known.Failed / (known.Total + UnearnedSuccesses) : known.FailureRate();
        return new(total, (long)Math.Round(total * Math.Max(rate, leastRate)));
    }

    /// <summary>The worse the failures are, and the closer to the change they began, the shorter they need to last.</summary>
    private bool IsOverwhelming(BakeTimes times)
    {
        var all = WithChange.All;
        var beganWithChange = times.Watched - times.Changed < Minute && Lasts(times.Watched, times.Now);
        bool HasLasted(long duration, double leastRate)
        {
            var start = WithChange.Extend(times.Now - duration, UrgentFailures);
            var requests = WithChange.Since(start);
            return start >= times.Watched && requests.FailureRate() >= leastRate && FailureRise.Matters(requests, Baseline)
                && (leastRate >= NearlyAll || Lasts(start, times.Now)) && !IsShared(start) && !IsShared(start - Minute);
        }

        return all.Failed >= UrgentFailures
            && ((!isException && (name.Length == 0 || beganWithChange) && HasLasted(OutageMilliseconds, NearlyAll))
                || HasLasted((beganWithChange ? 3 : 6) * Minute, Baseline.FailureRate() + LargeRise)
                || HasLasted(10 * Minute, 0));
    }

    /// <summary>True if the failures of a period are in each third of it, and not in one burst.</summary>
    private bool Lasts(long from, long to)
    {
        var whole = WithChange.Since(from);
        var third = ((to - from) / 3) + 1;
        return Enumerable.Range(0, 3).All(i => Continues(whole, WithChange.Between(from + (i * third), from + ((i + 1) * third))));
    }

    /// <summary>True if a part has at least half the rise of the whole.</summary>
    private bool Continues(RequestCount whole, RequestCount part) => 2 * part.FailureRate() >= whole.FailureRate() + Baseline.FailureRate();

    /// <summary>True if regions without the change have had at least a quarter of the ring's rise.</summary>
    private bool IsShared(long since)
    {
        var (elsewhere, usual) = (Elsewhere.Since(since), before.FailureRate());
        return elsewhere.Failed > 0 && 4 * (elsewhere.FailureRate() - usual) >= WithChange.Since(since).FailureRate() - usual;
    }
}
