using System.Text.Json;
using Quicksilver.Model;

namespace Quicksilver.Configuration;

/// <summary>A JSON document as settings, as .NET reads appsettings.json.</summary>
internal sealed class JsonSettings
{
    public List<KeyValuePair<string, string?>> Values { get; } = [];

    /// <summary>The paths of its arrays.</summary>
    public List<string> Arrays { get; } = [];

    /// <summary>Throws <see cref="FormatException"/> with the end of a sentence that quotes nothing of the text.</summary>
    /// <param name="section">Empty for the root.</param>
    public static JsonSettings Parse(string? text, string section, bool mustBeObject)
    {
        try
        {
            using var json = JsonDocument.Parse(text ?? throw new FormatException("is not text. Save it as UTF-8"), TextFile.JsonOptions);
            if (mustBeObject && json.RootElement.ValueKind != JsonValueKind.Object)
            {
                throw new FormatException("is not a JSON object");
            }

            var settings = new JsonSettings();
            settings.Add(section, json.RootElement);
            return settings;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new FormatException($"is not valid JSON{(e is JsonException { LineNumber: { } line } ? $" in line {line + 1}" : "")}");
        }
    }

    private void Add(string path, JsonElement element)
    {
        var count = 0;
        string Below(string name) => path.Length == 0 ? name : $"{path}:{name}";
        switch (element.ValueKind)
        {
            case JsonValueKind.Object:
                foreach (var property in element.EnumerateObject())
                {
                    count++;
                    Add(Below(property.Name), property.Value);
                }

                break;
            case JsonValueKind.Array:
                Arrays.Add(path);
                foreach (var item in element.EnumerateArray())
                {
                    Add(Below($"{count++}"), item);
                }

                break;
        }

        if (count == 0 && path.Length > 0)
        {
            Values.Add(new(path, element.ValueKind is JsonValueKind.Object or JsonValueKind.Array or JsonValueKind.Null ? null : element.ToString()));
        }
    }
}
