using Quicksilver.Core;

namespace Quicksilver.Sequencing;

/// <summary>
/// Judges the kinds of exceptions in one ring that has the change. The requests of a kind are the reports of its application, and those
/// that name the kind have failed.
/// </summary>
internal sealed class RingExceptions(RolloutState state, int ring)
{
    private const int MaxKinds = 2_000;

    /// <summary>With fewer reports from before the change, it is not known what is new.</summary>
    private const int MinReports = 3;

    /// <summary>Null for a kind that is not judged.</summary>
    private readonly Dictionary<(string Application, string Kind), OperationJudge?> _judges = [];

    /// <summary>The kinds that are new, or may be, the worst first.</summary>
    public List<OperationEvidence> Evidence { get; private set; } = [];

    /// <summary>The kinds that are new and keep coming.</summary>
    public IEnumerable<AnswerFinding> Findings =>
        from one in Evidence
        where one.Verdict == OperationVerdict.Broken
        let doubt = new RolloutDoubt(ring, DoubtKind.Failing, one.Describe()) { Application = one.Application, Operation = one.Operation }
        select new AnswerFinding(doubt) { IsBinding = state.AcceptedExceptions?.Contains(one.Operation) != true };

    /// <summary>Returns null for a kind that is not judged.</summary>
    public OperationJudge? Find(string application, string kind)
    {
        if (!_judges.TryGetValue((application, kind), out var judge) && _judges.Count < MaxKinds)
        {
            // A kind that another ring had before it got the change is not new either.
            var byRing = state.Baselines.Where(one => one.Name == application && one.Exceptions is not null)
                .GroupBy(one => one.Ring, one => one.Exceptions!.Of(kind)).ToDictionary(all => all.Key, RequestCount.Sum);
            var own = byRing.GetValueOrDefault(ring);
            var before = byRing.Values.Prepend(own).MaxBy(one => one.FailureRate());
            var hasPassed = state.Doubts?.Any(one => one.HasPassed && one.IsAbout(application, kind)) == true;
            _judges[(application, kind)] = judge =
                kind.Length == 0 || own.Total < MinReports || hasPassed ? null : new(kind, before, null, isException: true);
        }

        return judge;
    }

    public void Judge(BakeTimes times)
    {
        var judged = _judges.Where(pair => pair.Value is not null).Select(pair => (pair.Key.Application, Judge: pair.Value!)).ToList();
        judged.ForEach(one => one.Judge.Judge(times, judged.Count));
        Evidence =
        [
            .. from one in judged
               where one.Judge.Verdict > OperationVerdict.Usual
               orderby one.Judge.Verdict descending, one.Judge.WithChange.All.Failed descending
               select one.Judge.Describe(ring, one.Application, times),
        ];
    }
}
