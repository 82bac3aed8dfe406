using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Turns the flags of a KVSet into one key each, with the name and the fields that App Configuration's provider for .NET
/// gave them.
/// </summary>
internal static class KvSetFlags
{
    /// <summary>The fields that this provider reads, and only in lower case.</summary>
    private static readonly HashSet<string> Fields = new(StringComparer.OrdinalIgnoreCase)
    {
        "id", "enabled", "conditions", "client_filters", "requirement_type", "name", "parameters", "variants", "configuration_value",
        "status_override", "allocation", "default_when_disabled", "default_when_enabled", "user", "users", "group", "groups", "percentile",
        "variant", "from", "to", "seed", "telemetry", "metadata",
    };

    private sealed record Named(KvSetItem Item, string Id, string Json, List<string> Warnings);

    public static IEnumerable<ReadRecord> Read(List<KvSetItem> items, ImportContext context)
    {
        var flags = new List<Named>();
        foreach (var item in items)
        {
            var read = RecordReader.Try(item.Line, () =>
            {
                flags.Add(Parse(item));
                return null;
            });
            if (read.Problem is not null)
            {
                yield return read;
            }
        }

        // Applications that share a store select their flags by a prefix of the key, so each can have a flag with the same id.
        var shared = flags.CountBy(flag => flag.Item.Prefix + flag.Id, StringComparer.OrdinalIgnoreCase)
            .Where(id => id.Value > 1).Select(id => id.Key).ToHashSet(StringComparer.OrdinalIgnoreCase);
        var lines = new Dictionary<string, long>(StringComparer.Ordinal);
        foreach (var (item, id, json, warnings) in flags)
        {
            var isShared = shared.Contains(item.Prefix + id);
            var keepsKey = isShared || context.Loses(item.Prefix + item.FlagKey, item.Prefix + id);
            var key = item.Prefix + (keepsKey ? item.FlagKey : id);
            if (keepsKey)
            {
                var cause = isShared ? $"several flags have the id '{id}'" : $"the id '{id}' is outside of --prefix";
                warnings.Add($"{cause}, so the flag keeps its key '{key}'. "
                    + "Its application must ask for that name, or read with the prefix before the id");
            }
            else if (item.FlagKey != id)
            {
                warnings.Add($"the flag '{item.FlagKey}' is imported as '{key}': applications ask for its id");
            }

            yield return lines.TryAdd(key, item.Line)
                ? ImportedFlag.Of(item.Line, context.Into, key, id, json, warnings)
                : new(item.Line, null, $"the flag '{key}' is already in line {lines[key]}");
        }
    }

    private static Named Parse(KvSetItem item)
    {
        if (item.TryParse(TextFile.JsonOptions) is not { ValueKind: JsonValueKind.Object } flag)
        {
            throw new FormatException($"the flag '{item.Key}' is not a JSON object");
        }

        if (ForeignRows.Text(flag, "id") is not { Length: > 0 } id)
        {
            throw new LeftOutException($"the flag '{item.Key}' has no id, so applications did not get it; add one");
        }

        var ignored = new List<string>();
        var json = AppSettingsFile.Write(writer => Write(writer, flag, ignored));
        return new(item, id, json,
            [.. ignored.Select(name => $"the field '{name}' of '{id}' is left out: applications read it only in lower case")]);
    }

    /// <summary>Without the fields that had no effect, and would have one here.</summary>
    private static void Write(Utf8JsonWriter json, JsonElement value, List<string> ignored)
    {
        if (value.ValueKind == JsonValueKind.Array)
        {
            json.WriteStartArray();
            foreach (var item in value.EnumerateArray())
            {
                Write(json, item, ignored);
            }

            json.WriteEndArray();
        }
        else if (value.ValueKind == JsonValueKind.Object)
        {
            json.WriteStartObject();
            foreach (var member in value.EnumerateObject())
            {
                if (!Fields.TryGetValue(member.Name, out var field) || member.Name is "parameters" or "configuration_value" or "metadata")
                {
                    member.WriteTo(json);
                }
                else if (field == member.Name)
                {
                    json.WritePropertyName(field);
                    Write(json, member.Value, ignored);
                }
                else
                {
                    ignored.Add(member.Name);
                }
            }

            json.WriteEndObject();
        }
        else
        {
            value.WriteTo(json);
        }
    }
}
