namespace Quicksilver.Core;

/// <summary>Role of a node. On the wire: explicit numbers, append-only.</summary>
internal enum NodeRole : byte
{
    Unspecified = 0,

    /// <summary>Raft member with the full state.</summary>
    Hub = 1,

    /// <summary>Has every key, and in a region without shards every value; no vote.</summary>
    Replica = 2,
}
