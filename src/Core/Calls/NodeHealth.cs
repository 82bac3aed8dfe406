namespace Quicksilver.Core;

/// <summary>Whether a node should be asked at all.</summary>
/// <param name="Context">As <c>IClusterGrain.Ping</c> says it.</param>
/// <param name="NotReady">Why the node should get no traffic, as its readiness over HTTP says it, or that it is a hub member without a leader; null if it may.</param>
[GenerateSerializer, Immutable, Alias("qs.NodeHealth")]
internal sealed record NodeHealth([property: Id(0)] AnswerContext Context, [property: Id(1)] string? NotReady)
{
    /// <summary>The name of the node.</summary>
    [Id(20)] internal string? Node { get; init; }

    /// <summary>Why the node may lack changes.</summary>
    [Id(21)] internal Staleness Staleness { get; init; }
}
