using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Shards;

/// <summary>A change of shards that is not made. The message has a line for each cause, with its fix.</summary>
internal sealed class ShardRefusalException(string message) : Exception(message)
{
    /// <summary>True if another operator has changed the table meanwhile.</summary>
    public bool IsConflict { get; init; }

    public static ShardRefusalException Moving(RegionName region, ShardLayout next) => new(
        $"Region {region} is moving to {ShardChange.Describe(next)}. Finish that with 'qs region shard resume {region}', or go back with 'qs region shard cancel {region}'.");
}
