using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>A value that was stored as JSON.</summary>
/// <param name="Value">The default of <typeparamref name="T"/> if the JSON is <c>null</c>.</param>
/// <param name="Revision">The revision that last changed the key: what <see cref="WriteOptions.IfRevision"/> compares with.</param>
public sealed record JsonEntry<T>(T? Value, Revision Revision);

/// <summary>
/// Reads and writes values as JSON. The overloads without a <see cref="JsonTypeInfo{T}"/> use <see cref="JsonSerializerOptions.Web"/>: names in camel case, read
/// in any case. A stored value that is not JSON of the type is a <see cref="JsonException"/> that names the key and the revision, but not the value.
/// </summary>
public static class KeyspaceJsonExtensions
{
    /// <summary>How often an update reads and writes before it reports the conflict.</summary>
    internal const int MaxAttempts = 32;

    private const string Reflection = "Serializes by reflection. Use the overload with a JsonTypeInfo.";

    /// <summary>Reads a key. Returns null if it does not exist.</summary>
    [RequiresUnreferencedCode(Reflection), RequiresDynamicCode(Reflection)]
    public static ValueTask<JsonEntry<T>?> GetJsonAsync<T>(this IKeyspace keyspace, Key key, ReadOptions? options = null, CancellationToken cancellation = default) =>
        keyspace.GetJsonAsync(key, Web<T>(), options, cancellation);

    /// <summary>Reads a key. Returns null if it does not exist.</summary>
    public static async ValueTask<JsonEntry<T>?> GetJsonAsync<T>(
        this IKeyspace keyspace, Key key, JsonTypeInfo<T> type, ReadOptions? options = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        ArgumentNullException.ThrowIfNull(type);
        options = options is { WithLargeValues: false } ? options with { WithLargeValues = true } : options;
        return await keyspace.GetAsync(key, options, cancellation).ConfigureAwait(false) is { } entry ? new(Parse(key, entry, type), entry.Revision) : null;
    }

    /// <summary>Sets a key to the JSON of a value.</summary>
    [RequiresUnreferencedCode(Reflection), RequiresDynamicCode(Reflection)]
    public static ValueTask<CommitResult> PutJsonAsync<T>(this IKeyspace keyspace, Key key, T value, WriteOptions? options = null, CancellationToken cancellation = default) =>
        keyspace.PutJsonAsync(key, value, Web<T>(), options, cancellation);

    /// <summary>Sets a key to the JSON of a value.</summary>
    public static ValueTask<CommitResult> PutJsonAsync<T>(
        this IKeyspace keyspace, Key key, T value, JsonTypeInfo<T> type, WriteOptions? options = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        ArgumentNullException.ThrowIfNull(type);
        return keyspace.PutAsync(key, JsonSerializer.SerializeToUtf8Bytes(value, type), options, cancellation);
    }

    /// <inheritdoc cref="UpdateJsonAsync{T}(IKeyspace, Key, Func{T, T}, JsonTypeInfo{T}, WriteOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflection), RequiresDynamicCode(Reflection)]
    public static ValueTask<JsonEntry<T>> UpdateJsonAsync<T>(
        this IKeyspace keyspace, Key key, Func<T?, T> update, WriteOptions? options = null, CancellationToken cancellation = default) =>
        keyspace.UpdateJsonAsync(key, update, Web<T>(), options, cancellation);

    /// <summary>
    /// Reads a key, computes its new value, and writes that if the key has not changed since; else it starts again. Returns what it wrote. After 32 conflicts it fails
    /// with Overloaded, and nothing was changed. A write of unknown outcome is thrown and never repeated, because the update could take effect twice. The key keeps
    /// its metadata unless the options have some; like any put, the update ends an expiry unless the options have a time to live. JSON properties that
    /// <typeparamref name="T"/> does not have are lost. The options cannot have a condition or an operation ID. <paramref name="update"/> gets the default of
    /// <typeparamref name="T"/> if the key does not exist, and may be called several times.
    /// </summary>
    public static async ValueTask<JsonEntry<T>> UpdateJsonAsync<T>(
        this IKeyspace keyspace, Key key, Func<T?, T> update, JsonTypeInfo<T> type, WriteOptions? options = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        ArgumentNullException.ThrowIfNull(update);
        ArgumentNullException.ThrowIfNull(type);
        options ??= new();
        if (options is { IfAbsent: true } or { IfRevision: not null } or { OperationId: not null })
        {
            throw new ArgumentException("An update sets its own condition and operation ID. Leave out IfAbsent, IfRevision and OperationId, or use PutJsonAsync.", nameof(options));
        }

        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            // After a conflict the region may still have the old value, so the hub is asked.
            var read = (attempt == 0 ? ReadOptions.Session : ReadOptions.Linearizable) with { Deadline = options.Deadline };
            var entry = await keyspace.GetAsync(key, read, cancellation).ConfigureAwait(false);
            var value = update(entry is null ? default : Parse(key, entry, type));
            var write = options with
            {
                IfRevision = entry?.Revision ?? Revision.None, IfHistory = entry?.History ?? default,
                Metadata = options.Metadata.IsEmpty && entry is not null ? entry.Metadata : options.Metadata,
            };
            var result = await keyspace.PutJsonAsync(key, value, type, write, cancellation).ConfigureAwait(false);
            if (result.Status != CommitStatus.ConditionFailed)
            {
                // Unchanged has the revision that it was compared with, which need not be the key's.
                return new(value, result.Status == CommitStatus.Unchanged && entry is not null ? entry.Revision : result.Revision);
            }
        }

        throw new QuicksilverException(
            QuicksilverErrorCode.Overloaded, $"Other writers changed key '{key}' during each of {MaxAttempts} attempts to update it. Nothing was changed. Retry after a moment.",
            WriteOutcome.NotCommitted);
    }

    [RequiresUnreferencedCode(Reflection), RequiresDynamicCode(Reflection)]
    private static JsonTypeInfo<T> Web<T>() => (JsonTypeInfo<T>)JsonSerializerOptions.Web.GetTypeInfo(typeof(T));

    private static T? Parse<T>(Key key, Entry entry, JsonTypeInfo<T> type)
    {
        // Editors on Windows start a file with a byte order mark.
        var json = entry.Value.Span;
        try
        {
            return JsonSerializer.Deserialize(json.StartsWith("\uFEFF"u8) ? json[3..] : json, type);
        }
        catch (JsonException e)
        {
            // Without the cause: its message quotes from the value, which may be a secret.
            throw new JsonException(
                $"The value of key '{key}' at revision {entry.Revision} is not JSON of type {typeof(T).Name}: see line {e.LineNumber + 1}, byte {e.BytePositionInLine + 1}.",
                e.Path, e.LineNumber, e.BytePositionInLine);
        }
    }
}
