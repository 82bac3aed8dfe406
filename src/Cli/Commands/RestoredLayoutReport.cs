using System.Text;
using System.Text.Json;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>What <c>qs restore</c> says about the shard tables of the regions.</summary>
internal static class RestoredLayoutReport
{
    public static void Write(Utf8JsonWriter json, RestoredAccess restored)
    {
        json.WriteStartArray("changedLayouts");
        foreach (var change in restored.Layouts)
        {
            json.WriteStringValue(change.Key);
        }

        json.WriteEndArray();
    }

    public static IEnumerable<string> Lines(RestoredAccess restored)
    {
        var changed = restored.Layouts.Select(change => change.Key).ToList();
        foreach (var region in changed.Union(restored.Tables.Keys).Where(key => RegionName.TryParse(key, out _)))
        {
            if (restored.IsCopy)
            {
                yield return $"region {region} is not sharded in the copy: each of its nodes needs the disk for all values, "
                    + "until 'qs region shard set'";
                continue;
            }

            var what = changed.Contains(region) ? "kept a later shard table" : "brings back a shard table";
            yield return $"{what}: region {region} {Describe(region, restored.Tables.GetValueOrDefault(region))}";
        }

        if (restored.Tables.Count > 0)
        {
            yield return $"Changes of shard tables after revision {restored.End!.Position.Revision} are not restored: "
                + "check 'qs region shard status'.";
        }
    }

    private static string Describe(string region, string? row)
    {
        if (row is null)
        {
            return Describe(ShardLayout.Unsharded);
        }

        if (!ShardTable.TryParse(Encoding.Latin1.GetBytes(row), out var table, out var problem))
        {
            return $"has a table that cannot be read ({problem})";
        }

        return table.Next is null
            ? Describe(table.Current)
            : $"{Describe(table.Current)}, and is in the middle of a move. Finish it with 'qs region shard resume {region}'";
    }

    private static string Describe(ShardLayout layout) =>
        layout.ShardCount == 0 ? "is not sharded" : $"has the owners {string.Join(", ", layout.Nodes)}";
}
