using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Sets or removes one value in the text of a settings file, and leaves all else as the operator wrote it.</summary>
internal static class SettingsText
{
    /// <summary>For an <c>EnvironmentFile</c> of systemd, in which the last line with a name counts.</summary>
    /// <param name="setting">Its key is below <c>Quicksilver</c>.</param>
    public static string SetVariable(string text, KeyValuePair<string, string?> setting)
    {
        var name = $"{Setting.Section}__{setting.Key.Replace(":", "__", StringComparison.Ordinal)}";
        var lines = text.TrimEnd('\n').Split('\n').ToList();
        var last = lines.FindLastIndex(HasName);
        if (setting.Value is null)
        {
            lines.RemoveAll(HasName);
        }
        else if (last < 0)
        {
            lines.Add($"{name}='{setting.Value}'");
        }
        else
        {
            lines[last] = $"{lines[last].Split('=')[0]}='{setting.Value}'";
        }

        return $"{string.Join('\n', lines)}\n";

        bool HasName(string line) => line.Split('=')[0].Trim().Equals(name, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>For a JSON file that has at least one setting. Its keys may be nested, or joined with colons.</summary>
    /// <param name="setting">Its key is below <c>Quicksilver</c>.</param>
    public static string SetProperty(string text, KeyValuePair<string, string?> setting)
    {
        var (json, key) = (Encoding.UTF8.GetBytes(text), $"{Setting.Section}:{setting.Key}");
        if (Find(json, key) is { } value)
        {
            return Splice(value.Start, value.End, Quote(setting.Value));
        }

        var section = Find(json, Setting.Section);
        var inside = (section ?? Find(json, ""))!.Value.Start + 1;
        return Splice(inside, inside, $"\n    {Quote(section is null ? key : setting.Key)}: {Quote(setting.Value)},");

        string Splice(int start, int end, string middle) =>
            Encoding.UTF8.GetString(json.AsSpan(0, start)) + middle + Encoding.UTF8.GetString(json.AsSpan(end));
    }

    /// <summary>A node takes null for no value. A deleted property would leave its comments and commas in the wrong places.</summary>
    private static string Quote(string? text) => JsonValue.Create(text)?.ToJsonString() ?? "null";

    /// <summary>The offsets of the value of a key. The empty key is the whole object.</summary>
    private static (int Start, int End)? Find(byte[] json, string key)
    {
        var reader = new Utf8JsonReader(json, new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
        reader.Read();
        return Find(ref reader, "", key);
    }

    private static (int Start, int End)? Find(ref Utf8JsonReader reader, string path, string key)
    {
        if (path.Equals(key, StringComparison.OrdinalIgnoreCase))
        {
            var start = (int)reader.TokenStartIndex;
            reader.Skip();
            return (start, (int)reader.BytesConsumed);
        }

        var hasChildren = reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray;
        for (var i = 0; hasChildren && reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray); i++)
        {
            var name = $"{i}";
            if (reader.TokenType == JsonTokenType.PropertyName)
            {
                name = reader.GetString()!;
                reader.Read();
            }

            if (Find(ref reader, path.Length == 0 ? name : $"{path}:{name}", key) is { } found)
            {
                return found;
            }
        }

        return null;
    }
}
