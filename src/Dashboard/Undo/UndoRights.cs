using Quicksilver.Cluster;

namespace Quicksilver.Dashboard;

/// <summary>Decides for which keys the dashboard offers an undo. The nodes still check each read and write.</summary>
internal static class UndoRights
{
    /// <summary>Why the caller can undo nothing in a keyspace, or null.</summary>
    public static string? ProblemOf(KeyspaceSummary keyspace, DashboardOptions options)
    {
        if (EditablePrefixes(keyspace).Count == 0 || keyspace is { IsStaged: true, SeesRings: false })
        {
            return $"An undo needs the rights to read and to write the keys of '{keyspace.Name}'.";
        }

        return Guard.ProblemOfKeyspace(keyspace.Name, options);
    }

    /// <summary>The disjoint prefixes that the caller may both read and write.</summary>
    public static List<ReadOnlyMemory<byte>> EditablePrefixes(KeyspaceSummary keyspace) =>
    [
        .. from read in keyspace.Readable
           from write in keyspace.Writable
           where read.Span.StartsWith(write.Span) || write.Span.StartsWith(read.Span)
           select read.Length > write.Length ? read.Memory : write.Memory,
    ];
}
