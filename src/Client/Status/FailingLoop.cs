namespace Quicksilver.Client;

/// <summary>Periodic work of a node that keeps failing.</summary>
/// <param name="Effect">What an operator has to expect meanwhile. The node says it, because the reader may not know the loop.</param>
/// <param name="For">Time since the first of the failures in a row.</param>
/// <param name="Error">Type of the last exception. Never its message, which can quote a value or a secret.</param>
[GenerateSerializer, Immutable, Alias("qs.FailingLoop")]
internal sealed record FailingLoop(
    [property: Id(0)] string Name, [property: Id(1)] string Effect, [property: Id(2)] TimeSpan For, [property: Id(3)] string Error);
