using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Quicksilver.Core;

/// <summary>The JSON of one type, which System.Text.Json and Newtonsoft.Json share.</summary>
internal interface IJsonForm
{
    Type Type { get; }

    JsonNode? ToJson(object value);

    /// <summary>Throws <see cref="JsonException"/>, without quoting the JSON, if it is not of this form.</summary>
    object FromJson(JsonNode json);
}

/// <summary>Converts a type by way of a tree, without reflection. Names follow the caller's naming policy, and are read in any case.</summary>
internal sealed class JsonForm<T>(Func<T, JsonNode?> write, Func<JsonNode, T> read) : JsonConverter<T>, IJsonForm
    where T : notnull
{
    public JsonNode? ToJson(object value) => write((T)value);

    public object FromJson(JsonNode json)
    {
        try
        {
            return read(json);
        }
        catch (Exception e) when (e is FormatException or ArgumentException or InvalidOperationException or InvalidCastException or OverflowException)
        {
            throw new JsonException($"The JSON is not a valid {typeof(T).Name}.");
        }
    }

    public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        JsonNode.Parse(ref reader) is { } json ? (T)FromJson(json) : default;

    public override T ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        (T)FromJson(reader.GetString()!);

    public override void WriteAsPropertyName(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
        writer.WritePropertyName(JsonParts.AsName(write(value), typeof(T)));

    public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
        WriteNode(writer, write(value), options.PropertyNamingPolicy);

    private static void WriteNode(Utf8JsonWriter writer, JsonNode? json, JsonNamingPolicy? naming)
    {
        switch (json)
        {
            case null:
                writer.WriteNullValue();
                break;
            case JsonObject fields:
                writer.WriteStartObject();
                foreach (var (name, value) in fields.Where(field => field.Value is not null))
                {
                    writer.WritePropertyName(naming?.ConvertName(name) ?? name);
                    WriteNode(writer, value, naming);
                }

                writer.WriteEndObject();
                break;
            case JsonArray items:
                writer.WriteStartArray();
                foreach (var item in items)
                {
                    WriteNode(writer, item, naming);
                }

                writer.WriteEndArray();
                break;
            default:
                json.WriteTo(writer);
                break;
        }
    }
}
