using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>The part that a node has in the shards of its region.</summary>
/// <param name="Table">Revision of the region's shard table as the node has it; none if the region has no table.</param>
/// <param name="ShardCount">Of the current layout; 0 if every node keeps every value.</param>
/// <param name="Copies">How many owners each shard has.</param>
/// <param name="Owned">The shards that the node owns in the current layout. None on an edge.</param>
/// <param name="Complete">Those of <paramref name="Owned"/> of which it has every value.</param>
/// <param name="IsSettled">True if all its rows agree with <paramref name="Table"/>: it has every value that it is to keep, durably, and no others.</param>
[GenerateSerializer, Immutable, Alias("qs.ShardStatus")]
internal sealed record ShardStatus(
    [property: Id(0)] Revision Table,
    [property: Id(1)] int ShardCount,
    [property: Id(2)] int Copies,
    [property: Id(3)] ushort[] Owned,
    [property: Id(4)] ushort[] Complete,
    [property: Id(5)] bool IsSettled)
{
    /// <summary>True while the table has a next layout.</summary>
    [Id(6)] public bool IsMoving { get; init; }

    /// <summary>True if owners keep no values either, and only share their caches.</summary>
    [Id(7)] public bool IsCacheOnly { get; init; }

    /// <summary>While the node is not settled: about how much of its rows it has checked, 0 to 1.</summary>
    [Id(8)] public double Progress { get; init; }

    /// <summary>Values that it has fetched to keep them, since it started.</summary>
    [Id(9)] public long MovedBytes { get; init; }

    /// <summary>Why it cannot settle, or cannot use its cache, for people; null if nothing is wrong.</summary>
    [Id(10)] public string? Problem { get; init; }

    [Id(11)] public long CacheBytes { get; init; }

    /// <summary>The setting <c>Cache:MaxBytes</c>.</summary>
    [Id(12)] public long CacheMaxBytes { get; init; }

    /// <summary>Where the values came from that reads needed and the node does not keep.</summary>
    [Id(13)] public ValueSources Values { get; init; } = new(0, 0, 0, 0, 0);

    /// <summary>All owners of the current layout.</summary>
    [Id(20)] public NodeId[]? Owners { get; init; }

    /// <summary>All owners of the next layout; null unless <see cref="IsMoving"/>.</summary>
    [Id(21)] public NodeId[]? NextOwners { get; init; }

    /// <summary>About how long it will take to check its other rows; null if that is not known.</summary>
    [Id(22)] internal TimeSpan? Left { get; init; }
}

/// <summary>Counts of values since the node started.</summary>
/// <param name="Log">From the node's own change log.</param>
/// <param name="Unavailable">Supplied by nobody.</param>
[GenerateSerializer, Immutable, Alias("qs.ValueSources")]
internal sealed record ValueSources(
    [property: Id(0)] long Cache,
    [property: Id(1)] long Owner,
    [property: Id(2)] long Log,
    [property: Id(3)] long Upstream,
    [property: Id(4)] long Unavailable);
