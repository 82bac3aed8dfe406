namespace Quicksilver.Client;

/// <summary>The state of a node's table of readers.</summary>
/// <param name="RingReaders">How many of them read a ring.</param>
/// <param name="IsComplete">False if it has lately had no room for the reader of a ring.</param>
[GenerateSerializer, Immutable, Alias("qs.ReaderTableStatus")]
internal sealed record ReaderTableStatus(
    [property: Id(0)] int RingReaders, [property: Id(1)] TimeSpan CollectedFor, [property: Id(2)] bool IsComplete)
{
    // The id 3 is retired.

    /// <summary>True if <c>IReadersGrain.Operations</c> has something to say.</summary>
    [Id(4)]
    public bool HasOperations { get; init; }
}
