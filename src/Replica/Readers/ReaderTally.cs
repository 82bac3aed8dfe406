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
        var rings = Reader.Merge(records).GroupBy(reader => reader.Last.Keyspace)
            .Select(ring =>
            {
                var proven = ring.Where(reader => reader.LastHealthy is not null).ToList();
                var healthy = proven.Where(reader => reader.Health != ReaderHealth.ShutDown && FailureOf(reader) is null)
                    .Select(reader => reader.LastHealthy!).ToList();
                return new ReaderCount(
                    ring.Key, healthy.Count, new(healthy.Select(record => record.HealthyRevision.Value).DefaultIfEmpty().Min()),
                    healthy.Max(record => record.HealthyAge) ?? TimeSpan.Zero, Bound(proven.Select(FailureOf).OfType<ReaderFailure>()))
                {
                    Applications = ApplicationTally.Of(ring),
                };
            })
            .Where(ring => ring.Applications!.Any(application => application.Running > 0 || application.Troubles.Length > 0)).ToList();
        return new(
            [.. rings.Take(MaxRings)], tables.Min(table => table?.CollectedFor) ?? TimeSpan.Zero,
            tables.Count > 0 && tables.All(table => table is { IsComplete: true }) && rings.Count <= MaxRings)
        {
            Stranded = [.. tables.SelectMany(table => table?.Stranded ?? []).Distinct()],
        };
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
            return new(reader.UnhealthyFor, IsSilent: false, reader.Last.Name, reader.Problem);
        }

        return reader.Health is ReaderHealth.Silent or ReaderHealth.Crashed
            ? new(reader.Last.Age, reader.Health == ReaderHealth.Silent, reader.Last.Name, reader.Problem)
            : null;
    }
}
