using Quicksilver.Model;

namespace Quicksilver.Testing.Checkers;

/// <summary>What a job has reported of one version of a <see cref="VersionedList"/>.</summary>
/// <param name="Revision">None unless it is committed.</param>
public sealed record ListWrite(int Version, WriteOutcome Outcome, Revision Revision = default);

/// <summary>What must hold for a list that bulk transactions write. Each check returns its findings, which start with its name.</summary>
public static class ListChecks
{
    public const string Mixture = "mixture", Outcome = "outcome", Order = "order";

    public static IReadOnlyList<string> All(IReadOnlyCollection<ListWrite> writes, IReadOnlyCollection<ListRead> reads) =>
        [.. Whole(reads), .. TrueOutcomes(writes, reads), .. Forward(reads)];

    /// <summary>Each read has one version, at one revision.</summary>
    public static IReadOnlyList<string> Whole(IEnumerable<ListRead> reads) =>
        [.. reads.Where(read => read.Mixture is not null).Select(read => $"{Mixture}: {read.Reader} has seen {read.Mixture}").Distinct()];

    /// <summary>A version appears only if its job has not denied it, only once, and at the revision that the job has reported.</summary>
    public static IReadOnlyList<string> TrueOutcomes(IEnumerable<ListWrite> writes, IEnumerable<ListRead> reads)
    {
        var reports = writes.ToLookup(write => write.Version);
        var wrong = new List<string>();
        foreach (var version in reads.Where(read => read is { Version: > 0, Mixture: null }).GroupBy(read => read.Version))
        {
            var reported = reports[version.Key].ToList();
            var committed = reported.Where(write => write.Outcome == WriteOutcome.Committed).Select(write => write.Revision);
            var others = version.Select(read => read.Revision).Except(committed).ToList();
            if (others.Count > reported.Count(write => write.Outcome == WriteOutcome.Unknown))
            {
                wrong.Add(
                    $"{Outcome}: version {version.Key} was read at {string.Join(", ", others)} after [{string.Join(", ", reported)}]");
            }
        }

        return wrong;
    }

    /// <summary>No reader returns to an earlier list. The reads of each reader are in their order.</summary>
    public static IReadOnlyList<string> Forward(IEnumerable<ListRead> reads) =>
    [
        .. reads.Where(read => read.Mixture is null).GroupBy(read => read.Reader).SelectMany(own => own.Zip(own.Skip(1)))
            .Where(pair => pair.Second.Revision < pair.First.Revision)
            .Select(pair => $"{Order}: {pair.First.Reader} has seen revision {pair.Second.Revision} after {pair.First.Revision}"),
    ];
}
