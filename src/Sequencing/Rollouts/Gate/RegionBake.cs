using Quicksilver.Core;

namespace Quicksilver.Sequencing;

/// <summary>
/// The bake of one ring in one region. Each region has its own, so that the restarts and lost machines of a large ring do not add up.
/// </summary>
/// <param name="expected">The instances of each application before the change.</param>
/// <param name="isRepeated">True if those numbers are from before an earlier attempt, which may have killed instances.</param>
internal sealed class RegionBake(RolloutPlan plan, RingStep step, Dictionary<string, int> expected, bool isRepeated)
{
    /// <summary>An older report of a region says nothing of the present.</summary>
    private const long MaxAge = 15_000;

    /// <summary>A node restarts in less.</summary>
    private const long MaxGap = 120_000;

    private const long Silence = RegionEvidence.SilenceMilliseconds;

    private readonly long _bake = (long)plan.Bake.TotalMilliseconds;

    /// <summary>The applications in which even one missing instance is more likely to have failed than to have lost its machine.</summary>
    private readonly HashSet<string> _suspected = isRepeated ? [.. expected.Keys] : [];

    /// <summary>The applications that were seen to start an instance, until it is known what has become of it.</summary>
    private readonly HashSet<string> _starting = [];

    private long _countedAt = isRepeated ? step.Began - 1 : step.Began;
    private long _disturbedAt;
    private long? _since;
    private long? _lackingSince;

    public IReadOnlyList<ApplicationFinding> Findings { get; private set; } = [];

    /// <summary>The instances of each application that should be known, running or ended.</summary>
    public IReadOnlyDictionary<string, int> Expected => expected;

    /// <summary>The evidence that is missing, or null.</summary>
    public string? Lack { get; private set; }

    /// <summary>True if evidence has been missing for longer than a restart takes.</summary>
    public bool IsDark { get; private set; }

    /// <summary>A sign of a failure, which no share of tolerated regions excuses; or null.</summary>
    public string? Doubt { get; private set; }

    /// <summary>An application whose starting instance has not reported again after a restart of its node; or null.</summary>
    public string? VanishedStart { get; private set; }

    public bool HasOpenStart => _starting.Count > 0;

    public bool HasPassed { get; set; }

    /// <summary>The time so far does not count.</summary>
    public void BeginAgain() => (_since, HasPassed) = (null, false);

    public void Observe(RegionEvidence region, IReadOnlyList<ApplicationFinding> findings, long now)
    {
        (Findings, Lack) = (findings, LackOf(region, findings, now));
        _lackingSince = Lack is null ? null : _lackingSince ?? now;
        IsDark = now - _lackingSince >= Math.Min(_bake, MaxGap);
        _since = IsDark ? null : _since;
        _starting.UnionWith(findings.Where(finding => finding.IsStarting).Select(finding => finding.Name));
        VanishedStart = null;
        if (Lack is not null)
        {
            return;
        }

        Doubt = Recount(region) ?? (findings.FirstOrDefault(finding => finding.IsRecovering) is { } broken
            ? $"{broken.Name} in region {region.Region} to recover from the change that was taken back"
            : null);
        _since = findings.Any(finding => finding.IsRecovering) ? now : _since ?? now;

        // A node that restarts may have forgotten a crash, and a lost instance may have crashed. A second bake would show it again.
        var (until, restartedAt) = (region.AsOf, region.NodeStartedAt > step.Began ? region.NodeStartedAt : 0);
        _disturbedAt = Math.Max(_disturbedAt, restartedAt);
        foreach (var finding in findings)
        {
            until = Math.Min(until, finding.KnownUntil);
            _disturbedAt = finding is { LostAt: { } at, IsTroubled: true } ? Math.Max(_disturbedAt, at + Silence) : _disturbedAt;
        }

        // Up to the oldest of the latest reports, so that a reader which has died late in the bake is noticed.
        var end = Math.Clamp(_disturbedAt, _since.Value, _since.Value + _bake + Silence) + _bake;
        HasPassed |= Doubt is null && until >= Math.Max(end, restartedAt + Math.Min(_bake, Silence));
    }

    private string? LackOf(RegionEvidence region, IReadOnlyList<ApplicationFinding> findings, long now)
    {
        if (!region.IsComplete || now - region.AsOf > MaxAge)
        {
            return $"all nodes of region {region.Region} to report";
        }

        if (region.Revision < step.Revision)
        {
            return $"region {region.Region} to replicate the change";
        }

        return findings.FirstOrDefault(finding => finding.Revision < step.Revision) is { } late
            ? $"the readers of region {region.Region} to use the change{(late.Name.Length == 0 ? "" : $" ({late.Name})")}"
            : null;
    }

    /// <summary>Null unless instances are missing that the nodes may have forgotten.</summary>
    private string? Recount(RegionEvidence region)
    {
        var forgottenAt = Math.Max(region.NodeStartedAt, step.Began);
        if (forgottenAt > _countedAt && expected.Count > 0 && !HasPassed && Findings.All(finding => finding.Name.Length > 0))
        {
            foreach (var (application, instances) in expected)
            {
                var found = Findings.FirstOrDefault(finding => finding.Name == application);
                var missing = instances - (found?.Running ?? 0) - (found?.Ended ?? 0);
                var affected = missing + (found?.Affected ?? 0);
                var isSign = affected > 1 || missing == instances || _suspected.Contains(application) || _starting.Contains(application);
                if (missing > 0 && isSign && ApplicationFinding.Exceeds(plan, affected, instances))
                {
                    var isOverdue = found?.IsStarting != true && region.AsOf - region.NodeStartedAt >= Silence;
                    VanishedStart = isOverdue && _starting.Contains(application) ? application : null;
                    return $"the instances of {application} in region {region.Region} to report again";
                }
            }

            if (Findings.Any(finding => finding.KnownUntil < forgottenAt + ApplicationFinding.Imprecision))
            {
                // Some of those that were counted may be dead.
                return null;
            }
        }

        _countedAt = Math.Max(region.AsOf, step.Began);
        var former = new Dictionary<string, int>(expected);
        expected.Clear();
        _suspected.Clear();
        _starting.IntersectWith(Findings.Where(finding => finding.IsStarting).Select(finding => finding.Name));
        foreach (var finding in Findings.Where(finding => finding is { Name.Length: > 0, IsJob: false }))
        {
            // An instance that is starting in the place of another one is expected too.
            var known = finding.Running + finding.Ended;
            var isReplacing = finding.IsStarting && known < former.GetValueOrDefault(finding.Name);
            if (known > 0 || isReplacing)
            {
                expected[finding.Name] = known + (isReplacing ? 1 : 0);
            }
        }

        return null;
    }
}
