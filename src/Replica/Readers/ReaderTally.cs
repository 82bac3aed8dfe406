using Quicksilver.Client;
using Quicksilver.Cluster;

namespace Quicksilver.Replica;

/// <summary>Counts the healthy and the failed readers of each ring, for the gate of a rollout.</summary>
internal static class ReaderTally
{
    /// <summary>Rings of one region. A summary that would have more is not complete.</summary>
    public const int MaxRings = 500;

    /// <param name="tables">Of each node of the region; null for one that did not answer.</param>
    /// <param name="records">Of rings, from all nodes.</param>
    public static ReaderSummary Summarize(IReadOnlyList<ReaderTableStatus?> tables, IEnumerable<ReaderRecord> records)
    {
        var rings = Reader.Merge(records).GroupBy(reader => reader.Last.Keyspace)
            .Select(ring => new ReaderCount(ring.Key, ApplicationTally.Of(ring)))
            .Where(ring => ring.Applications.Any(application => application.Running > 0 || application.Troubles.Length > 0)).ToList();
        return new(
            [.. rings.Take(MaxRings)], tables.Min(table => table?.CollectedFor) ?? TimeSpan.Zero,
            tables.Count > 0 && tables.All(table => table is { IsComplete: true }) && rings.Count <= MaxRings);
    }
}
