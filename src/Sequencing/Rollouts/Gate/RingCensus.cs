using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>Remembers which applications run in the rings that a change has not reached, and makes their baselines.</summary>
internal sealed class RingCensus(string name)
{
    /// <summary>A region that nobody looks at reports once a minute.</summary>
    private const long MaxAge = 180_000;

    /// <summary>
    /// A region that answers reports within seconds when a rollout is due. Its older report may lack the past of an application that has
    /// just started, and no exception of that application would then be new.
    /// </summary>
    private const long FreshAge = 15_000;

    /// <summary>Of the baselines of one ring. The state must fit into one row, and is replicated to every node.</summary>
    private const int MaxBytes = 64 * 1024;

    /// <summary>The room for the operations of one ring, which its applications share equally.</summary>
    private const int MaxOperationBytes = 24 * 1024;

    /// <summary>The room for their paces, and about how many bytes a pace takes beside its name.</summary>
    private const int MaxPaceBytes = 24 * 1024, BytesOfPace = 96;

    /// <summary>The room for their kinds of exceptions.</summary>
    private const int MaxExceptionBytes = 8 * 1024;

    /// <summary>After this time, each instance has sent a report whose requests are all from after an intervention.</summary>
    private const long SettleMilliseconds = 25_000;

    private const long MaxAgeOfPaces = 3_600_000;

    private const int MaxUntested = 10;

    /// <summary>The last report of each region that had all its readers.</summary>
    private readonly Dictionary<string, RegionEvidence> _known = [];

    /// <summary>By ring: when it got its latest change, unless that was taken back.</summary>
    private readonly Dictionary<int, long> _changedAt = [];

    /// <summary>
    /// The baselines of the change that was last taken back, until the reports of its rings no longer show that change, or until the next
    /// intervention.
    /// </summary>
    private (List<ApplicationBaseline> Baselines, long Until, long IntervenedAt) _takenBack = ([], 0, 0);

    /// <summary>To be called when a change is taken back. The next attempt may begin before the nodes have dropped its minutes.</summary>
    public void KeepPaces(RolloutFacts facts)
    {
        var steps = facts.State.Steps;
        bool IsRecent(ApplicationBaseline one) => one.Ring <= steps.Count && facts.Now - steps[one.Ring - 1].Began < MaxAgeOfPaces;

        _changedAt.Clear();
        if (steps.Count > 0)
        {
            var baselines = facts.State.Baselines.Where(one => one.Paces is not null && IsRecent(one));
            _takenBack = ([.. baselines], facts.Now + MaxAge, facts.State.IntervenedAt);
        }
    }

    /// <summary>To be called when a change has passed all rings. Its minutes count.</summary>
    public void ForgetPaces() => _takenBack = ([], 0, 0);

    public void Observe(RolloutFacts facts)
    {
        if (facts.State.Phase == RolloutPhase.Baking)
        {
            _changedAt[facts.State.Ring] = facts.State.Steps[^1].Began;
        }

        foreach (var region in facts.Evidence ?? [])
        {
            var hasLostNone = region.NodeStartedAt <= facts.State.StagedAt;
            if (region.IsComplete && (hasLostNone || region.AsOf - region.NodeStartedAt >= RegionEvidence.SilenceMilliseconds))
            {
                _known[region.Region] = region;
            }
        }
    }

    /// <summary>
    /// False while a change could kill readers of the ring without anything knowing that they were there, and while it is
    /// not known whether an intervention has ended their failures.
    /// </summary>
    public bool Knows(RolloutFacts facts, int ring) => facts.Evidence?.All(region =>
        facts.State.Plan!.RingOf(region.Region) != ring
        || (_known.TryGetValue(region.Region, out var known) && facts.Now - known.AsOf <= (ring == 1 && region.IsComplete ? FreshAge : MaxAge)
            && HasSettled(facts, known, ring))) == true;

    /// <summary>The applications that read a changed key only in rings that the change has not reached.</summary>
    public List<string> Untested(RolloutFacts facts, Func<string[], bool> isChanged)
    {
        IEnumerable<string> In(int first, int last) => Enumerable.Range(first, last - first + 1).SelectMany(ring => Of(facts, ring))
            .Where(one => one.Readers.Running > 0 && isChanged(one.Readers.Prefixes)).Select(one => one.Readers.Name);
        var state = facts.State;
        var tested = In(1, state.Ring).Concat(state.Baselines.Where(one => isChanged(one.Prefixes)).Select(one => one.Name));
        return [.. In(state.Ring + 1, state.Plan!.Rings.Count).Except(tested).Order(StringComparer.Ordinal).Take(MaxUntested)];
    }

    public IEnumerable<ApplicationBaseline> BaselinesOf(RolloutFacts facts, int ring, Func<string[], bool> isChanged)
    {
        var groups = Of(facts, ring).Where(one => isChanged(one.Readers.Prefixes))
            .GroupBy(one => (one.Readers.Name, string.Join('\n', one.Readers.Prefixes))).ToList();
        var counting = Math.Max(1, groups.Count(group => group.Any(one => one.Readers.Requests.Total > 0)));
        var bytes = 0;
        foreach (var group in groups.OrderBy(group => group.Count()))
        {
            var regions = group.GroupBy(one => one.Region, one => one.Readers).ToList();
            var isJob = group.All(one => one.Readers.IsJob);
            var problems = regions.Select(all => (all.Key, Causes: OldProblems.Of(all, _known[all.Key], facts.State, isJob)))
                .Where(one => one.Causes.Count > 0).ToDictionary(one => one.Key, one => one.Causes);
            var running = regions.ToDictionary(all => all.Key, all => isJob ? 0 : all.Sum(one => one.Running));
            var baseline = new ApplicationBaseline(ring, group.Key.Name, group.First().Readers.Prefixes, running)
            {
                Problems = problems.Count == 0 ? null : problems, IsJob = isJob,
                Requests = RequestCount.Sum(group.Select(one => one.Readers.RecentRequests)) is { Total: > 0 } requests ? requests : null,
            };

            // Those in the most regions come last: they need it least, because not all regions lose their reports together.
            if (baseline.SizeBytes() is var size && bytes + size <= MaxBytes)
            {
                bytes += size;
                var reported = OperationsOf(facts, baseline);
                var totals = OperationTotals.Merge(reported.SelectMany(one => one.Operations)).ToList();
                var paces = PacesOf(OperationPace.Sum(reported.Select(one => one.Pace)), totals, MaxPaceBytes / counting);
                var earlier = _takenBack.Baselines.Find(one => facts.Now < _takenBack.Until && one.Ring == ring
                    && facts.State.IntervenedAt == _takenBack.IntervenedAt && one.Name == baseline.Name && one.Prefixes.SequenceEqual(baseline.Prefixes));
                var kinds = ApplicationOperations.MergeExceptions(reported, MaxExceptionBytes / groups.Count / ExceptionBaseline.BytesOfKind);
                yield return baseline with
                {
                    Requests = RequestsOf(baseline.Requests, totals),
                    Exceptions = earlier?.Exceptions ?? (kinds is null ? null : ExceptionBaseline.From(kinds)),
                    Operations = BaselinesOf(totals, MaxOperationBytes / counting), Paces = earlier?.Paces ?? paces,
                    HasAllPaces = earlier?.HasAllPaces ?? (paces?.Count > totals.Count && reported.TrueForAll(one => one.IsComplete)),
                };
            }
        }
    }

    private bool HasSettled(RolloutFacts facts, RegionEvidence region, int ring)
    {
        // Nodes drop the first reports after a change was taken back.
        var settled = Math.Max(facts.State.IntervenedAt, _changedAt.GetValueOrDefault(ring)) + SettleMilliseconds;
        var takenBackAt = _takenBack.Until - MaxAge;
        settled = settled > takenBackAt ? Math.Max(settled, takenBackAt + (2 * SettleMilliseconds)) : settled;
        return region.AsOf >= settled || region.Operations?.Where(one => one.Keyspace == RolloutNames.Ring(name, ring))
            .SelectMany(one => one.Operations.Concat(one.Exceptions ?? [])).Any(one => one.Counted.Unsuccessful() > 0) != true;
    }

    /// <summary>An instance counts its whole hour, so only the operations tell that failures have ended.</summary>
    private static RequestCount? RequestsOf(RequestCount? hour, List<OperationTotals> totals) =>
        RequestCount.Sum(totals.Select(one => one.Usual)) is var usual && hour is { } all && totals.Count > 0
        && FailureRise.Matters(all, usual) ? usual : hour;

    private List<ApplicationOperations> OperationsOf(RolloutFacts facts, ApplicationBaseline application)
    {
        var keyspace = RolloutNames.Ring(name, application.Ring);
        return
        [
            .. from region in application.Running.Keys
               from one in _known[region].Operations ?? []
               where one.Keyspace == keyspace && one.Name == application.Name && one.Prefixes.SequenceEqual(application.Prefixes)
               where facts.State.Plan!.Counts(one.Name, one.Principal)
               select one,
        ];
    }

    private static Dictionary<string, OperationPace>? PacesOf(OperationPace? all, List<OperationTotals> totals, int room)
    {
        if (all is null)
        {
            return null;
        }

        var paces = totals.Where(one => one.Pace is not null).OrderByDescending(one => one.Pace!.All() + one.Pace.Lately)
            .TakeWhile(one => (room -= one.Name.Length + BytesOfPace) >= 0).ToDictionary(one => one.Name, one => one.Pace!.Bounded());
        paces[""] = all.Bounded();
        return paces;
    }

    private static List<OperationBaseline>? BaselinesOf(List<OperationTotals> totals, int room)
    {
        var kept = totals.OrderByDescending(one => one.Rank())
            .Select(one => new OperationBaseline(one.Name, one.Usual, FailureRise.IsLikely(one.Latest, one.Usual) ? one.Latest : null))
            .TakeWhile(one => (room -= one.SizeBytes()) >= 0).ToList();
        return kept.Count > 0 ? kept : null;
    }

    private IEnumerable<(string Region, ApplicationReaders Readers)> Of(RolloutFacts facts, int ring)
    {
        var keyspace = RolloutNames.Ring(name, ring);
        return
            from region in _known.Values
            where facts.Now - region.AsOf <= MaxAge
            from readers in region.ReadersOf(keyspace)
            where readers.Name.Length > 0 && facts.State.Plan!.Counts(readers.Name, readers.Principal)
            select (region.Region, readers);
    }
}
