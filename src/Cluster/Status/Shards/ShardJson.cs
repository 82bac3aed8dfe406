using System.Text.Json;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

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
        ProgressJson.Write(json, shards.Progress, shards.Left);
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

    public static void Write(Utf8JsonWriter json, string name, IEnumerable<int> numbers)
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
