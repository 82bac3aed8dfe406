using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Parses and checks the values of a table. No reason quotes a value, so the message of an exception is never used.</summary>
internal sealed class TableParser<T>(TableOptions<T> options)
{
    private const string Guarded = "Runs only if the application permits reflection for JSON.";

    private readonly Func<Key, Entry, T?> _parse = Choose(options);
    private readonly Func<T, bool>? _validate = options.Validate;

    /// <summary>Returns why the entry is invalid, or null.</summary>
    public string? TryParse(Key key, Entry entry, out T? value)
    {
        value = default;
        if (!Utf8.IsValid(key.Span))
        {
            return "The key is not UTF-8.";
        }

        try
        {
            value = _parse(key, entry);
            if (value is null)
            {
                return $"The value is not a valid {typeof(T).Name}.";
            }

            return _validate?.Invoke(value) == false ? "The value fails the table's validation." : null;
        }
        catch (JsonException e)
        {
            return $"The value is not JSON of type {typeof(T).Name}: see line {e.LineNumber + 1}, byte {e.BytePositionInLine + 1}.";
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return $"Reading the value as {typeof(T).Name} threw {e.GetType().Name}.";
        }
    }

    private static Func<Key, Entry, T?> Choose(TableOptions<T> options) => options switch
    {
        { Parse: { } parse } => (_, entry) => parse(entry),
        { JsonType: { } type } => Json(IgnoringCase(type)),
        _ when typeof(T) == typeof(string) => (_, entry) => Utf8.IsValid(entry.Value.Span) ? (T)(object)entry.Text : default,
        _ when typeof(T) == typeof(byte[]) => (_, entry) => (T)(object)entry.Value.ToArray(),
        _ when typeof(T) == typeof(ReadOnlyMemory<byte>) => (_, entry) => (T)(object)entry.Value,
        _ when typeof(T) == typeof(Entry) => (_, entry) => (T)(object)entry,
        _ => Json(Reflected()),
    };

    private static Func<Key, Entry, T?> Json(JsonTypeInfo<T> type) => (key, entry) => KeyspaceJsonExtensions.Parse(key, entry, type);

    /// <summary>A generated context is case-sensitive by default, and would leave the properties of camel-case JSON empty without an error.</summary>
    private static JsonTypeInfo<T> IgnoringCase(JsonTypeInfo<T> type)
    {
        if (type.Options.PropertyNameCaseInsensitive || type.OriginatingResolver is not JsonSerializerContext)
        {
            return type;
        }

        return (JsonTypeInfo<T>)new JsonSerializerOptions(type.Options) { PropertyNameCaseInsensitive = true }.GetTypeInfo(typeof(T));
    }

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = Guarded)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = Guarded)]
    private static JsonTypeInfo<T> Reflected() => JsonSerializer.IsReflectionEnabledByDefault
        ? KeyspaceJsonExtensions.Web<T>()
        : throw new NotSupportedException($"This application cannot read JSON by reflection. Set JsonType for the table of {typeof(T).Name}.");
}
