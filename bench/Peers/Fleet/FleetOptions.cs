namespace Quicksilver.Peers.Fleet;

/// <summary>What the fleet benchmark measures. <see cref="FleetCommand"/> describes the options.</summary>
internal sealed record FleetOptions
{
    public required string Data { get; init; }

    public required IReadOnlyList<string> Ways { get; init; }

    public required int Readers { get; init; }

    public required int Starting { get; init; }

    public required int EarlierReaders { get; init; }

    public required int Keys { get; init; }

    public required int Rounds { get; init; }

    public required int Seconds { get; init; }

    public required int WarmupSeconds { get; init; }

    public required TimeSpan Timeout { get; init; }

    public required TimeSpan? StartTimeout { get; init; }

    public required int? MemoryMiB { get; init; }

    public required FleetBuild Build { get; init; }
}
