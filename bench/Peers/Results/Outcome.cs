namespace Quicksilver.Peers.Results;

/// <summary>What a benchmark came to.</summary>
/// <param name="Errors">Operations that failed. A run with any says nothing about speed.</param>
internal sealed record Outcome(IReadOnlyList<Ratio> Ratios, long Errors = 0);
