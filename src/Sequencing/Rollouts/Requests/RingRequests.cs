using Quicksilver.Core;

namespace Quicksilver.Sequencing;

/// <summary>Judges the requests and exceptions of all applications in one ring that has the change.</summary>
internal sealed class RingRequests
{
    /// <summary>Further operations count only among all requests of their application.</summary>
    private const int MaxOperations = 5_000;

    private const long LookMilliseconds = 1_000;

    /// <summary>An instance that lags for longer must not hide the failures of the others.</summary>
    private const long ReportMilliseconds = 10_000;

    private readonly int _ring;
    private readonly RingStep _step;
    private readonly bool _isCurrent;
    private readonly long _bake;
    private readonly RolloutState _state;
    private readonly ILookup<string, ApplicationBaseline> _baselines;
    private readonly RingExceptions _exceptions;
    private readonly RequestFeed _own;
    private readonly RequestFeed _stable;
    private readonly List<RequestFeed> _laterRings;
    private readonly Dictionary<(string Application, string Operation), OperationJudge> _judges = [];
    private readonly Dictionary<string, ApplicationAnswers> _answers = [];
    private readonly HashSet<string> _changed = [];
    private List<AnswerFinding> _findings = [];
    private BakeTimes? _times;

    /// <param name="isChanged">Says whether the change has a key with one of some prefixes.</param>
    public RingRequests(string name, RolloutState state, int ring, ILookup<string, ApplicationBaseline> baselines, Func<string[], bool> isChanged)
    {
        var plan = state.Plan!;
        bool Counts(string application, string principal, string[] prefixes) =>
            application.Length > 0 && plan.Counts(application, principal) && isChanged(prefixes);

        _ring = ring;
        _state = state;
        _step = state.Steps[ring - 1];
        _isCurrent = ring == state.Ring;
        _bake = (long)plan.BakeOf(ring).TotalMilliseconds;
        _baselines = baselines;
        _exceptions = new(state, ring);
        foreach (var application in baselines)
        {
            AnswersOf(application.Key);
        }

        _own = new(RolloutNames.Ring(name, ring), Counts);
        _stable = new(name, Counts);
        _laterRings =
        [
            .. Enumerable.Range(state.Ring + 1, plan.Rings.Count - state.Ring)
                .Select(later => new RequestFeed(RolloutNames.Ring(name, later), Counts)),
        ];
    }

    /// <summary>Why the change must be taken back, or null.</summary>
    public string? Failure { get; private set; }

    /// <summary>What the ring waits for, or null.</summary>
    public string? Doubt { get; private set; }

    public bool HasRequests => _judges.Values.Any(judge => judge.WithChange.All.Total > 0);

    /// <summary>True if all requests have got a client error, as those of bots do.</summary>
    public bool HasOnlyClientErrors => _answers.Values.Any(one => one.All.Total > 0)
        && _answers.Values.All(one => one.All.ClientErrors == one.All.Total);

    /// <summary>The evidence of harm that the failure rates do not show.</summary>
    public IReadOnlyList<AnswerFinding> Findings => _findings;

    public bool WereRepaired => _answers.Values.Any(one => one.WasRepaired(_times?.Minutes ?? 0));

    public bool IsHurt(string application) => _findings.Exists(one => one.Doubt.Application == application)
        || _judges.Any(pair => pair.Key.Application == application && pair.Value.Verdict > OperationVerdict.Usual);

    /// <summary>True if most of the latest requests of the operation that a doubt is about have succeeded.</summary>
    public bool Refutes(RolloutDoubt doubt) =>
        _times is { } times && _answers.GetValueOrDefault(doubt.Application ?? "")?.HasRecovered(doubt.Operation ?? "", times) == true;

    /// <param name="end">When the bake ends if nothing is in doubt.</param>
    public void Observe(IReadOnlyList<RegionEvidence> regions, long end, long now)
    {
        if (now - _times?.Now < LookMilliseconds && now >= end == _times?.Now >= end)
        {
            return;
        }

        var times = new BakeTimes(_step.Began, _times?.Watched ?? now, end, _bake, now);
        _times = times;
        foreach (var region in regions)
        {
            Count(region, now);
        }

        foreach (var application in _judges.GroupBy(pair => pair.Key.Application, pair => pair.Value))
        {
            Judge([.. application], times);
        }

        var running = regions.SelectMany(_own.RunningIn).ToHashSet();
        _exceptions.Judge(times);
        var answers = _answers.SelectMany(pair => pair.Value.Judge(times, _isCurrent && running.Contains(pair.Key)));
        _findings = [.. answers, .. _exceptions.Findings];

        var worst = _judges.Values.Any(judge => judge.Verdict > OperationVerdict.Usual) ? DescribeRequests().First() : null;
        var isExtended = now >= end && now < end + times.Extension;
        Failure = worst?.Verdict == OperationVerdict.Broken ? worst.Describe() : null;
        Doubt = worst?.Verdict > OperationVerdict.Suspect || isExtended ? worst?.DescribeDoubt() : null;
        Doubt ??= _exceptions.Evidence
            .Find(one => one.Verdict == OperationVerdict.Rising || (one.Verdict == OperationVerdict.Suspect && isExtended))?.DescribeDoubt();
        Doubt ??= isExtended && _isCurrent && _state.Plan!.IsStrict == true ? FindAwaitedAnswers() : null;
    }

    /// <summary>The operations that have had requests, and the kinds of exceptions that may be new, the worst first.</summary>
    public IEnumerable<OperationEvidence> Describe() =>
        DescribeRequests().Concat(_exceptions.Evidence).OrderByDescending(one => one.Verdict);

    private IEnumerable<OperationEvidence> DescribeRequests()
    {
        var worstNamed = _judges.Where(pair => pair.Key.Operation.Length > 0 && pair.Value.WithChange.All.Total > 0)
            .GroupBy(pair => pair.Key.Application, pair => pair.Value).ToDictionary(all => all.Key, all => all.MaxBy(RankOf)!);

        // All requests together are shown only where no single operation tells more.
        return
            from pair in _judges
            let judge = pair.Value
            let named = worstNamed.GetValueOrDefault(pair.Key.Application)
            where judge.WithChange.All.Total > 0
            let doubt = _findings.Find(one => one.Doubt.IsAbout(pair.Key.Application, judge.Name))?.Doubt.Kind
            where judge.Name.Length > 0 || named is null || (judge.Verdict > named.Verdict && named.Verdict < OperationVerdict.Rising)
            let all = _judges.GetValueOrDefault((pair.Key.Application, ""))
            let isBlamed = judge == named && judge.Verdict == OperationVerdict.Rising && all?.Verdict == OperationVerdict.Broken
            let verdict = isBlamed ? OperationVerdict.Broken : judge.Verdict
            orderby verdict descending, doubt descending, RankOf(judge) descending
            select judge.Describe(_ring, pair.Key.Application, _times!.Value) with { Verdict = verdict, Doubt = doubt };
    }

    /// <summary>Of the operations that do as usual, those with many new client errors come first, and then the busiest.</summary>
    private static (OperationVerdict, long, bool, long) RankOf(OperationJudge judge)
    {
        var all = judge.WithChange.All;
        return (judge.Verdict, judge.Verdict == OperationVerdict.Usual ? 0 : all.Failed, judge.AddedClientErrors > all.Total / 10.0, all.Total);
    }

    /// <summary>A bake that ends before a collapse can be judged is extended.</summary>
    private string? FindAwaitedAnswers()
    {
        var collapse = _findings.Find(one => one.MayLast && !_state.HasPassedWith(one.Doubt))?.Doubt;
        return collapse is null
            ? _answers.Values.Select(one => one.Awaited).FirstOrDefault(awaited => awaited is not null)
            : $"the successful answers of application {collapse.Application} to recover";
    }

    private void Count(RegionEvidence region, long now)
    {
        // An instance reports as soon as it has the change, and that report has the requests from before.
        var own = _own.Take(region);
        var hadChange = _changed.Contains(region.Region);
        if (region.Revision >= _step.Revision && (now - _step.Began >= ReportMilliseconds || _own.HaveAll(region, _step.Revision)))
        {
            _changed.Add(region.Region);
        }

        foreach (var (application, operation, requests, isException) in hadChange ? own : [])
        {
            if (isException)
            {
                _exceptions.Find(application, operation)?.WithChange.Add(now, requests);
                continue;
            }

            Find(application, operation)?.WithChange.Add(now, requests);
            if (operation.Length > 0)
            {
                AnswersOf(application).Add(operation, now, requests);
            }
        }

        // Regions do not list the readers of the stable copy, so the sum of their operations stands for all their requests.
        var stable = _stable.Take(region).SelectMany(one => (AddedRequests[])[one, one with { Operation = "" }]);
        foreach (var (application, operation, requests, isException) in stable.Concat(_laterRings.SelectMany(feed => feed.Take(region))))
        {
            if (isException)
            {
                _exceptions.Find(application, operation)?.Elsewhere.Add(now, requests);
                continue;
            }

            Find(application, operation)?.Elsewhere.Add(now, requests);
            if (operation.Length > 0)
            {
                AnswersOf(application).AddElsewhere(operation, now, requests);
            }
        }
    }

    private ApplicationAnswers AnswersOf(string application)
    {
        if (!_answers.TryGetValue(application, out var answers))
        {
            _answers[application] = answers = new(_ring, application, [.. _baselines[application]]);
        }

        return answers;
    }

    private void Judge(List<OperationJudge> application, BakeTimes times)
    {
        var named = application.FindAll(judge => judge.Name.Length > 0);
        named.ForEach(judge => judge.Judge(times, _judges.Count));

        // More traffic on a route that often fails raises the rate of the whole application, although nothing has become worse.
        double ExpectedRate(long since)
        {
            var requests = named.Sum(judge => judge.WithChange.Since(since).Total);
            return named.Sum(judge => judge.WithChange.Since(since).Total * judge.Baseline.FailureRate()) / Math.Max(1, requests);
        }

        var expected = Math.Max(ExpectedRate(times.Now - BakeTimes.Minute), ExpectedRate(times.Now - times.Calm));
        application.Find(judge => judge.Name.Length == 0)?.Judge(times, _judges.Count, expected);
    }

    private OperationJudge? Find(string application, string operation)
    {
        if (_judges.TryGetValue((application, operation), out var judge) || (operation.Length > 0 && _judges.Count >= MaxOperations))
        {
            return judge;
        }

        var before = _baselines[application]
            .SelectMany(one => operation.Length == 0 ? [new("", one.Requests ?? default)] : one.Operations ?? [])
            .Where(one => one.Name == operation).ToList();
        var failing = before.Find(one => one.Failing is not null)?.Failing;
        _judges[(application, operation)] = judge = new(operation, RequestCount.Sum(before.Select(one => one.Usual)), failing);
        AnswersOf(application).Add(judge);
        return judge;
    }
}
