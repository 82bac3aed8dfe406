using System.Text.Json;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Turns the settings of a KVSet into keys from which our provider makes what App Configuration's provider for .NET made.
/// </summary>
internal sealed class KvSetSettings(ImportContext context)
{
    // That provider allows comments, but no trailing commas.
    private static readonly JsonDocumentOptions Options = new() { CommentHandling = JsonCommentHandling.Skip };

    private readonly Dictionary<string, KvSetItem> _unlabelled = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<string, long> _lines = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _documents = new(StringComparer.OrdinalIgnoreCase);
    private readonly OrderedDictionary<string, List<Member>> _wrapped = [];

    /// <summary>A setting that no key can express.</summary>
    private sealed record Member(long Line, string Name, string Json, List<string> Warnings);

    public static IEnumerable<ReadRecord> Read(List<KvSetItem> items, ImportContext context)
    {
        var settings = new KvSetSettings(context);
        foreach (var item in items)
        {
            if (item.Prefix.Length == 0)
            {
                settings._unlabelled[item.Key] = item;
            }

            if (item.IsJson)
            {
                settings._documents.Add(item.Prefix + item.Key);
            }
        }

        foreach (var item in items)
        {
            if (settings.TryAdd(item) is { } record)
            {
                yield return record;
            }
        }

        foreach (var (key, members) in settings._wrapped)
        {
            yield return Wrap(key, members);
        }
    }

    /// <summary>Null if the item is wrapped.</summary>
    private ReadRecord? TryAdd(KvSetItem item)
    {
        var name = item.Prefix + item.Key;
        if (item.IsReference)
        {
            return new(item.Line, null,
                $"'{name}' is a reference to Key Vault or to a snapshot, not a value; give it to the application in another way")
            {
                IsByDesign = true, Key = System.Text.Encoding.UTF8.GetBytes(name),
            };
        }

        try
        {
            return Add(item, name);
        }
        catch (InvalidOperationException)
        {
            return new(item.Line, null, RecordReader.HalfCharacter);
        }
    }

    private ReadRecord? Add(KvSetItem item, string name)
    {
        var warnings = new List<string>();
        if (!_lines.TryAdd(name, item.Line))
        {
            warnings.Add($"'{name}' is also set in line {_lines[name]}, and names of settings ignore case. Keep one");
        }

        var json = JsonOf(item);
        if (item.Prefix.Length > 0 && _unlabelled.TryGetValue(item.Key, out var below) && Leaves(JsonOf(below), "")
            .Except(Leaves(json, ""), StringComparer.OrdinalIgnoreCase).Any(path => path.Length > 0))
        {
            warnings.Add($"'{name}' lacks members that line {below.Line} has without a label. App Configuration replaced the whole value, "
                + "but prefixes are merged. Set those members to null");
        }

        var isSection = json?.ValueKind is JsonValueKind.Object or JsonValueKind.Array;
        var hasEmpty = false;
        var value = isSection ? AppSettingsFile.Write(writer => hasEmpty = Write(writer, json!.Value)) : json?.ToString() ?? item.Value;
        if (hasEmpty)
        {
            warnings.Add($"'{name}' has an empty array or object. App Configuration's provider ignored it; now it can be bound as empty");
        }

        var own = isSection ? name + AppSettingsFile.JsonSuffix : name;
        if (AppSettingsFile.FitsKey(item.Key) && AppSettingsFile.FitsValue(value))
        {
            return RecordReader.Of(item.Line, own, value, warnings);
        }

        var section = SectionOf(item);
        var key = item.Prefix + section + AppSettingsFile.JsonSuffix;
        if (context.Loses(own, key))
        {
            // Text under such a key would make the provider reject all settings.
            var outside = $"its section '{key}' is outside of --prefix";
            return !isSection && own.EndsWith(AppSettingsFile.JsonSuffix, StringComparison.OrdinalIgnoreCase)
                ? new(item.Line, null, $"'{name}' would be read as JSON, and {outside}; use a shorter prefix")
                : RecordReader.Of(
                    item.Line, own, value, [.. warnings, $"a setting keeps its key, as {outside}. .NET gets ':' for '/' and '__'"]);
        }

        var member = section.Length == 0 ? item.Key : item.Key[(section.Length + 1)..];
        _wrapped.TryAdd(key, []);
        _wrapped[key].Add(
            new(item.Line, member, isSection ? value : AppSettingsFile.Write(writer => writer.WriteStringValue(value)), warnings));
        return null;
    }

    /// <summary>The longest section above an item that a key can express, and that no other item has as its key.</summary>
    private string SectionOf(KvSetItem item)
    {
        var section = item.Key;
        do
        {
            section = section[..Math.Max(section.LastIndexOf(':'), 0)];
        }
        while (section.Length > 0 && (!AppSettingsFile.FitsKey(section) || _documents.Contains(item.Prefix + section)));
        return section;
    }

    private static ReadRecord Wrap(string key, List<Member> members)
    {
        var value = AppSettingsFile.Write(json =>
        {
            json.WriteStartObject();
            foreach (var member in members)
            {
                json.WritePropertyName(member.Name);
                json.WriteRawValue(member.Json);
            }

            json.WriteEndObject();
        });
        var moved = $"a setting is kept as a member of the key '{key}', because '/', '__' and '.json' have a meaning in keys. "
            + "An import replaces all members of that key, so give each file its own prefix with --into";
        return RecordReader.Of(members[0].Line, key, value, []) with
        {
            Warnings = [.. members.SelectMany(
                member => member.Warnings.Prepend(moved).Select(text => new ImportWarning(member.Line, text)))],
        };
    }

    /// <summary>JSON by its content type, and text if it is not valid.</summary>
    private static JsonElement? JsonOf(KvSetItem item) => item.IsJson ? item.TryParse(Options) : null;

    /// <summary>An array counts as one: a later prefix replaces it whole.</summary>
    private static IEnumerable<string> Leaves(JsonElement? value, string path) => value?.ValueKind switch
    {
        JsonValueKind.Object => value.Value.EnumerateObject().SelectMany(member => Leaves(member.Value, $"{path}:{member.Name}")),
        JsonValueKind.Array => [path + "[]"],
        _ => [path],
    };

    /// <summary>Writes null as empty text, which that provider makes of it. Returns whether there is an empty array or object.</summary>
    private static bool Write(Utf8JsonWriter json, JsonElement value)
    {
        var hasEmpty = false;
        switch (value.ValueKind)
        {
            case JsonValueKind.Object:
                json.WriteStartObject();
                foreach (var member in value.EnumerateObject())
                {
                    json.WritePropertyName(member.Name);
                    hasEmpty |= Write(json, member.Value);
                }

                json.WriteEndObject();
                return hasEmpty || value.GetPropertyCount() == 0;
            case JsonValueKind.Array:
                json.WriteStartArray();
                foreach (var item in value.EnumerateArray())
                {
                    hasEmpty |= Write(json, item);
                }

                json.WriteEndArray();
                return hasEmpty || value.GetArrayLength() == 0;
            case JsonValueKind.Null:
                json.WriteStringValue("");
                return false;
            default:
                value.WriteTo(json);
                return false;
        }
    }
}
