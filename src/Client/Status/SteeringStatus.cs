namespace Quicksilver.Client;

/// <summary>A pause or a pin that an operator has set on the pull of a replica. It ends by itself, and with the process of the node.</summary>
/// <param name="By">Who set it, as the caller named itself.</param>
/// <param name="Until">When it ends, by the clock of the node.</param>
/// <param name="Source">Gateway that the pull is pinned to; null for a pause.</param>
[GenerateSerializer, Immutable, Alias("qs.PullOverride")]
internal sealed record PullOverride([property: Id(0)] string By, [property: Id(1)] DateTimeOffset Until, [property: Id(2)] string? Source)
{
    internal static readonly TimeSpan DefaultDuration = TimeSpan.FromMinutes(10);

    /// <summary>So that one that is forgotten does not outlast a shift.</summary>
    internal static readonly TimeSpan MaxDuration = TimeSpan.FromHours(4);
}

/// <summary>Where a replica pulls from, and what operators have set.</summary>
/// <param name="Source">Gateway that it is connected to; null for none.</param>
/// <param name="Candidates">Gateways that it can pull from, best first.</param>
/// <param name="Pause">Null unless it is paused.</param>
/// <param name="Pin">Null if it selects its source itself.</param>
[GenerateSerializer, Immutable, Alias("qs.SteeringStatus")]
internal sealed record SteeringStatus(
    [property: Id(0)] string? Source,
    [property: Id(1)] string[] Candidates,
    [property: Id(2)] PullOverride? Pause,
    [property: Id(3)] PullOverride? Pin);
