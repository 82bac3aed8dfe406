using System.Text;
using System.Text.Json;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Core;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Records from the rows of Workers KV, and the fields of such rows. Each method throws <see cref="FormatException"/> with
/// the reason.
/// </summary>
internal static class ForeignRows
{
    /// <summary>As <c>wrangler kv bulk put</c> takes it.</summary>
    public static ImportRecord Workers(JsonElement row, DateTimeOffset now)
    {
        var key = Text(row, "key") ?? throw new FormatException("it has no key");

        // A misspelt time to live would keep the key for ever, and a misspelt 'base64' would store another value.
        string[] meant = ["exp", "ttl", "base", "meta"];
        if (UnknownFields(row).FirstOrDefault(name => meant.Any(part => name.Contains(part, StringComparison.OrdinalIgnoreCase))) is { } misspelt)
        {
            throw new FormatException($"it has the unknown field '{misspelt}'");
        }

        var text = Text(row, "value") ?? throw new FormatException("it has no value");
        var value = Field(row, "base64")?.ValueKind switch
        {
            null or JsonValueKind.False => Encoding.UTF8.GetBytes(text),
            JsonValueKind.True => row.GetProperty("value").TryGetBytesFromBase64(out var bytes) ? bytes : throw new FormatException("'value' is not base64"),
            _ => throw new FormatException("'base64' is neither true nor false"),
        };
        var metadata = Field(row, "metadata") is { } found ? Encoding.UTF8.GetBytes(AppSettingsFile.Compact(found)) : null;
        return ImportRecord.Of(Encoding.UTF8.GetBytes(key), value, metadata) with
        {
            Expires = After(now, row, "expiration_ttl") ?? After(DateTimeOffset.UnixEpoch, row, "expiration"),
        };
    }

    /// <summary>Wrangler only warns of other fields.</summary>
    public static string? WorkersWarning(JsonElement row) =>
        row.ValueKind == JsonValueKind.Object && UnknownFields(row).Any() ? "it has a field that Workers KV does not know, which is not stored" : null;

    private static IEnumerable<string> UnknownFields(JsonElement row) => row.EnumerateObject().Select(field => field.Name)
        .Where(name => name is not ("key" or "value" or "base64" or "expiration" or "expiration_ttl" or "metadata"));

    private static DateTimeOffset? After(DateTimeOffset start, JsonElement row, string name) => Field(row, name) switch
    {
        null => null,
        { ValueKind: JsonValueKind.Number } number when number.TryGetDouble(out var seconds) && seconds is > 0 and < 1e11 => start.AddSeconds(seconds),
        _ => throw new FormatException($"'{name}' is not a positive number of seconds"),
    };

    private static JsonElement? Field(JsonElement row, string name) =>
        row.ValueKind != JsonValueKind.Object ? throw new FormatException("it is not a JSON object")
        : row.TryGetProperty(name, out var field) && field.ValueKind != JsonValueKind.Null ? field
        : null;

    public static string? Text(JsonElement row, string name) => Field(row, name) switch
    {
        null => null,
        { ValueKind: JsonValueKind.String } text => text.GetString(),
        _ => throw new FormatException($"'{name}' is not a string"),
    };
}
