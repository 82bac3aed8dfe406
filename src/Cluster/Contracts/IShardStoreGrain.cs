using Orleans.Concurrency;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>State of one copy of a shard. On the wire: explicit numbers, append-only.</summary>
internal enum CopyState : byte
{
    /// <summary>The node is not an owner of the shard, by the table that it has.</summary>
    None = 0,

    /// <summary>Some values are still to be fetched.</summary>
    Filling = 1,

    Complete = 2,

    /// <summary>Complete, and not in the next layout.</summary>
    Leaving = 3,
}

/// <param name="Position">Of the node that asks.</param>
/// <param name="Wanted">See <see cref="FetchBlocks"/>.</param>
[GenerateSerializer, Immutable, Alias("qs.FetchRequest")]
internal sealed record FetchRequest([property: Id(0)] LogPosition Position, [property: Id(1)] Payload Wanted)
{
    /// <summary>True if the owner must not ask its upstream, which it otherwise does in a cache-only region.</summary>
    [Id(2)] public bool IsLocal { get; init; }

    /// <summary>As <see cref="GetManyRequest.IsBulk"/>.</summary>
    [Id(3)] public bool IsBulk { get; init; }
}

/// <param name="Position">Of the owner.</param>
/// <param name="Values">See <see cref="FetchBlocks"/>.</param>
/// <param name="State">Of the copy that answers.</param>
[GenerateSerializer, Immutable, Alias("qs.FetchAnswer")]
internal sealed record FetchAnswer([property: Id(0)] LogPosition Position, [property: Id(1)] Payload Values, [property: Id(2)] CopyState State);

/// <summary>
/// One copy of one shard of a keyspace, on the node that owns it (key: <see cref="ShardCopy"/>). It checks no rights, so only the other nodes of the region may
/// call it.
/// </summary>
[Alias("qs.IShardStore")]
internal interface IShardStoreGrain : IGrainWithStringKey
{
    /// <summary>The values that match the stubs of the caller, as far as this node has them.</summary>
    [Alias("Fetch"), AlwaysInterleave]
    ValueTask<FetchAnswer> Fetch(FetchRequest request);
}
