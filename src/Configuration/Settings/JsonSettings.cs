using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Configuration.Json;
using Quicksilver.Core;

namespace Quicksilver.Configuration;

/// <summary>A JSON document as settings. Microsoft's provider makes them, so they are those that appsettings.json would give.</summary>
internal sealed class JsonSettings
{
    /// <summary>Of equal paths the last counts.</summary>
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
            var path = section.Length == 0 ? null : section;
            settings.AddValues(path, json.RootElement);
            settings.AddArrays(path, json.RootElement);
            return settings;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new FormatException($"is not valid JSON{(e is JsonException { LineNumber: { } line } ? $" in line {line + 1}" : "")}");
        }
    }

    private void AddValues(string? path, JsonElement element)
    {
        // The provider takes only an object, and a section can be any value.
        var document = path is null ? element.GetRawText() : $"{{\"{JsonEncodedText.Encode(path)}\":{element.GetRawText()}}}";
        try
        {
            var values = Reader.Read(document);
            CorrectEmptyValues(values, path, element);
            Values.AddRange(values);
        }
        catch (Exception e) when (e is FormatException or JsonException && element.ValueKind is JsonValueKind.Object or JsonValueKind.Array)
        {
            // The provider rejects a name that occurs twice. Stored values have such names, and must not block a whole state.
            foreach (var (below, child) in Children(path, element))
            {
                AddValues(below, child);
            }
        }
    }

    /// <summary>Before version 10 the provider swaps these two. A stored value must be the same setting in every application.</summary>
    private static void CorrectEmptyValues(IDictionary<string, string?> values, string? path, JsonElement element)
    {
        var isNull = element.ValueKind == JsonValueKind.Null;
        if (path is not null && (isNull || (element.ValueKind == JsonValueKind.Array && element.GetArrayLength() == 0)))
        {
            values[path] = isNull ? null : "";
        }

        foreach (var (below, child) in Children(path, element))
        {
            CorrectEmptyValues(values, below, child);
        }
    }

    /// <summary>The provider does not tell an array from an object with numbers as names.</summary>
    private void AddArrays(string? path, JsonElement element)
    {
        if (element.ValueKind == JsonValueKind.Array && path is not null)
        {
            Arrays.Add(path);
        }

        foreach (var (below, child) in Children(path, element))
        {
            AddArrays(below, child);
        }
    }

    private static IEnumerable<(string Path, JsonElement Value)> Children(string? path, JsonElement element)
    {
        var prefix = path is null ? "" : path + ":";
        return element.ValueKind switch
        {
            JsonValueKind.Object => element.EnumerateObject().Select(member => (prefix + member.Name, member.Value)),
            JsonValueKind.Array => element.EnumerateArray().Select((item, offset) => ($"{prefix}{offset}", item)),
            _ => [],
        };
    }

    /// <summary>
    /// The provider of <c>AddJsonStream</c>. Through <c>IConfiguration</c>, listing all settings would take quadratic time.
    /// </summary>
    private sealed class Reader() : JsonStreamConfigurationProvider(new JsonStreamConfigurationSource())
    {
        public static IDictionary<string, string?> Read(string document)
        {
            using var stream = new MemoryStream(Encoding.UTF8.GetBytes(document));
            var reader = new Reader();
            reader.Load(stream);
            return reader.Data;
        }
    }
}
