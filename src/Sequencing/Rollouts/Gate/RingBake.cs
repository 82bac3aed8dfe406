using Quicksilver.Core;

namespace Quicksilver.Sequencing;

/// <summary>What the regions of one ring say together. A ring that has passed is still watched, because a fault can show late.</summary>
/// <param name="isChanged">Says whether the change has a key with one of some prefixes.</param>
internal sealed class RingBake(string name, RolloutState state, int ring, Func<string[], bool> isChanged)
{
    /// <summary>The share of its regions that a ring after the first may lack evidence of.</summary>
    private const int UndecidedPercent = 10;

    private const int MaxFailedStarts = 20;

    private readonly RolloutPlan _plan = state.Plan! with { Bake = state.Plan.BakeOf(ring) };
    private readonly RolloutState _state = state;
    private readonly RingStep _step = state.Steps[ring - 1];
    private readonly string _keyspace = RolloutNames.Ring(name, ring);
    private readonly bool _isCurrent = ring == state.Ring;
    private readonly SortedDictionary<string, RegionBake> _regions = new(StringComparer.Ordinal);
    private readonly Dictionary<string, bool> _isMember = [];
    private readonly Dictionary<string, string[]> _prefixes = [];

    private readonly ILookup<string, ApplicationBaseline> _baselines = state.Baselines
        .Where(one => one.Ring == ring && state.Plan!.Counts(one.Name) && isChanged(one.Prefixes)).ToLookup(one => one.Name);

    private long? _since;
    private bool _hasWitness;

    public List<FailedStart> FailedStarts { get; } =
        [.. state.FailedStarts.Where(one => one.Ring == ring && state.Plan!.Counts(one.Application))];

    public RingRequests Requests => field ??= new(name, _state, ring, _baselines, isChanged);

    public string? Failure { get; private set; }

    /// <summary>Null unless readers are the cause of <see cref="Failure"/>.</summary>
    public FailedReaders? FailedReaders { get; private set; }

    /// <summary>What the ring waits for, or null.</summary>
    public string? Waiting { get; private set; }

    public bool HasOpenStart => _regions.Values.Any(region => region.HasOpenStart);

    public bool HasPassed { get; private set; }

    /// <summary>The jobs that have failed with an earlier attempt, and have not run with this one. The ring does not wait for them.</summary>
    public IEnumerable<string> UntestedJobs => _baselines.Where(all => all.All(one => one is { IsJob: true, IsKept: true }))
        .Select(all => all.Key)
        .Except(_regions.Values.SelectMany(region => region.Findings).Where(one => one.HasStartedSince(_step.Began)).Select(one => one.Name));

    public void Observe(IReadOnlyList<RegionEvidence> evidence, long now)
    {
        _hasWitness = false;
        var observed = evidence.Where(region => Observe(region, now)).Select(region => region.Region).ToHashSet();
        _regions.Keys.Where(region => !observed.Contains(region)).ToList().ForEach(retired => _regions.Remove(retired));

        var regions = _regions.Values.ToList();
        var all = regions.SelectMany(region => region.Findings).ToList();
        var isKnown = regions.TrueForAll(region => region.Lack is null || region.IsDark);
        var hurt = all.Exists(one => one.Affected > 0) ? all.GroupBy(one => one.Name).ToList() : [];
        Failure = all.Select(one => one.Failure(ring)).Concat(hurt.Select(one => FailureOf(one, isKnown, now))).FirstOrDefault(IsGiven);
        FailedReaders = Failure is null ? null : all.Find(one => one.Failure(ring) is not null)?.DescribeAffected()
            ?? hurt.Where(one => FailureOf(one, isKnown, now) is not null).Select(DescribeAffected).FirstOrDefault();

        var mayLack = ring > 1 && regions.Count(region => region.IsDark) <= regions.Count * UndecidedPercent / 100;
        Waiting = regions.Select(region => region.Doubt ?? ((region.IsDark ? mayLack : region.HasPassed) ? null : region.Lack))
            .FirstOrDefault(IsGiven);
        Waiting ??= hurt.Find(IsGone) is { } gone ? Missing(gone.Key) : null;
        Waiting ??= _isCurrent && FailedStarts is [var start, ..]
            ? $"an instance of {start.Application} in region {start.Region} to start, after one has failed to"
            : null;
        if (_isCurrent && Waiting is null && MissingWitness(regions) is { } witness)
        {
            // Time without a reader that could have failed does not count.
            Waiting = witness;
            if (isKnown && !regions.Exists(region => region.Expected.Count > 0 && region.HasPassed))
            {
                _since = null;
                regions.ForEach(region => region.BeginAgain());
            }
        }

        _since ??= now;
        Requests.Observe(evidence, _isCurrent ? _since.Value + (long)_plan.Bake.TotalMilliseconds : _step.Began, now);
        Failure ??= Requests.Failure;
        Waiting ??= Requests.Doubt;
        HasPassed = Waiting is null && regions.TrueForAll(region => region.HasPassed || region.IsDark)
            && (!_isCurrent || now - _since >= _plan.Bake.TotalMilliseconds);
    }

    /// <summary>The baselines with which the next attempt is to compare.</summary>
    /// <param name="ofAll">False for only the applications that are known to have suffered.</param>
    public IEnumerable<ApplicationBaseline> Keep(bool ofAll)
    {
        var findings = _regions.Values.SelectMany(region => region.Findings).ToLookup(one => one.Name);
        foreach (var application in findings.Select(all => all.Key).Union(_baselines.Select(all => all.Key)).Where(one => one.Length > 0))
        {
            var isHurt = Requests.IsHurt(application) || findings[application].Any(one => one.IsTroubled);
            if (!ofAll && findings[application].Any() && !isHurt)
            {
                continue;
            }

            var unknown = new ApplicationBaseline(ring, application, _prefixes.GetValueOrDefault(application, []), []);
            var isJob = findings[application].Any(one => one.IsJob);
            foreach (var baseline in _baselines[application].DefaultIfEmpty(unknown))
            {
                // Without the instances that have shut down cleanly.
                var running = baseline.Running.ToDictionary(
                    pair => pair.Key,
                    pair => isJob ? 0
                        : Math.Min(pair.Value, _regions.GetValueOrDefault(pair.Key)?.Expected.GetValueOrDefault(application) ?? pair.Value));
                if (running.Values.Any(count => count > 0) || findings[application].Any(one => one.IsTroubled || one.IsStarting))
                {
                    yield return baseline with
                    {
                        IsKept = true, Since = baseline.Since ?? _step.Began, Running = running, Paces = null, Exceptions = null,
                        IsJob = isJob || baseline.IsJob,
                    };
                }
            }
        }
    }

    /// <returns>False if the region has nothing to do with the ring.</returns>
    private bool Observe(RegionEvidence region, long now)
    {
        if (!_isMember.TryGetValue(region.Region, out var isMember))
        {
            _isMember[region.Region] = isMember = _plan.RingOf(region.Region) == ring;
        }

        var readers = region.ReadersOf(_keyspace).Where(one => _plan.Counts(one.Name, one.Principal)).ToList();
        if (!_regions.TryGetValue(region.Region, out var bake))
        {
            int CountOf(ApplicationBaseline baseline) => baseline.Running.GetValueOrDefault(region.Region);
            var before = _baselines.Where(all => all.Sum(CountOf) > 0).ToList();
            if (!isMember && readers.Count == 0 && before.Count == 0)
            {
                return false;
            }

            var expected = before.ToDictionary(all => all.Key, all => all.Sum(CountOf));
            _regions[region.Region] = bake = new(_plan, _step, expected, before.Exists(all => all.First().IsKept));
            bake.HasPassed = !_isCurrent;
        }

        var concerned = readers.FindAll(one => isChanged(one.Prefixes) || _plan.Required?.Contains(one.Name) == true);
        concerned.ForEach(one => _prefixes[one.Name] = one.Prefixes);
        var findings = concerned.GroupBy(one => one.Name)
            .Select(all => new ApplicationFinding(all.Key, _plan, region, _step).Compare(all, _baselines[all.Key]));
        bake.Observe(region, [.. findings], now);
        foreach (var finding in bake.Findings)
        {
            FailedStarts.RemoveAll(
                one => (one.Region, one.Application) == (region.Region, finding.Name) && finding.HasStartedSince(one.At));
            Remember(region.Region, finding.Name, finding.FailedToStartAt);
        }

        Remember(region.Region, bake.VanishedStart, region.NodeStartedAt);
        _hasWitness |= !bake.IsDark && readers.Exists(one => one.Witnesses > 0);
        return true;
    }

    private void Remember(string region, string? application, long? failedAt)
    {
        if (application is not null && failedAt is { } at && FailedStarts.Count < MaxFailedStarts
            && !FailedStarts.Exists(one => (one.Region, one.Application) == (region, application)))
        {
            FailedStarts.Add(new(ring, region, application, at));
        }
    }

    /// <summary>An application with one instance in each region loses only one in each.</summary>
    private string? FailureOf(IEnumerable<ApplicationFinding> application, bool isKnown, long now)
    {
        var (affected, size) = (application.Sum(one => (long)one.Affected), application.Sum(one => (long)one.Size));
        var isOverdue = IsGone(application) && now - application.Max(one => one.LostAt) >= ApplicationFinding.TimeToReplace(_plan);
        return isKnown && (isOverdue || (affected > 1 && ApplicationFinding.Exceeds(_plan, affected, size)))
            && application.MaxBy(one => one.Affected) is { } worst
                ? $"{worst.Label}{affected} of {size} readers of ring {ring} failed{worst.Example}"
                : null;
    }

    private static FailedReaders? DescribeAffected(IEnumerable<ApplicationFinding> application) =>
        application.MaxBy(one => one.Affected)?.DescribeAffected() is { } worst
            ? new(worst.Application, application.Sum(one => (long)one.Affected), application.Sum(one => (long)one.Size), worst.Problem)
            : null;

    private string? MissingWitness(List<RegionBake> regions)
    {
        var seen = regions.Where(region => !region.IsDark).SelectMany(region => region.Findings).ToLookup(one => one.Name);
        if (_plan.Required?.FirstOrDefault(required => !seen[required].Any(one => one.Witnesses > 0)) is { } absent)
        {
            return $"a healthy report of {absent} in ring {ring}, which is required";
        }

        // A region with too many applications counts some of them together, without a name.
        foreach (var application in _baselines.Where(all => !seen.Contains("") && !all.All(one => one.IsJob)))
        {
            var isExpected = application.Any(one => one.IsKept) || regions.Exists(region => region.Expected.ContainsKey(application.Key));
            if (isExpected && !seen[application.Key].Any(one => one.Running > 0 || (one.Ended == 0 && one.HasStartedSince(_step.Began))))
            {
                return Missing(application.Key);
            }
        }

        return _hasWitness || _plan.IsTimed ? null : $"a reader in ring {ring} that reports its health";
    }

    private string Missing(string application) =>
        $"{(application.Length == 0 ? "a reader" : $"an instance of {application}")} in ring {ring} to report again";

    private static bool IsGone(IEnumerable<ApplicationFinding> application) =>
        application.All(one => one.Running == 0) && application.Any(one => one.LostAt is not null);

    private static bool IsGiven(string? text) => text is not null;
}
