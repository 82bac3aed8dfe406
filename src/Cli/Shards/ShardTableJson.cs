using System.Text.Json;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Shards;

/// <summary>The shard table of a region as scripts read it. Each method writes fields into an object that the caller has begun.</summary>
internal static class ShardTableJson
{
    /// <param name="silent">The owners that do not respond.</param>
    public static void Write(Utf8JsonWriter json, RegionName region, ShardRow row, ShardCensus? census, IEnumerable<NodeStatus> nodes, IEnumerable<NodeId> silent)
    {
        json.WriteString("region", region.Value);
        json.WriteNumber("revision", row.Revision.Value);
        json.WriteString("problem", row.Problem);
        Write(json, "layout", row.Table.Current);
        Write(json, "next", row.Table.Next);
        ShardJson.Write(json, "completeCopies", census?.Copies ?? []);
        ShardJson.Write(json, "silent", silent.Select(node => node.Value));
        json.WriteStartArray("nodes");
        foreach (var node in nodes)
        {
            json.WriteStartObject();
            NodeStatusJson.Write(json, node);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    public static void Write(Utf8JsonWriter json, string name, ShardLayout? layout)
    {
        if (layout is null)
        {
            json.WriteNull(name);
            return;
        }

        json.WriteStartObject(name);
        json.WriteNumber("shards", layout.ShardCount);
        json.WriteNumber("copies", layout.ShardCount == 0 ? 0 : ShardChange.CopiesOf(layout));
        json.WriteBoolean("cacheOnly", layout.IsCacheOnly);
        ShardJson.Write(json, "keyspaces", layout.Keyspaces.Patterns ?? ["*"]);
        json.WriteStartObject("owners");
        foreach (var node in layout.Nodes)
        {
            ShardJson.Write(json, node.Value, layout.ShardsOf(node));
        }

        json.WriteEndObject();
        json.WriteEndObject();
    }
}
