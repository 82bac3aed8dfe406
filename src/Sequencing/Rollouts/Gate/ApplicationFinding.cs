using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>How one application in one region differs from itself before the change. Times are log times in milliseconds.</summary>
internal sealed class ApplicationFinding(string name, RolloutPlan plan, RegionEvidence region, RingStep step)
{
    /// <summary>A reader that the change has killed at once made its last report up to this long before.</summary>
    private const long ReportPeriod = 17_000;

    /// <summary>The ages in a report are too high by the time that it took to collect them.</summary>
    public const long Imprecision = 2_000;

    /// <summary>Source: Kubernetes replaces the pods of a lost machine after 5 minutes.</summary>
    private const long MaxGrace = 360_000;

    private const long MinTimeToStart = 120_000;

    /// <summary>A job that has failed now and then is blamed on the change when this many runs in a row have failed, at least.</summary>
    private const int MinFailedRuns = 3;

    private int _before, _failed, _unproven, _lingering, _failedStarts;
    private long _startedAt = long.MinValue, _unprovenSince = long.MaxValue, _startingSince = long.MaxValue;
    private long _firstAttempt = long.MaxValue;
    private bool _hasStartedWithChange;
    private string _example = "";

    public string Name => name;

    /// <summary>True for a short job. A server that crashes again and again looks the same, but has not ended cleanly before.</summary>
    public bool IsJob { get; private set; }

    public int Running { get; private set; }

    public int Witnesses { get; private set; }

    /// <summary>The instances that have ended since the change, other than cleanly.</summary>
    public int Ended { get; private set; }

    /// <summary>The instances that have a new problem, or are lost.</summary>
    public int Affected { get; private set; }

    /// <summary>When the latest one was lost; null if none was.</summary>
    public long? LostAt { get; private set; }

    /// <summary>An instance and its replacement count once, as far as that is known.</summary>
    public int Size => Math.Max(Affected, _before == 0 ? Running + Ended : Math.Clamp(_before, Running, Running + Ended));

    /// <summary>The lowest that a witness uses.</summary>
    public long Revision { get; private set; } = long.MaxValue;

    /// <summary>Up to which its health is known. An instance that is still starting may yet fail.</summary>
    public long KnownUntil { get; private set; } = region.AsOf;

    /// <summary>When a start with the change last failed, unless a later one has succeeded.</summary>
    public long? FailedToStartAt { get; private set; }

    /// <summary>True if it still has a problem from a change that was taken back.</summary>
    public bool IsRecovering => Exceeds(plan, _lingering, Size);

    public bool IsStarting => _startingSince < long.MaxValue;

    public bool IsTroubled => FailedToStartAt is not null || IsRecovering || Exceeds(plan, Affected + _unproven, Size);

    public string Label => name.Length == 0 ? "" : $"in application {name}, ";

    public string Example => _example.Length == 0 ? "" : $" ({_example})";

    private long TimeToStart => Math.Clamp((long)plan.Bake.TotalMilliseconds, MinTimeToStart, MaxGrace);

    /// <summary>How long the last instance of an application may be lost before the change is blamed.</summary>
    public static long TimeToReplace(RolloutPlan plan) => Math.Min((long)plan.Bake.TotalMilliseconds, MaxGrace);

    public static bool Exceeds(RolloutPlan plan, long some, long all) => some * 100 > plan.ToleratePercent * all;

    public bool HasStartedSince(long time) => _hasStartedWithChange && _startedAt >= time;

    /// <summary>To be called once.</summary>
    /// <param name="readers">Its groups that read a changed key.</param>
    /// <param name="baselines">Those of the same groups.</param>
    public ApplicationFinding Compare(IEnumerable<ApplicationReaders> readers, IEnumerable<ApplicationBaseline> baselines)
    {
        var (old, isKept) = (new Dictionary<int, int>(), false);
        foreach (var baseline in baselines)
        {
            (_before, isKept) = (_before + baseline.Running.GetValueOrDefault(region.Region), isKept || baseline.IsKept);
            _firstAttempt = Math.Min(_firstAttempt, baseline.Since ?? step.Began);
            foreach (var (cause, instances) in baseline.Problems?.GetValueOrDefault(region.Region) ?? [])
            {
                old[cause] = old.GetValueOrDefault(cause) + instances;
            }
        }

        foreach (var group in readers)
        {
            (Running, Witnesses) = (Running + group.Running, Witnesses + group.Witnesses);
            (Revision, KnownUntil) = (Math.Min(Revision, group.Revision), Math.Min(KnownUntil, region.Before(group.QuietFor)));
            _startedAt = group.StartAge is { } age ? Math.Max(_startedAt, region.Before(age)) : _startedAt;
            _hasStartedWithChange |= group.StartRevision >= step.Revision;
        }

        IsJob = (baselines.Any() && baselines.All(one => one.IsJob))
            || readers.All(one => one.IsJob && (one.CleanEndAge is not null || !baselines.Any()));
        foreach (var (group, trouble) in readers.SelectMany(group => group.Troubles, (group, trouble) => (group, trouble)))
        {
            var excused = trouble.Causes.Min(cause => old.GetValueOrDefault(cause));
            if (!IsJob || !trouble.HasEnded)
            {
                Add(trouble, excused, isKept);
            }
            else if (trouble.Kind == TroubleKind.Lost && group.CleanEndAge < trouble.Ages[0] && trouble.Ages.Count(IsWithChange) == 1)
            {
                // One lost run is like a lost instance that was replaced.
                continue;
            }
            else if (excused == 0 || FailedRunsInARow(group, trouble) >= Math.Max(MinFailedRuns, excused + 1))
            {
                Add(trouble, excused: 0, isKept);
            }
        }

        FailedToStartAt ??= region.AsOf - _startingSince > TimeToStart ? _startingSince : null;
        var isOpen = Exceeds(plan, Affected + _unproven, Size);
        KnownUntil = Math.Min(KnownUntil, Math.Min(_startingSince, isOpen ? _unprovenSince : long.MaxValue));
        return this;
    }

    /// <summary>Null unless the change must be taken back. One lost instance proves nothing: machines fail too.</summary>
    public string? Failure(int ring)
    {
        if (_failedStarts > 1 || region.AsOf - _startingSince > TimeToStart)
        {
            var starts = _failedStarts > 1 ? $"{_failedStarts} starts" : "a start";
            return $"{Label}{starts} with ring {ring} failed in region {region.Region}{Example}";
        }

        return Exceeds(plan, Affected > 1 ? Affected : _failed, Size)
            ? $"{Label}{Affected} of {Size} readers of ring {ring} failed in region {region.Region}{Example}"
            : null;
    }

    /// <summary>Null if no instance is affected, as after a start that has not ended.</summary>
    public FailedReaders? DescribeAffected() => Affected > 0 ? new(name, Affected, Size, _example, region.Region) : null;

    private bool IsWithChange(TimeSpan age) => region.Before(age) >= step.Began;

    private int FailedRunsInARow(ApplicationReaders job, ReaderTrouble trouble) =>
        trouble.Ages.Count(age => IsWithChange(age) && age < (job.CleanEndAge ?? TimeSpan.MaxValue));

    /// <param name="excused">How many instances had this problem before the change.</param>
    private void Add(ReaderTrouble trouble, int excused, bool isKept)
    {
        var since = step.Began - (trouble.Kind == TroubleKind.Lost ? ReportPeriod : Imprecision);
        if (trouble.Causes is [ReaderTrouble.Silence])
        {
            // A reader only seems silent if its last reports went to a node that does not answer, or has lost them.
            since = region.IsComplete ? Math.Max(since, region.NodeStartedAt - Imprecision) : long.MaxValue;
        }

        var times = trouble.Ages.Select(region.Before).TakeWhile(time => time >= since).ToList();
        var count = times.Count == ReaderTrouble.MaxAges ? Math.Max(times.Count, trouble.Instances) : times.Count;
        var unexcused = Math.Max(0, trouble.Instances - excused);
        _lingering += isKept && !trouble.HasEnded ? Math.Max(0, unexcused - count) : 0;

        if (trouble.Kind == TroubleKind.FailedStart && (excused == 0 || unexcused > 0) && region.IsComplete
            && region.Before(trouble.Ages[0]) is var at && at >= Math.Min(_firstAttempt, step.Began) - Imprecision && !HasStartedSince(at))
        {
            FailedToStartAt = Math.Max(FailedToStartAt ?? 0, at);
        }

        // An instance that was healthy has no excuse. For the others, only the numbers can be compared.
        count = excused == 0 || trouble.Kind == TroubleKind.Unhealthy ? count : Math.Min(count, unexcused);
        if (count == 0)
        {
            return;
        }

        if (trouble.Kind is TroubleKind.Starting or TroubleKind.FailedStart && times.FindAll(time => time >= _startedAt) is [_, ..] late)
        {
            // Starts are compared with starts, however many older instances run.
            _startingSince = Math.Min(_startingSince, late[^1]);
            _failedStarts += trouble.HasEnded ? Math.Min(count, late.Count) : 0;
        }

        var isUnproven = trouble.Kind is TroubleKind.Starting or TroubleKind.NeverHealthy;
        if (isUnproven && times.FindAll(time => region.AsOf - time <= TimeToStart) is [_, ..] young)
        {
            var waiting = young.Count == times.Count ? count : Math.Min(count, young.Count);
            (_unproven, _unprovenSince, count) = (_unproven + waiting, Math.Min(_unprovenSince, young[^1]), count - waiting);
        }

        var isLost = trouble.Kind is TroubleKind.Lost or TroubleKind.FailedStart;
        (Affected, Ended, _failed) = (Affected + count, Ended + (trouble.HasEnded ? count : 0), _failed + (isLost ? 0 : count));
        LostAt = isLost ? Math.Max(LostAt ?? 0, times[0]) : LostAt;
        _example = count > 0 && (_example.Length == 0 || trouble.Causes is not [ReaderTrouble.Silence]) ? trouble.Example : _example;
    }
}
