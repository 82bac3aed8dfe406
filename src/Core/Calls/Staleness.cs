namespace Quicksilver.Core;

/// <summary>Why a node may lack changes that the hub has committed.</summary>
[GenerateSerializer, Alias("qs.Staleness")]
internal enum Staleness : byte
{
    None = 0,
    NotReady = 1,
    Paused = 2,
    CutOff = 3,

    /// <summary>Only with <see cref="ReadStatus.NotYet"/>, at the start of a watch: the load of its keys is unfinished.</summary>
    Loading = 4,
}

internal static class StalenessExtensions
{
    /// <summary>A reason that every caller may hear; null for none.</summary>
    public static string? Describe(this Staleness staleness) => staleness switch
    {
        Staleness.None => null,
        Staleness.Paused => "an operator has paused the replication of the node",
        Staleness.CutOff => "the node is cut off from the hub, or lags far behind it",
        _ => "the node is not ready",
    };
}
