namespace Quicksilver.Simulation.Shards;

/// <summary>A bug that is planted, to see that the simulation finds it.</summary>
internal enum Plant
{
    None = 0,

    /// <summary>For a stub, a node takes the value of the hub if key and revision are the same.</summary>
    MatchesByRevision = 1,

    /// <summary>The next layout is written as the current one at once.</summary>
    MovesInOneStep = 2,

    /// <summary>A node forgets the values that it has before it receives a snapshot.</summary>
    SnapshotDropsValues = 3,

    /// <summary>A job sends the parts of a bulk transaction as ordinary transactions.</summary>
    WritesBatches = 4,
}
