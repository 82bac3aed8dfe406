using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Nodes;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;
using Newtonsoft.Json.Serialization;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Gives Newtonsoft.Json, and so the default storage of grains, the JSON that System.Text.Json has.</summary>
internal class NewtonsoftConverter : JsonConverter
{
    protected virtual IReadOnlyDictionary<Type, IJsonForm> Forms => ModelJsonConverter.Forms;

    public override bool CanConvert(Type objectType) => Forms.ContainsKey(Nullable.GetUnderlyingType(objectType) ?? objectType);

    public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer)
    {
        if (value is not null && OwnConverter(serializer, value.GetType()) is { CanWrite: true } own)
        {
            own.WriteJson(writer, value, serializer);
            return;
        }

        var naming = (serializer.ContractResolver as DefaultContractResolver)?.NamingStrategy;
        ToToken(value is null ? null : FormOf(value.GetType()).ToJson(value), naming).WriteTo(writer);
    }

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "Without converters, a token is written without reflection.")]
    public override object? ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer)
    {
        if (OwnConverter(serializer, objectType) is { CanRead: true } own)
        {
            return own.ReadJson(reader, objectType, existingValue, serializer);
        }

        var dates = reader.DateParseHandling;
        try
        {
            reader.DateParseHandling = DateParseHandling.None;
            return JsonNode.Parse(JToken.Load(reader).ToString(Formatting.None, [])) is { } json ? FormOf(objectType).FromJson(json) : null;
        }
        catch (System.Text.Json.JsonException e)
        {
            throw new JsonSerializationException($"{e.Message} Path '{reader.Path}'.", e);
        }
        finally
        {
            reader.DateParseHandling = dates;
        }
    }

    /// <summary>The library prefers the converter of a type to those of the application, whose stored data may depend on them.</summary>
    private static JsonConverter? OwnConverter(JsonSerializer serializer, Type type) =>
        serializer.Converters.FirstOrDefault(converter => converter.CanConvert(type));

    private IJsonForm FormOf(Type type) => Forms.GetValueOrDefault(Nullable.GetUnderlyingType(type) ?? type)
        ?? throw new NotSupportedException($"A {type.Name} cannot leave its process. Set it to null first.");

    private static JToken ToToken(JsonNode? json, NamingStrategy? naming) => json switch
    {
        null => JValue.CreateNull(),
        JsonArray items => new JArray(items.Select(item => ToToken(item, naming))),
        JsonObject fields => new JObject(
            from field in fields
            where field.Value is not null
            select new JProperty(naming?.GetPropertyName(field.Key, hasSpecifiedName: false) ?? field.Key, ToToken(field.Value, naming))),
        JsonValue value when value.TryGetValue(out long number) => number,
        _ => OfText(json),
    };

    /// <summary>The reader turns a string that looks like a time into a date before a converter sees it, unless it is inside an object.</summary>
    private static JToken OfText(JsonNode json)
    {
        var text = json.ReadText();
        var looksLikeTime = (text.Length > 10 && char.IsDigit(text[0]) && text[10] == 'T') || text.StartsWith("/Date(", StringComparison.Ordinal);
        return looksLikeTime && json.Parent is null ? new JObject { [JsonParts.TextField] = text } : new JValue(text);
    }
}
