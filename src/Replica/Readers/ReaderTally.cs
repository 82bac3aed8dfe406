using Quicksilver.Client;
using Quicksilver.Contracts;

namespace Quicksilver.Grains;

/// <summary>Counts the healthy and the failed readers of each ring, for the gate of a rollout.</summary>
internal static class ReaderTally
{
    /// <summary>Of one ring; the latest are kept.</summary>
    public const int MaxFailures = 1_000;

    /// <summary>Failures of one ring that keep their name and problem.</summary>
    public const int MaxNamed = 5;

    /// <summary>Rings of one region. A summary that would have more is not complete.</summary>
    public const int MaxRings = 500;

    /// <param name="tables">Of each node of the region; null for one that did not answer, or is of an older build.</param>
    /// <param name="records">Of rings, from all nodes.</param>
    public static ReaderSummary Summarize(IReadOnlyList<ReaderTableStatus?> tables, IEnumerable<ReaderRecord> records)
    {
        var rings = Reader.Merge(records).Where(reader => reader.LastHealthy is not null).GroupBy(reader => reader.Last.Keyspace)
            .Select(ring =>
            {
                var healthy = ring.Where(reader => reader.Health != ReaderHealth.ShutDown && FailureOf(reader) is null)
                    .Select(reader => reader.LastHealthy!).ToList();
                return new ReaderCount(
                    ring.Key, healthy.Count, new(healthy.Select(record => record.HealthyRevision.Value).DefaultIfEmpty().Min()),
                    healthy.Max(record => record.HealthyAge) ?? TimeSpan.Zero, Bound(ring.Select(FailureOf).OfType<ReaderFailure>()));
            })
            .Where(ring => ring.Healthy > 0 || ring.Failures.Length > 0).ToList();
        return new(
            [.. rings.Take(MaxRings)], tables.Min(table => table?.CollectedFor) ?? TimeSpan.Zero,
            tables.Count > 0 && tables.All(table => table is { IsComplete: true }) && rings.Count <= MaxRings);
    }

    /// <summary>The latest first.</summary>
    public static ReaderFailure[] Bound(IEnumerable<ReaderFailure> failures) =>
    [
        .. failures.OrderBy(failure => failure.Age).Take(MaxFailures).Select((failure, i) => failure with
        {
            Name = i < MaxNamed ? ReportCheck.Clean(failure.Name, ReaderReport.MaxNameLength) : "",
            Problem = i < MaxNamed ? ReportCheck.Clean(failure.Problem, ReaderReport.MaxProblemLength) : "",
        }),
    ];

    /// <summary>Of a reader that has been healthy. A shutdown does not undo it: orchestrators stop unhealthy instances cleanly.</summary>
    private static ReaderFailure? FailureOf(Reader reader)
    {
        if (reader.UnhealthyAges.Length >= 2)
        {
            // A node may not have the first unhealthy report any more. The failure must not seem to become more recent by that.
            var atLeast = reader.LastHealthy!.HealthyAge!.Value - ReaderRecord.SilenceLimit;
            return new(reader.UnhealthyAges.Append(atLeast).Max(), IsSilent: false, reader.Last.Name, reader.Problem);
        }

        return reader.Health == ReaderHealth.Silent ? new(reader.Last.Age, IsSilent: true, reader.Last.Name, reader.Problem) : null;
    }
}
