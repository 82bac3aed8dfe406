using Quicksilver.Core;

namespace Quicksilver.Sequencing;

/// <summary>Judges one bake by what readers report, in all rings that have the change.</summary>
/// <param name="isChanged">Says whether the change has a key with one of some prefixes.</param>
internal sealed class RolloutGate(string name, RolloutState state, Func<string[], bool> isChanged)
{
    /// <summary>How long a bake may wait for the same thing.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(30);

    private const int MaxShownOperations = 5;

    private readonly List<RingBake> _rings =
        [.. Enumerable.Range(1, state.Ring).Select(ring => new RingBake(name, state, ring, isChanged))];
    private (string? Reason, long Since) _waiting;
    private long? _startedAt;

    public enum Outcome
    {
        Bake,
        Wait,
        Advance,
        Abort,

        /// <summary>As <see cref="Abort"/>, because of a collapse or a new kind of exception. A person can accept these.</summary>
        Collapse,
    }

    /// <summary>The step that it judges.</summary>
    public RingStep Step => state.Steps[^1];

    /// <summary>For the state, so that the next leader and the next attempt know them.</summary>
    public List<FailedStart> FailedStarts =>
        [.. _rings.SelectMany(ring => ring.FailedStarts), .. state.FailedStarts.Where(one => one.Ring > state.Ring)];

    /// <summary>The readers because of which the change must be taken back, or null.</summary>
    public FailedReaders? FailedReaders => _rings.Find(ring => ring.Failure is not null)?.FailedReaders;

    /// <summary>True while it is not known whether an instance can start with the change.</summary>
    public bool HasOpenStart => _rings.Exists(ring => ring.HasOpenStart);

    /// <summary>True if a request was counted in the ring that bakes.</summary>
    public bool HasRequests => _rings[^1].Requests.HasRequests;

    /// <summary>True if the ring that bakes has had requests, but all of them have got a client error.</summary>
    public bool HasOnlyClientErrors => _rings[^1].Requests.HasOnlyClientErrors;

    /// <summary>True if the change may have ended refusals or failures in the ring that bakes.</summary>
    public bool IsRepair => _rings[^1].Requests.WereRepaired;

    /// <summary>True for a change that goes back. An exception of the earlier values seems new, so a person decides about it.</summary>
    public bool GoesBack { get; init; }

    /// <summary>True if a new kind of exception keeps coming, and no person has accepted it.</summary>
    public bool HasNewException => Findings.Any(one => one.IsBinding);

    /// <summary>Of the ring that bakes.</summary>
    public IEnumerable<RolloutDoubt> UntestedJobs => _rings[^1].UntestedJobs.Select(job => new RolloutDoubt(
        state.Ring, DoubtKind.Unused, $"the job {job}, which failed with an earlier change, has not run in ring {state.Ring}"));

    /// <summary>The evidence of harm that no ring has passed with.</summary>
    public IEnumerable<RolloutDoubt> OpenDoubts => Findings.Select(one => one.Doubt)
        .Concat(AwaitedDoubts.Where(one => one is { IsHarm: true, HasPassed: false } && !_rings[one.Ring - 1].Requests.Refutes(one)))
        .DistinctBy(one => (one.Ring, one.Application, one.Operation));

    /// <summary>
    /// The doubts that a person is asked about. Each stays until successes refute it, so that a ring passes neither because its callers
    /// have given up, nor because a new leader has other counts.
    /// </summary>
    public IReadOnlyList<RolloutDoubt> AwaitedDoubts { get; set; } = state.Doubts ?? [];

    private IEnumerable<AnswerFinding> Findings => _rings.SelectMany(ring => ring.Requests.Findings)
        .Where(one => !state.HasPassedWith(one.Doubt));

    /// <summary>The operations that do worst; null if no request was counted.</summary>
    public List<OperationEvidence>? DescribeOperations()
    {
        var worst = _rings.SelectMany(ring => ring.Requests.Describe().Take(MaxShownOperations))
            .OrderByDescending(one => one.Verdict).ThenByDescending(one => one.Doubt).ThenByDescending(one => one.Ring)
            .Take(MaxShownOperations).ToList();
        return worst.Count > 0 ? worst : null;
    }

    /// <returns>With the reason for an outcome that makes the change wait, or takes it back.</returns>
    public (Outcome Outcome, string? Reason) Judge(IReadOnlyList<RegionEvidence>? evidence, long now)
    {
        _startedAt ??= now;
        if (evidence is not null)
        {
            _rings.ForEach(ring => ring.Observe(evidence, now));
        }

        if (_rings.Find(ring => ring.Failure is not null) is { } failed)
        {
            return (Outcome.Abort, failed.Failure);
        }

        if (Findings.FirstOrDefault(one => (one.IsBinding && !GoesBack) || (one.HasLasted && state.Plan!.IsStrict == true)) is { } collapse)
        {
            return (Outcome.Collapse, collapse.Doubt.Text);
        }

        var waiting = evidence is null ? "the status of the regions" : _rings.Find(ring => ring.Waiting is not null)?.Waiting;
        _waiting = waiting == _waiting.Reason ? _waiting : (waiting, now);
        if (waiting is null)
        {
            // The time in which a ring waits for an approval does not use up the patience.
            var hasPassed = _rings.TrueForAll(ring => ring.HasPassed);
            _startedAt = hasPassed ? now : _startedAt;
            return (hasPassed ? Outcome.Advance : Outcome.Bake, null);
        }

        // The second limit is for reasons that take turns.
        var waited = Math.Max(now - _waiting.Since, now - _startedAt.Value - (3 * state.Plan!.BakeOf(state.Ring).TotalMilliseconds));
        return waited > Patience.TotalMilliseconds
            ? (Outcome.Abort, $"it has waited {Patience.TotalMinutes} minutes for {waiting}")
            : (Outcome.Wait, waiting);
    }

    /// <inheritdoc cref="RingBake.Keep"/>
    public List<ApplicationBaseline> Keep(bool ofAll) => [.. _rings.SelectMany(ring => ring.Keep(ofAll))];
}
