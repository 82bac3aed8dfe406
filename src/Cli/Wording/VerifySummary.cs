using Quicksilver.Cluster;
using static Quicksilver.Cli.Wording.English;

namespace Quicksilver.Cli.Wording;

/// <summary>The last lines of <c>qs verify</c>.</summary>
internal static class VerifySummary
{
    /// <param name="absent">The nodes or addresses that were not reached.</param>
    public static string Of(Verification result, string[] absent)
    {
        if (result is { IsEqual: true, Nodes.Count: > 1 } && absent.Length == 0)
        {
            // The README shows this line, and its checks on Windows and macOS look for it.
            return $"equal: {result.Nodes.Count} nodes at revision {result.At}";
        }

        var verdict = result switch
        {
            { Different.Count: > 0 } => $"The data DIFFERS at revision {result.At} on {string.Join(", ", result.Different)}.",
            { IsEqual: false } => $"The data was NOT verified at revision {result.At}.",
            { Nodes: [var only] } => $"Only {only.Node} was read, at revision {result.At}, so there was nothing to compare.",
            _ => $"These {result.Nodes.Count} nodes have the same data at revision {result.At}.",
        };
        var failed = result.Nodes.Count(node => node.Problem is not null);
        return verdict
            + (failed > 0 ? $" {Count(failed, "node")} could not be compared." : "")
            + (absent.Length > 0 ? $" Not reached: {string.Join(", ", absent)}." : "");
    }

    public static string Of(CopyCount region)
    {
        var wanted = Count(region.Wanted, "complete copy", "complete copies");
        var shards = $"Region {region.Region} has {Count(region.Shards, "shard")}.";
        return region.Lacking == 0
            ? $"{shards} Every shard has {wanted}."
            : $"{shards} {Count(region.Lacking, "shard has", "shards have")} fewer than {wanted}; the lowest count is {region.Fewest}.";
    }
}
