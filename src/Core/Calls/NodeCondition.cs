namespace Quicksilver.Contracts;

/// <summary>What a node is doing, for programs. On the wire: explicit numbers, append-only.</summary>
public enum NodeCondition : byte
{
    Unspecified = 0,

    Leading = 1,
    Following = 2,

    /// <summary>A hub member that knows no leader.</summary>
    NoLeader = 3,

    Pulling = 4,

    /// <summary>Receives or installs a snapshot.</summary>
    Bootstrapping = 5,

    Connecting = 6,

    /// <summary>Connected, and something keeps it from pulling at the moment.</summary>
    Retrying = 7,

    Disconnected = 8,

    /// <summary>Does not pull any more by itself.</summary>
    Stopped = 9,

    /// <summary>Takes no new data until there is room.</summary>
    DiskFull = 10,

    StorageFailed = 11,

    /// <summary>Damage was found on its disk.</summary>
    Corrupted = 12,

    /// <summary>An operator has paused its replication.</summary>
    Paused = 13,

    /// <summary>Has heard of a restore of the hub: serves reads, and takes no writes.</summary>
    Fenced = 20,
}
