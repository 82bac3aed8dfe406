using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Parses and checks the values of a table. No reason quotes a value, so the message of an exception is never used.
/// Invariant: the functions of the table's options get one call at a time, so they need not be thread-safe.
/// </summary>
internal sealed class TableParser<T>(TableOptions<T> options)
{
    private const string Guarded = "Runs only if the application permits reflection for JSON.";

    private readonly Func<string, Entry, T?>? _parse = options.ParseWithKey ?? (options.Parse is { } parse ? (_, entry) => parse(entry) : null);
    private readonly TypedJson<T>? _json = IsJson(options) ? TypedJson<T>.For(options.JsonType ?? Reflected()) : null;
    private readonly bool _hasChecks = options is not { Validate: null, ValidateWithKey: null, Indexes.Count: 0 };

    public PropertyCensus Census { get; } = new();

    /// <summary>True if <see cref="TryParse"/> may run on several threads, each with a census of its own.</summary>
    public bool IsThreadSafe => _parse is null;

    public IList<TableIndex<T>> Indexes => options.Indexes;

    public static Entry EntryOf(in RowContent row, HistoryId history) =>
        new(row.Stored.ToArray(), row.Metadata.ToArray(), row.Revision) { ExpiresAt = KeyspaceClient.ToTime(row.ExpiresAt), History = history };

    /// <summary>Returns why the row does not fit the type, or null.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public string? TryParse(string key, in RowContent row, HistoryId history, PropertyCensus census, out T? value)
    {
        value = default;
        try
        {
            if (_json is null)
            {
                value = _parse is null ? Convert(row, history) : _parse(key, EntryOf(row, history));
            }
            else
            {
                census.BeginRow(key);
                if (_json.TryRead(row.Stored, out value, census) is { } error)
                {
                    return $"The value {error.Message}";
                }
            }

            return value is null ? $"The value is not a valid {JsonShape.NameOf(typeof(T))}." : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return ReasonOf(e);
        }
    }

    /// <summary>Returns why the application rejects a parsed value, or null.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public string? Check(string key, T value)
    {
        if (!_hasChecks)
        {
            return null;
        }

        var isValid = false;
        try
        {
            isValid = options.Validate?.Invoke(value) != false && options.ValidateWithKey?.Invoke(key, value) != false;
            for (var i = 0; isValid && i < options.Indexes.Count; i++)
            {
                options.Indexes[i].Check(value);
            }

            return isValid ? null : "The value fails the table's validation.";
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return isValid ? $"An index of the table threw {e.GetType().Name} for the value." : ReasonOf(e);
        }
    }

    private static string ReasonOf(Exception e) => e is JsonException json
        ? $"The value is not JSON of type {typeof(T).Name}: {JsonMismatch.PositionOf(json)}."
        : $"Reading the value as {typeof(T).Name} threw {e.GetType().Name}.";

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static T? Convert(in RowContent row, HistoryId history) =>
        typeof(T) == typeof(string) ? (Utf8.IsValid(row.Stored) ? (T)(object)Encoding.UTF8.GetString(row.Stored) : default)
        : typeof(T) == typeof(byte[]) ? (T)(object)row.Stored.ToArray()
        : typeof(T) == typeof(ReadOnlyMemory<byte>) ? (T)(object)new ReadOnlyMemory<byte>(row.Stored.ToArray())
        : (T)(object)EntryOf(row, history);

    private static bool IsJson(TableOptions<T> options) => options is { Parse: null, ParseWithKey: null } && (options.JsonType is not null
        || !(typeof(T) == typeof(string) || typeof(T) == typeof(byte[]) || typeof(T) == typeof(ReadOnlyMemory<byte>) || typeof(T) == typeof(Entry)));

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = Guarded)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = Guarded)]
    private static JsonTypeInfo<T> Reflected() => JsonSerializer.IsReflectionEnabledByDefault
        ? KeyspaceJsonExtensions.Web<T>()
        : throw new NotSupportedException($"This application cannot read JSON by reflection. Set JsonType for the table of {typeof(T).Name}.");
}
