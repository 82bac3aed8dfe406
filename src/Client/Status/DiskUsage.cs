namespace Quicksilver.Client;

/// <summary>What uses the disk of a node, in bytes of files. Recent writes count only as write-ahead log.</summary>
/// <param name="DataBytes">Keys and values, including deleted ones whose space is not reclaimed yet.</param>
/// <param name="RaftLogBytes">Hub only.</param>
/// <param name="UndoBytes">Hub only: replaced values that are kept for undo as long as the change log has the change.</param>
/// <param name="SnapshotBytes">A snapshot that is being received.</param>
/// <param name="ArchivedBytes">The directories <c>set-aside-*</c> and <c>quarantined-*</c>, which only an operator deletes.</param>
/// <param name="ChangeLogKeptBecause">Why the change log is not shorter, for people; null until the node has checked it.</param>
[GenerateSerializer, Immutable, Alias("qs.DiskUsage")]
internal sealed record DiskUsage(
    [property: Id(0)] long DataBytes,
    [property: Id(1)] long ChangeLogBytes,
    [property: Id(2)] long RaftLogBytes,
    [property: Id(3)] long UndoBytes,
    [property: Id(4)] long WriteAheadLogBytes,
    [property: Id(5)] long SnapshotBytes,
    [property: Id(6)] long ArchivedBytes,
    [property: Id(7)] string? ChangeLogKeptBecause)
{
    /// <summary>Sharded regions only: the cache of values that the node has fetched.</summary>
    [Id(8)] public long CacheBytes { get; init; }
}
