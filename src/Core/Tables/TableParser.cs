using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;
using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>Parses and checks the values of a table. No reason quotes a value, so the message of an exception is never used.</summary>
internal sealed class TableParser<T>(TableOptions<T> options)
{
    private const string Guarded = "Runs only if the application permits reflection for JSON.";

    private readonly Func<Entry, T?>? _parse = ChooseFunction(options);
    private readonly TypedJson<T>? _json = ChooseFunction(options) is null ? TypedJson<T>.For(options.JsonType ?? Reflected()) : null;
    private readonly Func<T, bool>? _validate = options.Validate;

    public PropertyCensus Census { get; } = new();

    /// <summary>Returns why the entry is invalid, or null.</summary>
    /// <param name="key">Null if the key is not UTF-8.</param>
    public RowProblem? TryParse(string? key, Entry entry, out T? value)
    {
        value = default;
        if (key is null)
        {
            return new("The key is not UTF-8.", IsParsed: false);
        }

        var isParsed = false;
        try
        {
            if (Read(key, entry, out value) is { } reason)
            {
                return new(reason, isParsed);
            }

            isParsed = true;
            return _validate?.Invoke(value!) == false ? new("The value fails the table's validation.", isParsed) : null;
        }
        catch (JsonException e)
        {
            return new($"The value is not JSON of type {typeof(T).Name}: {JsonMismatch.PositionOf(e)}.", isParsed);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return new($"Reading the value as {typeof(T).Name} threw {e.GetType().Name}.", isParsed);
        }
    }

    private string? Read(string key, Entry entry, out T? value)
    {
        if (_json is null)
        {
            value = _parse!(entry);
        }
        else
        {
            Census.BeginRow(key);
            if (_json.TryRead(entry.Value.Span, out value, Census) is { } error)
            {
                return $"The value {error.Message}";
            }
        }

        return value is null ? $"The value is not a valid {JsonShape.NameOf(typeof(T))}." : null;
    }

    /// <summary>Returns null if the values are JSON.</summary>
    private static Func<Entry, T?>? ChooseFunction(TableOptions<T> options) => options switch
    {
        { Parse: { } parse } => parse,
        { JsonType: not null } => null,
        _ when typeof(T) == typeof(string) => entry => Utf8.IsValid(entry.Value.Span) ? (T)(object)entry.Text : default,
        _ when typeof(T) == typeof(byte[]) => entry => (T)(object)entry.Value.ToArray(),
        _ when typeof(T) == typeof(ReadOnlyMemory<byte>) => entry => (T)(object)entry.Value,
        _ when typeof(T) == typeof(Entry) => entry => (T)(object)entry,
        _ => null,
    };

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = Guarded)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = Guarded)]
    private static JsonTypeInfo<T> Reflected() => JsonSerializer.IsReflectionEnabledByDefault
        ? KeyspaceJsonExtensions.Web<T>()
        : throw new NotSupportedException($"This application cannot read JSON by reflection. Set JsonType for the table of {typeof(T).Name}.");
}

/// <summary>Why a table ignores a value.</summary>
/// <param name="IsParsed">True if the value fits the type, and only the application's validation rejects it.</param>
internal sealed record RowProblem(string Reason, bool IsParsed);
