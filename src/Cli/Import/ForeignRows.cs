using System.Text;
using System.Text.Json;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>Records from the rows of Azure App Configuration and of Workers KV. Each throws <see cref="FormatException"/> with the reason.</summary>
internal static class ForeignRows
{
    private const string FlagPrefix = ".appconfig.featureflag/";

    /// <summary>An item of a KVSet; null if it is of the other kind. Settings and flags are imported apart, because they belong in different keyspaces.</summary>
    public static ImportRecord? KvSet(JsonElement row, bool wantsFlags)
    {
        var key = Text(row, "key") ?? throw new FormatException("it has no key");
        if (key.StartsWith(FlagPrefix, StringComparison.Ordinal) != wantsFlags)
        {
            return null;
        }

        // The service writes a missing label as a zero byte in some places.
        var prefix = Text(row, "label") is { } label and not ("" or "\0") ? label + "/" : "";
        var value = Text(row, "value") ?? "";
        var type = (Text(row, "content_type") ?? Text(row, "contentType") ?? "").Split(';')[0].Trim().ToLowerInvariant();
        if (wantsFlags)
        {
            using var flag = TryParse(value);
            return flag?.RootElement.ValueKind == JsonValueKind.Object
                ? Of(prefix + key[FlagPrefix.Length..], AppSettingsFile.Compact(flag.RootElement))
                : throw new FormatException($"the flag '{key}' is not a JSON object");
        }

        if (type == "application/vnd.microsoft.appconfig.keyvaultref+json"
            || Text(row, "content_type")?.Contains("/snapshot-ref", StringComparison.OrdinalIgnoreCase) == true)
        {
            throw new FormatException($"'{prefix}{key}' is a reference to Key Vault or to a snapshot, not a value; give it to the application in another way");
        }

        // As the service's own provider: JSON by its content type is a section, and text if it is not valid.
        using var json = type == "application/json" || (type.StartsWith("application/", StringComparison.Ordinal) && type.EndsWith("+json", StringComparison.Ordinal))
            ? TryParse(value)
            : null;
        return json?.RootElement.ValueKind switch
        {
            JsonValueKind.Object or JsonValueKind.Array => Of($"{prefix}{key}.json", AppSettingsFile.Compact(json.RootElement)),
            JsonValueKind.String => Of(prefix + key, json.RootElement.GetString()!),
            JsonValueKind.Null => Of(prefix + key, ""),
            _ => Of(prefix + key, value),
        };
    }

    /// <summary>As <c>wrangler kv bulk put</c> takes it.</summary>
    public static ImportRecord Workers(JsonElement row, DateTimeOffset now)
    {
        var key = Text(row, "key") ?? throw new FormatException("it has no key");
        foreach (var field in row.EnumerateObject())
        {
            // A misspelt time to live would keep the key for ever.
            if (field.Name is not ("key" or "value" or "base64" or "expiration" or "expiration_ttl" or "metadata"))
            {
                throw new FormatException($"it has the unknown field '{field.Name}'");
            }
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

    private static DateTimeOffset? After(DateTimeOffset start, JsonElement row, string name) => Field(row, name) switch
    {
        null => null,
        { ValueKind: JsonValueKind.Number } number when number.TryGetDouble(out var seconds) && seconds is > 0 and < 1e11 => start.AddSeconds(seconds),
        _ => throw new FormatException($"'{name}' is not a positive number of seconds"),
    };

    private static ImportRecord Of(string key, string value) => ImportRecord.Of(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value));

    private static JsonElement? Field(JsonElement row, string name) =>
        row.ValueKind != JsonValueKind.Object ? throw new FormatException("it is not a JSON object")
        : row.TryGetProperty(name, out var field) && field.ValueKind != JsonValueKind.Null ? field
        : null;

    private static string? Text(JsonElement row, string name) => Field(row, name) switch
    {
        null => null,
        { ValueKind: JsonValueKind.String } text => text.GetString(),
        _ => throw new FormatException($"'{name}' is not a string"),
    };

    private static JsonDocument? TryParse(string text)
    {
        try
        {
            return JsonDocument.Parse(text, TextFile.JsonOptions);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
