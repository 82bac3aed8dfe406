using System.Globalization;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>The key of an <see cref="IShardStoreGrain"/>: <c>keyspace/shard/node</c>.</summary>
internal readonly record struct ShardCopy(ShardId Shard, NodeId Node)
{
    public static bool TryParse(string key, out ShardCopy copy)
    {
        if (key.Split('/') is [var first, var second, var third] && uint.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var keyspace)
            && ushort.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var shard) && NodeId.TryParse(third, out var node))
        {
            copy = new(new(new(keyspace), shard), node);
            return true;
        }

        copy = default;
        return false;
    }

    public override string ToString() => $"{Shard}/{Node}";
}
