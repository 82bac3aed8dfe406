using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Quicksilver.Model;

/// <summary>
/// Turns an appsettings.json into keys from which the configuration provider makes the same settings. Sections are joined with <c>/</c>. An array is one
/// key <c>NAME.json</c>, so that a shorter one leaves no elements behind. Members that a key cannot express are together in <c>SECTION.json</c>.
/// </summary>
internal static class AppSettingsFile
{
    private const string JsonSuffix = ".json";

    /// <summary>Throws <see cref="JsonException"/> or <see cref="FormatException"/>; no message has a value.</summary>
    public static List<KeyValuePair<string, string>> Parse(string text)
    {
        using var document = JsonDocument.Parse(text, TextFile.JsonOptions);
        if (document.RootElement.ValueKind != JsonValueKind.Object)
        {
            throw new FormatException("it is not a JSON object.");
        }

        try
        {
            var keys = new List<KeyValuePair<string, string>>();
            Add(keys, "", document.RootElement);
            var seen = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
            return keys.Find(pair => !seen.Add(pair.Key.Replace(':', '/'))).Key is { } twice
                ? throw new FormatException($"it has '{twice}' twice. Names of settings ignore case.")
                : keys;
        }
        catch (InvalidOperationException e)
        {
            throw new FormatException("it is not valid text (an escaped half of a character).", e);
        }
    }

    /// <summary>As strict JSON in one line.</summary>
    public static string Compact(JsonElement value) => Write(value.WriteTo);

    private static void Add(List<KeyValuePair<string, string>> keys, string section, JsonElement members)
    {
        var rest = new List<JsonProperty>();
        foreach (var member in members.EnumerateObject())
        {
            var (key, value) = (section.Length == 0 ? member.Name : $"{section}/{member.Name}", member.Value);
            if (!FitsKey(member.Name) || value.ValueKind == JsonValueKind.Null)
            {
                rest.Add(member);
            }
            else if (value.ValueKind == JsonValueKind.Object && value.EnumerateObject().Any())
            {
                Add(keys, key, value);
            }
            else
            {
                keys.Add(value.ValueKind switch
                {
                    JsonValueKind.Object or JsonValueKind.Array => new(key + JsonSuffix, Compact(value)),
                    JsonValueKind.String => new(key, value.GetString()!),
                    _ => new(key, value.GetRawText()),
                });
            }
        }

        if (rest.Count > 0)
        {
            keys.Add(new(section + JsonSuffix, Write(json =>
            {
                json.WriteStartObject();
                rest.ForEach(member => member.WriteTo(json));
                json.WriteEndObject();
            })));
        }
    }

    /// <summary>In a key, the provider takes <c>/</c> and <c>__</c> for separators and the suffix for a document.</summary>
    private static bool FitsKey(string name) => name.Length > 0 && !name.Contains('/') && !name.Contains("__", StringComparison.Ordinal)
        && !name.EndsWith(JsonSuffix, StringComparison.OrdinalIgnoreCase);

    private static string Write(Action<Utf8JsonWriter> write)
    {
        using var bytes = new MemoryStream();
        using (var json = new Utf8JsonWriter(bytes, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
        {
            write(json);
        }

        return Encoding.UTF8.GetString(bytes.ToArray());
    }
}
