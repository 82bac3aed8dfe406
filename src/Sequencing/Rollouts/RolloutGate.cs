using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>Judges one bake by what readers report. Invariant: time for which there is no evidence does not count.</summary>
internal sealed class RolloutGate(string name, RolloutPlan plan, IReadOnlyList<RingStep> steps)
{
    /// <summary>How long a bake may wait for evidence, in all.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(30);

    /// <summary>A reader that the change has killed at once made its last report up to this long before.</summary>
    private static readonly TimeSpan ReportPeriod = TimeSpan.FromSeconds(12);

    /// <summary>How long a reader is silent before it counts as failed.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(30);

    /// <summary>An older report of a region says nothing of the present.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(15);

    /// <summary>The share of its regions that a ring after the first may lack evidence of.</summary>
    private const int UndecidedPercent = 10;

    /// <summary>The ages in a report are too high by the time that it took to collect them.</summary>
    private static readonly TimeSpan Imprecision = TimeSpan.FromSeconds(2);

    private long? _goodSince;
    private long? _waitedAt;
    private long _waited;

    public enum Outcome
    {
        Bake,
        Wait,
        Advance,
        Abort,
    }

    /// <summary>The step that it judges.</summary>
    public RingStep Step => steps[^1];

    /// <returns>With the reason for <see cref="Outcome.Wait"/> and <see cref="Outcome.Abort"/>.</returns>
    public (Outcome Outcome, string? Reason) Judge(IReadOnlyList<RegionEvidence>? evidence, long now)
    {
        // All rings that have the change, because a fault can show late.
        var rings = Enumerable.Range(1, steps.Count).ToList();
        if (rings.SelectMany(ring => (evidence ?? []).Select(region => FailureOf(ring, region))).FirstOrDefault(text => text is not null) is { } failure)
        {
            return (Outcome.Abort, failure);
        }

        var (from, until) = (long.MinValue, now);
        var waiting = evidence is null ? "the status of the regions" : null;
        for (var ring = 1; ring <= steps.Count && waiting is null; ring++)
        {
            waiting = Narrow(ring, evidence!, now, ref from, ref until);
        }

        if (waiting is not null)
        {
            (_goodSince, _waited, _waitedAt) = (null, _waited + now - (_waitedAt ?? now), now);
            return _waited > Patience.TotalMilliseconds
                ? (Outcome.Abort, $"it has waited {Patience.TotalMinutes} minutes for {waiting}")
                : (Outcome.Wait, waiting);
        }

        // Up to the oldest of the latest reports, so that a reader which has died late in the bake is noticed.
        (_goodSince, _waitedAt) = (_goodSince ?? now, null);
        return (until - Math.Max(from, _goodSince.Value) >= plan.Bake.TotalMilliseconds ? Outcome.Advance : Outcome.Bake, null);
    }

    /// <summary>Narrows the time in which all readers are known to be healthy. Returns what a ring waits for, or null.</summary>
    private string? Narrow(int ring, IReadOnlyList<RegionEvidence> evidence, long now, ref long from, ref long until)
    {
        var regions = evidence.Where(region => plan.RingOf(region.Region) == ring || ReadersOf(ring, region)?.Healthy > 0)
            .OrderBy(region => region.Region, StringComparer.Ordinal).ToList();
        var (mayLack, healthy) = (ring == 1 ? 0 : regions.Count * UndecidedPercent / 100, 0);
        foreach (var region in regions)
        {
            if (LackOf(ring, region, now) is { } lack)
            {
                if (mayLack-- == 0)
                {
                    return lack;
                }

                continue;
            }

            var readers = ReadersOf(ring, region);
            healthy += readers?.Healthy ?? 0;
            from = Math.Max(from, Before(region, region.CollectedFor));
            until = Math.Min(until, Before(region, readers is { Healthy: > 0 } ? readers.QuietFor : TimeSpan.Zero));
        }

        return healthy > 0 || plan.IsTimed ? null : $"a reader in ring {ring} that reports its health";
    }

    private string? LackOf(int ring, RegionEvidence region, long now)
    {
        var revision = steps[ring - 1].Revision;
        if (!region.IsComplete || now - region.AsOf > MaxAge.TotalMilliseconds)
        {
            return $"all nodes of region {region.Region} to report";
        }

        if (region.Revision < revision)
        {
            return $"region {region.Region} to replicate the change";
        }

        var readers = ReadersOf(ring, region);
        if (!KnowsSilence(region) && FailuresOf(ring, region).Any(reader => reader.IsSilent))
        {
            return $"the readers of region {region.Region} to report again";
        }

        return readers is { Healthy: > 0 } && readers.Revision < revision ? $"the readers of region {region.Region} to use the change" : null;
    }

    /// <summary>Null if no more of a region's readers have failed than are tolerated.</summary>
    private string? FailureOf(int ring, RegionEvidence region)
    {
        var failed = FailuresOf(ring, region).Where(reader => !reader.IsSilent || KnowsSilence(region)).ToList();
        var all = failed.Count + (long)(ReadersOf(ring, region)?.Healthy ?? 0);
        if (failed.Count * 100 <= plan.ToleratePercent * all)
        {
            return null;
        }

        var example = failed.Find(reader => reader.Text.Length > 0) is { } named ? $" ({named.Text})" : "";
        return $"{failed.Count} of {all} readers of ring {ring} failed in region {region.Region}{example}";
    }

    /// <summary>The readers that were healthy until their ring got the change.</summary>
    private IEnumerable<FailedReader> FailuresOf(int ring, RegionEvidence region) => (ReadersOf(ring, region)?.Failures ?? [])
        .Where(reader => Before(region, reader.Age - (reader.IsSilent ? ReportPeriod : Imprecision)) >= steps[ring - 1].Began);

    /// <summary>A reader only seems silent if its reports go to a node that does not answer, or has just lost them.</summary>
    private static bool KnowsSilence(RegionEvidence region) => region.IsComplete && region.CollectedFor >= Silence;

    private RingReaders? ReadersOf(int ring, RegionEvidence region) =>
        region.Rings.FirstOrDefault(readers => RolloutNames.AsRing(readers.Keyspace) == (name, ring));

    private static long Before(RegionEvidence region, TimeSpan age) => region.AsOf - (long)age.TotalMilliseconds;
}
