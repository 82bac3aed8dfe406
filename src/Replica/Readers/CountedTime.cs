using Quicksilver.Core;

namespace Quicksilver.Replica;

/// <summary>
/// Knows which periods count for the baseline of one application in one ring. Those in which the ring had a change that was then taken back
/// do not. Times are seconds since the node started. It is not thread-safe.
/// </summary>
/// <param name="began">When the application first reported.</param>
internal sealed class CountedTime(double began)
{
    /// <summary>Reports that arrive this soon after an intervention still have requests from before it.</summary>
    public const double SettleSeconds = 12;

    private const double KeptSeconds = 3_660;

    /// <summary>Reports that arrive this soon after a change was taken back still have requests that were served with it.</summary>
    private const double ReportSeconds = 20;

    private readonly List<(double Start, double End)> _rejected = [];

    /// <summary>When the ring got a push, or a change that was not taken back. The newest is first.</summary>
    private readonly List<double> _interventions = [];

    private RolloutState? _seen;
    private double _arrivedAt;

    /// <summary>The <see cref="RolloutState.Source"/> of the change that the ring has, or 0.</summary>
    private long _source;

    private double _changedAt;

    public enum Outcome
    {
        /// <summary>No rollout has ended.</summary>
        None,
        Passed,
        TakenBack,
    }

    /// <summary>True while the ring has a change whose rollout has not ended.</summary>
    public bool HasChange => _source != 0;

    public IEnumerable<double> Interventions => _interventions;

    public double ReportedAt { get; private set; }

    /// <summary>To be called with each report. It says how the rollout has ended that the last report saw.</summary>
    /// <param name="ring">From 1; 0 for the stable copy.</param>
    public Outcome Follow(RolloutState? state, int ring, double now)
    {
        var source = ring > 0 && state?.Ring >= ring && state.Steps[ring - 1].Revision > 0 ? state.Source : 0;
        var outcome = Outcome.None;
        if (source != _source && HasChange)
        {
            // If several rollouts have ended since the last report, the outcome is not known, and the requests excuse nothing.
            outcome = state?.Finished == _source ? Outcome.Passed : Outcome.TakenBack;
        }

        if (outcome == Outcome.TakenBack)
        {
            _rejected.RemoveAll(one => now - one.End > KeptSeconds);
            _rejected.Add((Math.Max(_changedAt, _rejected.LastOrDefault().End), now + ReportSeconds));
            _interventions.Remove(_arrivedAt);
        }

        var hasArrived = source != _source && source != 0;
        var hasPassedUnseen = state?.Finished > _seen?.Finished && outcome != Outcome.Passed && !state!.WasDropped;
        if (hasArrived || hasPassedUnseen || state?.IntervenedAt > _seen?.IntervenedAt)
        {
            _interventions.RemoveAll(at => now - at > KeptSeconds);
            _interventions.Insert(0, now);
        }

        (_seen, _arrivedAt) = (state, hasArrived ? now : _arrivedAt);

        // The first report with a change has the requests since the report before it.
        _changedAt = source == _source ? _changedAt : Math.Max(began, ReportedAt);
        _source = source;
        ReportedAt = now;
        return outcome;
    }

    /// <summary>True if an intervention has begun, or has settled, after one time and up to another.</summary>
    public bool HasBorder(double start, double end)
    {
        foreach (var at in _interventions)
        {
            if (at + SettleSeconds <= start)
            {
                return false;
            }

            if (at > start || at + SettleSeconds <= end)
            {
                return true;
            }
        }

        return false;
    }

    public bool Counts(double now) => _rejected.Count == 0 || now >= _rejected[^1].End;

    /// <summary>The minutes that count in the period from a time until now.</summary>
    public double MinutesSince(double start, double now)
    {
        start = Math.Max(start, began);
        var rejected = _rejected.Sum(one => Math.Max(0, Math.Min(one.End, now) - Math.Max(one.Start, start)));
        return (now - start - rejected) / 60;
    }
}
