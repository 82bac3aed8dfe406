using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Quicksilver.Core;

/// <summary>
/// Turns an appsettings.json into keys from which the configuration provider makes the same settings. Sections are joined with <c>/</c>. An array is one
/// key <c>NAME.json</c>, so that a shorter one leaves no elements behind. Members that a key cannot express are together in <c>SECTION.json</c>.
/// </summary>
internal static class AppSettingsFile
{
    public const string JsonSuffix = ".json";

    /// <summary>Throws <see cref="JsonException"/> or <see cref="FormatException"/>; no message has a value.</summary>
    public static List<ParsedKey> Parse(string text) => JsonFile.Read(text, file =>
    {
        ThrowIfTwice(file, new(StringComparer.OrdinalIgnoreCase), null, file.Root);

        // .NET merges a section that occurs twice.
        var rests = new OrderedDictionary<string, Rest>(StringComparer.OrdinalIgnoreCase);
        var keys = new List<ParsedKey>();
        Add(file, keys, rests, "", file.Root);
        keys.AddRange(rests.Values.Select(rest => rest.ToKey()));
        var seen = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        return keys.Find(key => !seen.Add(key.Key.Replace(':', '/'))) is { } twice ? throw Twice(twice.Key, twice.Line) : keys;
    });

    /// <summary>As strict JSON in one line.</summary>
    public static string Compact(JsonElement value) => Write(value.WriteTo);

    /// <summary>
    /// In a key, the provider takes <c>/</c> and <c>__</c> for separators and the suffix for a document, and trims colons.
    /// </summary>
    public static bool FitsKey(string name) => name is not ([] or [':', ..] or [.., ':']) && !name.Contains('/')
        && !name.Contains("__", StringComparison.Ordinal) && !name.EndsWith(JsonSuffix, StringComparison.OrdinalIgnoreCase);

    /// <summary>The provider takes a zero and a byte-order mark in a value for signs of its encoding.</summary>
    public static bool FitsValue(string text) => !text.Contains('\0') && !text.StartsWith('\uFEFF');

    public static string Write(Action<Utf8JsonWriter> write)
    {
        using var bytes = new MemoryStream();
        using (var json = new Utf8JsonWriter(bytes, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
        {
            write(json);
        }

        return Encoding.UTF8.GetString(bytes.ToArray());
    }

    /// <summary>
    /// .NET rejects a setting that occurs twice, or lets an empty array or object erase it. Keys have no order that could
    /// express that.
    /// </summary>
    private static void ThrowIfTwice(JsonFile file, HashSet<string> seen, string? path, JsonElement value)
    {
        var isLeaf = true;
        foreach (var (name, child) in JsonFile.Children(value))
        {
            isLeaf = false;
            ThrowIfTwice(file, seen, path is null ? name : $"{path}:{name}", child);
        }

        if (isLeaf && path is not null && !seen.Add(path))
        {
            throw Twice(path, file.LineOf(value));
        }
    }

    private static FormatException Twice(string name, int line) =>
        new($"it has '{name}' twice, once in line {line}. Names of settings ignore case.");

    private static void Add(JsonFile file, List<ParsedKey> keys, OrderedDictionary<string, Rest> rests, string section, JsonElement members)
    {
        Rest RestOf(string key, int line)
        {
            var path = key.Replace(':', '/');
            return rests.TryGetValue(path, out var rest) ? rest : rests[path] = new(key, line, []);
        }

        foreach (var member in members.EnumerateObject())
        {
            var (key, value, line) =
                (section.Length == 0 ? member.Name : $"{section}/{member.Name}", member.Value, file.LineOf(member.Value));
            if (!FitsKey(member.Name) || value.ValueKind == JsonValueKind.Null
                || (value.ValueKind == JsonValueKind.String && !FitsValue(value.GetString()!)))
            {
                RestOf(section, line).Members.Add(member);
            }
            else if (value.ValueKind == JsonValueKind.Array)
            {
                keys.Add(new(key + JsonSuffix, Compact(value), line));
            }
            else if (value.ValueKind != JsonValueKind.Object)
            {
                // As .NET, which makes True of true: a program may compare the text.
                keys.Add(new(key, value.ToString(), line));
            }
            else if (value.EnumerateObject().Any())
            {
                Add(file, keys, rests, key, value);
            }
            else
            {
                RestOf(key, line);
            }
        }
    }

    /// <summary>The members of a section that have no key of their own.</summary>
    private sealed record Rest(string Section, int Line, List<JsonProperty> Members)
    {
        public ParsedKey ToKey() => new(Section + JsonSuffix, Write(WriteTo), Line);

        private void WriteTo(Utf8JsonWriter json)
        {
            json.WriteStartObject();
            Members.ForEach(member => member.WriteTo(json));
            json.WriteEndObject();
        }
    }
}
