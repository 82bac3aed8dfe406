using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The parts of which the JSON of public types is made. A reader throws <see cref="FormatException"/> for other JSON.</summary>
internal static class JsonParts
{
    /// <summary>The field of the object that stands for a string which Newtonsoft.Json would turn into a date.</summary>
    public const string TextField = "Text";

    private const string Base64Field = "Base64";

    /// <summary>Text stays text, and other bytes become an object with their Base64.</summary>
    public static JsonNode OfBytes(ReadOnlySpan<byte> bytes) => Utf8.IsValid(bytes)
        ? JsonValue.Create(Encoding.UTF8.GetString(bytes))
        : new JsonObject { [Base64Field] = Convert.ToBase64String(bytes) };

    /// <summary>Null for no bytes, so that the field is left out.</summary>
    public static JsonNode? OfOptionalBytes(ReadOnlySpan<byte> bytes) => bytes.IsEmpty ? null : OfBytes(bytes);

    public static string AsName(JsonNode? json, Type type) => ((json as JsonObject)?["Value"] ?? json) is JsonValue text
        ? text.ToString()
        : throw new NotSupportedException($"This {type.Name} is not text, so it cannot be the name of a JSON property. Use a list of pairs.");

    /// <summary>Finds a field whatever naming policy has written it. Null if it is missing.</summary>
    public static JsonNode? Optional(this JsonNode json, string name) => json.AsObject()
        .FirstOrDefault(field => field.Key.Replace("_", "").Replace("-", "").Equals(name, StringComparison.OrdinalIgnoreCase)).Value;

    public static JsonNode Required(this JsonNode json, string name) => json.Optional(name) ?? throw new FormatException();

    public static string ReadText(this JsonNode json) => (json is JsonObject ? json.Required(TextField) : json).GetValue<string>();

    public static byte[] ReadBytes(this JsonNode? json) => json switch
    {
        null => [],
        JsonObject when json.Optional(Base64Field) is { } encoded => Convert.FromBase64String(encoded.ReadText()),
        _ => Encoding.UTF8.GetBytes(json.ReadText()),
    };

    public static Key ReadKey(this JsonNode json) => json.ReadBytes() is { Length: > 0 } bytes ? Key.From(bytes) : default;

    public static long ReadNumber(this JsonNode json) => long.Parse(json.Unwrapped().ToString(), CultureInfo.InvariantCulture);

    public static Revision ReadRevision(this JsonNode json) => new(json.ReadNumber());

    public static DateTimeOffset ReadTime(this JsonNode json) => DateTimeOffset.Parse(json.ReadText(), CultureInfo.InvariantCulture);

    public static WatchCursor ReadCursor(this JsonNode json)
    {
        if (json is JsonObject && json.Optional("Keyspace") is { } keyspace)
        {
            var (cluster, position) = json.ReadToken();
            return new(cluster, new(checked((uint)keyspace.ReadNumber())), position);
        }

        return WatchCursor.TryParse(json.ReadText(), out var cursor) ? cursor : throw new FormatException();
    }

    /// <summary>Also reads the object that version 0.5 gave a serializer which ignores read-only properties.</summary>
    public static SessionToken ReadToken(this JsonNode json)
    {
        if (json is JsonObject && json.Optional("Position") is { } position)
        {
            var (cluster, history) = (json.Required("Cluster"), position.Required("History"));
            return new(
                new((ulong)cluster.Required("High"), (ulong)cluster.Required("Low")),
                new(LogId.Main, new((ulong)history.Required("High"), (ulong)history.Required("Low")), position.Required("Revision").ReadRevision()));
        }

        return SessionToken.TryParse(json.ReadText(), out var token) ? token : throw new FormatException();
    }

    /// <summary>Before version 0.6, serializers wrote a name or a position as an object with its property <c>Value</c>.</summary>
    public static JsonNode Unwrapped(this JsonNode json) => json is JsonObject ? json.Required("Value") : json;
}
