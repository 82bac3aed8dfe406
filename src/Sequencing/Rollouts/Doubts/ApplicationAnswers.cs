using Quicksilver.Core;
using Quicksilver.Model;
using static Quicksilver.Sequencing.BakeTimes;

namespace Quicksilver.Sequencing;

/// <param name="HasLasted">True for a collapse with which a strict plan takes the change back.</param>
/// <param name="MayLast">True for a collapse that needs no person, because it either ends or takes the change back.</param>
internal sealed record AnswerFinding(RolloutDoubt Doubt, bool HasLasted = false, bool MayLast = false)
{
    /// <summary>True if any plan takes the change back, as for a new kind of exception that no person has accepted.</summary>
    public bool IsBinding { get; init; }
}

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

    private readonly int _ring;
    private readonly string _name;
    private readonly bool _knowsAllOperations;
    private readonly OperationAnswers _all;
    private readonly Dictionary<string, OperationAnswers> _operations;
    private readonly Dictionary<string, OperationJudge> _judges = [];

    public ApplicationAnswers(int ring, string name, List<ApplicationBaseline> baselines)
    {
        _ring = ring;
        _name = name;
        _knowsAllOperations = baselines.Count > 0 && baselines.TrueForAll(one => one.HasAllPaces || one.Requests is null);
        _operations = baselines.SelectMany(one => one.Paces ?? []).GroupBy(pair => pair.Key, pair => pair.Value)
            .ToDictionary(all => all.Key, all => new OperationAnswers(all.Key, OperationPace.Sum(all)!, new(), new()));
        _all = _operations.Remove("", out var whole) ? whole : new("", OperationPace.None, new(), new());
    }

    /// <summary>What a strict plan should wait for at the end of its bake, or null.</summary>
    public string? Awaited { get; private set; }

    /// <summary>The requests of all named operations with the change.</summary>
    public RequestCount All => _all.WithChange.All;

    /// <summary>True if an operation turned callers away before the change, and is not known to do so at least half as often with it.</summary>
    /// <param name="minutes">For which requests have been counted with the change.</param>
    public bool WasRepaired(double minutes) => _operations.Values.Any(one => one.Pace.Lately > MinRefusals
        && one.Name != RequestCounter.Others
        && 2 * (one.WithChange.All.Total - one.WithChange.All.Successes()) <= one.Pace.Lately * minutes);

    /// <summary>True if most of the latest requests of an operation have succeeded.</summary>
    public bool HasRecovered(string operation, BakeTimes times)
    {
        if (operation.Length == 0 && FindManyRefused(times) is not null)
        {
            return false;
        }

        var series = operation.Length == 0 ? _all.WithChange : _judges.GetValueOrDefault(operation)?.WithChange;
        var latest = series?.Since(series.Extend(times.Now - Minute, MinRefusals)) ?? default;
        var pace = _operations.GetValueOrDefault(operation)?.Pace ?? _all.Pace;
        return 2 * (pace.Redirects > pace.Successes ? latest.Accepted() : latest.Successes()) > latest.Total;
    }

    public void Add(OperationJudge judge)
    {
        _judges[judge.Name] = judge;
        if (judge.Name.Length > 0)
        {
            var pace = _operations.GetValueOrDefault(judge.Name)?.Pace ?? OperationPace.None;
            _operations[judge.Name] = new(judge.Name, pace, judge.WithChange, judge.Elsewhere);
        }
    }

    public void Add(string operation, long now, RequestCount requests) => _all.WithChange.Add(now, ForSum(operation, requests));

    public void AddElsewhere(string operation, long now, RequestCount requests) => _all.Elsewhere.Add(now, ForSum(operation, requests));

    /// <param name="isBaking">True if the application runs in the ring that bakes, whose counts go back to the change.</param>
    public List<AnswerFinding> Judge(BakeTimes times, bool isBaking)
    {
        var findings = new List<AnswerFinding>();
        var vanished = new VanishedOperations(_operations.Values, times);
        foreach (var operation in _operations.Values)
        {
            var finding = FindCollapse(operation, times);
            finding ??= isBaking && vanished.Find(operation) is { } lost ? Describe(operation, lost, times) : null;
            finding ??= _judges.TryGetValue(operation.Name, out var judge) ? FindFailing(judge, operation.Pace, times, isBaking) : null;
            if (finding is not null)
            {
                findings.Add(finding);
            }
        }

        // If successes come and go, those that are missing may have nothing to do with the errors of another operation.
        var whole = FindCollapse(_all, times);
        var isReplaced = _all.Pace.Active > 0 && new Replacement(_all, times.Watched, _all.Pace.Active / 2, times).IsClear();
        if (_all.Pace.Steady == 0 && !isReplaced)
        {
            whole = null;
        }

        // All requests together are named only where no single operation tells as much.
        whole ??= isBaking ? FindSilence(times) : null;
        whole ??= isBaking && findings.Count == 0 ? FindManyRefused(times) : null;
        if (whole is not null && !findings.Exists(one => one.Doubt.Kind == DoubtKind.Collapsed && (one.HasLasted || !whole.HasLasted)))
        {
            findings.Add(whole);
        }

        var isTooEarly = isBaking && times.Now >= times.End && _operations.Values.Append(_all).Any(vanished.IsTooEarlyFor);
        Awaited = isTooEarly ? $"enough answers of application {_name} to judge the change" : null;
        return findings;
    }

    /// <summary>In the sum of all operations, the redirects of a form and of a new operation count as successes.</summary>
    private RequestCount ForSum(string operation, RequestCount requests)
    {
        var pace = _operations.GetValueOrDefault(operation)?.Pace ?? OperationPace.None;
        return operation == RequestCounter.Others || pace.Successes > pace.Redirects ? requests : requests with { Redirects = 0 };
    }

    private AnswerFinding? FindCollapse(OperationAnswers operation, BakeTimes times) =>
        operation.Trends.Select(trend => FindCollapse(operation, trend, times)).OfType<AnswerFinding>().MaxBy(one => one.HasLasted);

    private AnswerFinding? FindCollapse(OperationAnswers operation, AnswerTrend trend, BakeTimes times)
    {
        if (trend.FindCollapse(times, _operations.Count + 1) is not { } start)
        {
            return null;
        }

        var count = operation.WithChange.Since(start);
        var successes = trend.SuccessesOf(count);
        var shared = trend.IsShared(start) ? ", as they have in regions without the change" : "";
        var others = DescribeOthers(successes > count.Successes() ? count with { Redirects = 0 } : count);
        var text = $"successful answers{Of(operation.Name)} have collapsed in ring {_ring}{shared}: {successes} of {count.Total} "
            + $"requests succeeded, and {100 * trend.UsualShare:0} % before the change; {others}";

        // Where failures have taken the place of successes, their own rules tell an outage from a bad change.
        var verdict = _judges.GetValueOrDefault(operation.Name)?.Verdict;
        var isLeftToFailures = verdict > OperationVerdict.Usual && 2 * count.Failed > count.Total;
        return Found(DoubtKind.Collapsed, operation.Name, text) with
        {
            HasLasted = trend.HasLasted(times) && !isLeftToFailures, MayLast = shared.Length == 0,
        };
    }

    private AnswerFinding Describe(OperationAnswers operation, VanishedOperation lost, BakeTimes times)
    {
        var text = $"successful answers{Of(operation.Name)} have collapsed in ring {_ring}: it had "
            + $"{operation.WithChange.Since(lost.Since).Total} requests in place of about {lost.Expected:0}, "
            + $"and of the requests to {lost.Receiver.Name}, {DescribeOthers(lost.Receiver.WithChange.Since(lost.Since))}";
        var duration = lost.Since - times.Changed < Minute ? Minute : LateCollapseMilliseconds;
        return Found(DoubtKind.Collapsed, operation.Name, text) with
        {
            HasLasted = lost.IsProven && times.Now - lost.Since >= duration, MayLast = lost.IsProven,
        };
    }

    /// <summary>Callers may have left for a reason of their own, so only a person can decide.</summary>
    private AnswerFinding? FindSilence(BakeTimes times)
    {
        var expected = _all.Pace.Steady * times.Minutes;
        var counted = Math.Max(All.Total, _judges.GetValueOrDefault("")?.WithChange.All.Total ?? 0);
        if (times.Minutes < 1 || expected < MinSuccessesOfSilence || 10 * counted >= expected)
        {
            return null;
        }

        var text = $"successful answers have collapsed in ring {_ring}: it had {counted} requests in place of about {expected:0}";
        return Found(DoubtKind.Collapsed, "", text);
    }

    /// <summary>For a quiet application, whose static files or probes have more requests than all its pages.</summary>
    private AnswerFinding? FindManyRefused(BakeTimes times)
    {
        var called = _operations.Values.Where(one => one.WithChange.All.Total > 0 && one.Pace.Successes > one.Pace.Errors).ToList();
        var refused = called.FindAll(one => one.WithChange.All.ClientErrors == one.WithChange.All.Total);
        var goesOn = times.Thirds.Count(third => refused.Exists(one => one.WithChange.Between(third.Start, third.End + 1).Total > 0)) >= 2;
        var text = $"all requests to {refused.Count} of {called.Count} operations got a client error in ring {_ring}";
        return goesOn && refused.Count >= MinRefusals && 3 * refused.Count >= 2 * called.Count ? Found(DoubtKind.Failing, "", text) : null;
    }

    private AnswerFinding? FindFailing(OperationJudge judge, OperationPace pace, BakeTimes times, bool isBaking)
    {
        var count = judge.WithChange.All;
        if (count.FailureRate() >= NearlyAll)
        {
            var isNew = FailureRise.IsSuspect(count, judge.Baseline, TestsOfFailing) && judge.Baseline.FailureRate() < 0.5;
            var isSurge = count.Failed >= MinFailuresOfSurge && pace != OperationPace.None
                && count.Failed >= Surge * Math.Max(pace.Errors, pace.Lately) * times.Minutes;
            var text = $"{count.Failed} of {count.Total} requests to {judge.Name} failed in ring {_ring}";
            return isNew || isSurge ? Found(DoubtKind.Failing, judge.Name, text) : null;
        }

        return isBaking && IsNewlyRefused(judge, pace, times)
            ? Found(DoubtKind.Failing, judge.Name, $"no request to {judge.Name} succeeded in ring {_ring}: {DescribeOthers(count)}")
            : null;
    }

    /// <summary>For an operation that is new, or has too few requests to show a collapse.</summary>
    private bool IsNewlyRefused(OperationJudge judge, OperationPace pace, BakeTimes times)
    {
        // The redirects of a page that used to answer send its callers away, as to a page for signing in.
        var countsRedirects = pace.Successes > Surge * pace.Redirects;
        long RefusalsOf(RequestCount count) => count.ClientErrors + (countsRedirects ? count.Redirects : 0);

        var all = judge.WithChange.All;
        var goesOn = times.Thirds.Count(third => RefusalsOf(judge.WithChange.Between(third.Start, third.End + 1)) > 0) >= 2;
        var elsewhere = RefusalsOf(judge.Elsewhere.All);
        var isShared = 2 * elsewhere > judge.Elsewhere.All.Total && Surge * elsewhere > all.Total;
        if (all.Successes() > 0 || RefusalsOf(all) < Math.Max(MinRefusals, NearlyAll * (all.Total - all.Failed)) || !goesOn || isShared)
        {
            return false;
        }

        // Bots ask for paths without a route.
        if (judge.Name == RequestCounter.Others || (pace == OperationPace.None && !_knowsAllOperations))
        {
            return false;
        }

        return pace.Successes + pace.Redirects > pace.Errors || all.Total >= Surge * Math.Max(pace.Errors, pace.Lately) * times.Minutes;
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
