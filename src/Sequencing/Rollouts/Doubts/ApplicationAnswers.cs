using Quicksilver.Model;
using static Quicksilver.Sequencing.BakeTimes;

namespace Quicksilver.Sequencing;

/// <param name="HasLasted">True for a collapse with which a strict plan takes the change back.</param>
internal sealed record AnswerFinding(RolloutDoubt Doubt, bool HasLasted = false);

/// <summary>
/// Finds the harm to one application in one ring that <see cref="OperationJudge"/> does not act on: answers that are not failures in the
/// place of successes, and failures that are too few for its test (docs/internals/design/rollouts.md).
/// </summary>
internal sealed class ApplicationAnswers
{
    private const double NearlyAll = 0.9;

    /// <summary>This many refusals are more than a mistyped password.</summary>
    private const int MinRefusals = 5;

    /// <summary>An operation with this many times its usual requests has new callers.</summary>
    private const int Surge = 10;

    private const int MinFailuresOfSurge = 20;

    /// <summary>It makes two failures of two a doubt if none is known from before, and needs more failures otherwise.</summary>
    private const int TestsOfFailing = 20;

    /// <summary>An application that should have had this many successes has not become idle by chance.</summary>
    private const int MinSuccessesOfSilence = 50;

    /// <summary>The counts of an application with many operations take turns in the reports, so a short gap proves nothing.</summary>
    private const int MinutesOfVanishing = 3;

    private readonly int _ring;
    private readonly string _name;
    private readonly bool _knowsAllOperations;
    private readonly AnswerTrend _all;
    private readonly Dictionary<string, AnswerTrend> _trends;
    private readonly Dictionary<string, OperationJudge> _judges = [];

    public ApplicationAnswers(int ring, string name, List<ApplicationBaseline> baselines)
    {
        _ring = ring;
        _name = name;
        _knowsAllOperations = baselines.Count > 0 && baselines.TrueForAll(one => one.HasAllPaces || one.Requests is null);
        _trends = baselines.SelectMany(one => one.Paces ?? []).GroupBy(pair => pair.Key, pair => pair.Value)
            .ToDictionary(all => all.Key, all => new AnswerTrend(OperationPace.Sum(all)!, new(), new()));

        // If successes come and go, those that are missing may have nothing to do with the errors of another operation.
        var pace = _trends.Remove("", out var whole) ? whole.Pace : OperationPace.None;
        _all = new(pace with { Successes = pace.SteadySuccesses }, new(), new());
    }

    /// <summary>The requests of all named operations with the change.</summary>
    public RequestCount All => _all.WithChange.All;

    /// <summary>True if most of the latest requests of an operation have succeeded.</summary>
    public bool HasRecovered(string operation, BakeTimes times)
    {
        var series = operation.Length == 0 ? _all.WithChange : _judges.GetValueOrDefault(operation)?.WithChange;
        var latest = series?.Since(series.Extend(times.Now - Minute, MinRefusals)) ?? default;
        return latest.Successes() > latest.Unsuccessful();
    }

    public void Add(OperationJudge judge)
    {
        _judges[judge.Name] = judge;
        if (_trends.TryGetValue(judge.Name, out var trend))
        {
            _trends[judge.Name] = new(trend.Pace, judge.WithChange, judge.Elsewhere);
        }
    }

    public void Add(long now, RequestCount requests) => _all.WithChange.Add(now, requests);

    public void AddElsewhere(long now, RequestCount requests) => _all.Elsewhere.Add(now, requests);

    /// <param name="isBaking">True if the application runs in the ring that bakes, whose counts go back to the change.</param>
    public List<AnswerFinding> Judge(BakeTimes times, bool isBaking)
    {
        var findings = new List<AnswerFinding>();
        foreach (var operation in _trends.Keys.Union(_judges.Keys).Where(name => name.Length > 0))
        {
            var trend = _trends.GetValueOrDefault(operation);
            var finding = trend is null ? null : FindCollapse(operation, trend, times);
            finding ??= trend is not null && isBaking ? FindVanishing(operation, trend, times) : null;
            finding ??= _judges.TryGetValue(operation, out var judge) ? FindFailing(judge, trend, times, isBaking) : null;
            if (finding is not null)
            {
                findings.Add(finding);
            }
        }

        // All requests together are named only where no single operation tells as much.
        var whole = FindCollapse("", _all, times) ?? (isBaking ? FindSilence(times) : null);
        if (whole is not null && !findings.Exists(one => one.Doubt.Kind == DoubtKind.Collapsed && (one.HasLasted || !whole.HasLasted)))
        {
            findings.Add(whole);
        }

        return findings;
    }

    private AnswerFinding? FindCollapse(string operation, AnswerTrend trend, BakeTimes times)
    {
        if (trend.FindCollapse(times, _trends.Count + 1) is not { } start)
        {
            return null;
        }

        var count = trend.WithChange.Since(start);
        var usual = 100 * trend.Pace.Successes / (trend.Pace.Successes + trend.Pace.Others);
        var shared = trend.IsShared(start) ? ", as they have in regions without the change" : "";
        var text = $"successful answers{Of(operation)} have collapsed in ring {_ring}{shared}: {count.Successes()} of {count.Total} "
            + $"requests succeeded, and {usual:0} % before the change; {DescribeOthers(count)}";

        // Where failures have taken the place of successes, their own rules tell an outage from a bad change.
        var isLeftToFailures = _judges.GetValueOrDefault(operation)?.Verdict > OperationVerdict.Usual && 2 * count.Failed > count.Total;
        return Found(DoubtKind.Collapsed, operation, text) with { HasLasted = trend.HasLasted(times) && !isLeftToFailures };
    }

    /// <summary>The requests of a route that was deleted get their 404 from another operation.</summary>
    private AnswerFinding? FindVanishing(string operation, AnswerTrend trend, BakeTimes times)
    {
        if (!trend.HasVanished(times) || _all.IsShared(times.Watched))
        {
            return null;
        }

        // A route that was renamed has its successes under a new name.
        var moved = _judges.Values.Where(one => one.Name.Length > 0 && !_trends.ContainsKey(one.Name))
            .Sum(one => one.WithChange.All.Successes());
        var expected = trend.Pace.SteadySuccesses * times.Minutes;
        var isReplaced = 2 * _all.AddedOthers(times.Watched, times.Now) >= expected
            && times.Thirds.All(third => _all.AddedOthers(third.Start, third.End) >= expected / 12);
        if (!isReplaced || 2 * moved >= expected)
        {
            return null;
        }

        var text = $"successful answers{Of(operation)} have collapsed in ring {_ring}: it had {trend.WithChange.All.Total} requests "
            + $"in place of about {expected:0}, and of all requests, {DescribeOthers(All)}";
        return Found(DoubtKind.Collapsed, operation, text) with { HasLasted = times.Minutes >= MinutesOfVanishing };
    }

    /// <summary>Callers may have left for a reason of their own, so only a person can decide.</summary>
    private AnswerFinding? FindSilence(BakeTimes times)
    {
        var expected = _all.Pace.SteadySuccesses * times.Minutes;
        var counted = Math.Max(All.Total, _judges.GetValueOrDefault("")?.WithChange.All.Total ?? 0);
        if (times.Minutes < 1 || expected < MinSuccessesOfSilence || 10 * counted >= expected)
        {
            return null;
        }

        var text = $"successful answers have collapsed in ring {_ring}: it had {counted} requests in place of about {expected:0}";
        return Found(DoubtKind.Collapsed, "", text);
    }

    private AnswerFinding? FindFailing(OperationJudge judge, AnswerTrend? trend, BakeTimes times, bool isBaking)
    {
        var count = judge.WithChange.All;
        if (count.FailureRate() >= NearlyAll)
        {
            var isNew = FailureRise.IsSuspect(count, judge.Baseline, TestsOfFailing) && judge.Baseline.FailureRate() < 0.5;
            var isSurge = count.Failed >= MinFailuresOfSurge && count.Failed >= Surge * trend?.Pace.Others * times.Minutes;
            var text = $"{count.Failed} of {count.Total} requests to {judge.Name} failed in ring {_ring}";
            return isNew || isSurge ? Found(DoubtKind.Failing, judge.Name, text) : null;
        }

        return isBaking && IsNewlyRefused(judge, trend, times)
            ? Found(DoubtKind.Failing, judge.Name, $"no request to {judge.Name} succeeded in ring {_ring}: {DescribeOthers(count)}")
            : null;
    }

    /// <summary>For an operation that is new, or has too few requests to show a collapse.</summary>
    private bool IsNewlyRefused(OperationJudge judge, AnswerTrend? trend, BakeTimes times)
    {
        var count = judge.WithChange.All;
        var isSteady = times.Thirds.All(third => judge.WithChange.Between(third.Start, third.End + 1).ClientErrors > 0);
        var isShared = judge.Elsewhere.All.ClientErrors > judge.Elsewhere.All.Successes();
        if (count.Successes() > 0 || count.ClientErrors < Math.Max(MinRefusals, count.Redirects) || !isSteady || isShared)
        {
            return false;
        }

        if (trend is not { Pace: { } pace } || pace == OperationPace.None)
        {
            // Bots ask for paths without a route, and they do not begin with the change.
            var beganWithChange = judge.WithChange.Between(times.Watched, times.Watched + Minute).Total > 0;
            return _knowsAllOperations && judge.Name != RequestCounter.Others && beganWithChange;
        }

        return pace.Successes > pace.Others && count.Total < Surge * Math.Max(1, pace.Successes * times.Minutes);
    }

    private AnswerFinding Found(DoubtKind kind, string operation, string text) =>
        new(new(_ring, kind, $"in application {_name}, {text}") { Application = _name, Operation = operation });

    private static string Of(string operation) => operation.Length == 0 ? "" : $" of {operation}";

    private static string DescribeOthers(RequestCount count)
    {
        (long Count, string What)[] kinds =
            [(count.ClientErrors, "got a client error"), (count.Redirects, "were redirected"), (count.Failed, "failed")];
        return string.Join(" and ", kinds.Where(one => one.Count > 0).Select(one => $"{one.Count} {one.What}"));
    }
}
