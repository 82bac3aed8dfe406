using System.Text.Json;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Shards as scripts and pages read them. Each method writes fields into an object that the caller has begun.</summary>
internal static class ShardJson
{
    /// <summary>Writes nothing for a node that has no table and nothing left to fetch.</summary>
    public static void Write(Utf8JsonWriter json, ShardStatus? shards)
    {
        if (shards is null || (shards.Table == Revision.None && shards.IsSettled))
        {
            return;
        }

        json.WriteStartObject("shards");
        json.WriteString("role", ShardCensus.PartOf(shards) ?? "full");
        json.WriteNumber("table", shards.Table.Value);
        json.WriteNumber("count", shards.ShardCount);
        json.WriteNumber("copies", shards.Copies);
        Write(json, "owned", shards.Owned.Select(shard => (int)shard));
        Write(json, "complete", shards.Complete.Select(shard => (int)shard));
        Write(json, "owners", (shards.Owners ?? []).Select(owner => owner.Value));
        json.WriteBoolean("cacheOnly", shards.IsCacheOnly);
        json.WriteBoolean("moving", shards.IsMoving);
        json.WriteBoolean("settled", shards.IsSettled);
        json.WriteNumber("progress", Math.Round(shards.Progress, 3));
        json.WriteNumber("movedBytes", shards.MovedBytes);
        json.WriteString("problem", shards.Problem);
        json.WriteNumber("cacheBytes", shards.CacheBytes);
        json.WriteNumber("cacheMaxBytes", shards.CacheMaxBytes);
        json.WriteStartObject("values");
        json.WriteNumber("cache", shards.Values.Cache);
        json.WriteNumber("owner", shards.Values.Owner);
        json.WriteNumber("log", shards.Values.Log);
        json.WriteNumber("upstream", shards.Values.Upstream);
        json.WriteNumber("unavailable", shards.Values.Unavailable);
        json.WriteEndObject();
        json.WriteEndObject();
    }

    /// <param name="silent">The owners that do not respond.</param>
    public static void Write(Utf8JsonWriter json, RegionName region, ShardRow row, ShardCensus? census, IEnumerable<NodeStatus> nodes, IEnumerable<NodeId> silent)
    {
        json.WriteString("region", region.Value);
        json.WriteNumber("revision", row.Revision.Value);
        json.WriteString("problem", row.Problem);
        Write(json, "layout", row.Table.Current);
        Write(json, "next", row.Table.Next);
        Write(json, "completeCopies", census?.Copies ?? []);
        Write(json, "silent", silent.Select(node => node.Value));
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
        Write(json, "keyspaces", layout.Keyspaces.Patterns ?? ["*"]);
        json.WriteStartObject("owners");
        foreach (var node in layout.Nodes)
        {
            Write(json, node.Value, layout.ShardsOf(node));
        }

        json.WriteEndObject();
        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, string name, IEnumerable<int> numbers)
    {
        json.WriteStartArray(name);
        foreach (var number in numbers)
        {
            json.WriteNumberValue(number);
        }

        json.WriteEndArray();
    }

    public static void Write(Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts)
        {
            json.WriteStringValue(text);
        }

        json.WriteEndArray();
    }
}
