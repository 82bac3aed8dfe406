using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Cli.Shards;

/// <summary>The row of a region in <see cref="ShardTable.Keyspace"/>.</summary>
/// <param name="Table"><see cref="ShardTable.None"/> if there is no row, or it cannot be read.</param>
/// <param name="Revision">None if there is no row.</param>
/// <param name="History">Of <paramref name="Revision"/>.</param>
/// <param name="Problem">Why it cannot be read; null if it can.</param>
internal sealed record ShardRow(ShardTable Table, Revision Revision, HistoryId History, string? Problem = null)
{
    public static ShardRow Of(Entry? entry) =>
        entry is null ? new(ShardTable.None, Revision.None, default)
        : ShardTable.TryParse(entry.Value.Span, out var table, out var problem) ? new(table, entry.Revision, entry.History)
        : new(ShardTable.None, entry.Revision, entry.History, problem);
}

/// <summary>What a <see cref="ShardMove"/> needs of a cluster, for one region. One call at a time; each may throw <see cref="QuicksilverException"/>.</summary>
internal interface IShardCluster
{
    /// <summary>Asks all regions.</summary>
    Task<ShardSurvey> SurveyAsync(CancellationToken cancellation);

    /// <summary>The nodes of the region that answer now.</summary>
    Task<IReadOnlyList<NodeStatus>> NodesAsync(CancellationToken cancellation);

    /// <summary>The row as the hub has it.</summary>
    Task<ShardRow> ReadAsync(CancellationToken cancellation);

    /// <summary>Replaces the row if it is still as expected, and else does nothing.</summary>
    /// <param name="table">Null deletes the row.</param>
    Task WriteAsync(ShardRow expected, ShardTable? table, CancellationToken cancellation);
}
