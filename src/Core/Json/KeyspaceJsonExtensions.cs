using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>A value that was stored as JSON.</summary>
/// <param name="Value">The default of <typeparamref name="T"/> if the JSON is <c>null</c>.</param>
/// <param name="Revision">The revision that last changed the key: what <see cref="WriteOptions.IfRevision"/> compares with.</param>
[GenerateSerializer, Alias("qs.JsonEntry`1")]
public sealed record JsonEntry<T>([property: Id(0)] T? Value, [property: Id(1)] Revision Revision);

/// <summary>
/// Reads and writes values as JSON. The overloads without a <see cref="JsonTypeInfo{T}"/> use <see cref="JsonSerializerOptions.Web"/>: names in camel case.
/// All overloads read names whatever their case, underscores, hyphens and spaces, and cells as databases export them. A stored value
/// that is not JSON of the type is a <see cref="JsonException"/> that names the key and the property, but not the value.
/// </summary>
public static class KeyspaceJsonExtensions
{
    /// <summary>How often an update reads and writes before it reports the conflict.</summary>
    internal const int MaxAttempts = 32;

    internal const string Reflection = "Serializes by reflection. Use the overload with a JsonTypeInfo.";

    /// <summary>Reads a key. Returns null if it does not exist.</summary>
    [RequiresUnreferencedCode(Reflection), RequiresDynamicCode(Reflection), OverloadResolutionPriority(1)]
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
    [RequiresUnreferencedCode(Reflection), RequiresDynamicCode(Reflection), OverloadResolutionPriority(1)]
    public static ValueTask<CommitResult> PutJsonAsync<T>(this IKeyspace keyspace, Key key, T value, WriteOptions? options = null, CancellationToken cancellation = default) =>
        keyspace.PutJsonAsync(key, value, Web<T>(), options, cancellation);

    /// <summary>Sets a key to the JSON of a value.</summary>
    public static ValueTask<CommitResult> PutJsonAsync<T>(
        this IKeyspace keyspace, Key key, T value, JsonTypeInfo<T> type, WriteOptions? options = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        ArgumentNullException.ThrowIfNull(type);
        return keyspace.PutAsync(key, TypedJson<T>.For(type).Write(value), options, cancellation);
    }

    /// <inheritdoc cref="UpdateJsonAsync{T}(IKeyspace, Key, Func{T, T}, JsonTypeInfo{T}, WriteOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflection), RequiresDynamicCode(Reflection), OverloadResolutionPriority(1)]
    public static ValueTask<JsonEntry<T>> UpdateJsonAsync<T>(
        this IKeyspace keyspace, Key key, Func<T?, T> update, WriteOptions? options = null, CancellationToken cancellation = default) =>
        keyspace.UpdateJsonAsync(key, update, Web<T>(), options, cancellation);

    /// <summary>
    /// Reads a key, computes its new value, and writes that if the key has not changed since; else it starts again. Returns what it wrote. After 32 conflicts it fails
    /// with Overloaded, and nothing was changed. A write of unknown outcome is thrown and never repeated, because the update could take effect twice. The key keeps
    /// what it keeps with <c>EditJsonAsync</c>, which refuses the same changes. Unlike an edit, an update also writes null or an equal value.
    /// The options cannot have a condition or an operation ID. <paramref name="update"/> gets the default of
    /// <typeparamref name="T"/> if the key does not exist, and may be called several times.
    /// </summary>
    public static async ValueTask<JsonEntry<T>> UpdateJsonAsync<T>(
        this IKeyspace keyspace, Key key, Func<T?, T> update, JsonTypeInfo<T> type, WriteOptions? options = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        ArgumentNullException.ThrowIfNull(update);
        ArgumentNullException.ThrowIfNull(type);
        var edit = await ChangeAsync(keyspace, key, update, type, mayDecline: false, options, cancellation).ConfigureAwait(false);
        return new(edit.Value, edit.Revision);
    }

    /// <inheritdoc cref="EditJsonAsync{T}(IKeyspace, Key, Func{T, T}, JsonTypeInfo{T}, WriteOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflection), RequiresDynamicCode(Reflection), OverloadResolutionPriority(1)]
    public static ValueTask<JsonEdit<T>> EditJsonAsync<T>(
        this IKeyspace keyspace, Key key, Func<T?, T?> edit, WriteOptions? options = null, CancellationToken cancellation = default) =>
        keyspace.EditJsonAsync(key, edit, Web<T>(), options, cancellation);

    /// <summary>
    /// Changes only what a function changes. The key keeps its expiry and its metadata, unless the options set them, and the JSON
    /// properties that <typeparamref name="T"/> does not have. If it is not clear to which item of a list those belong, or if the
    /// result would not read back as the edited value, it throws <see cref="InvalidOperationException"/> and writes nothing.
    /// Conflicts and unknown outcomes are handled as by <c>UpdateJsonAsync</c>.
    /// </summary>
    /// <param name="edit">
    /// Gets the value, or the default of <typeparamref name="T"/> if the key does not exist. It declines by returning null, or a value
    /// that equals the stored one. It is called again after each conflict with another writer.
    /// </param>
    public static async ValueTask<JsonEdit<T>> EditJsonAsync<T>(
        this IKeyspace keyspace, Key key, Func<T?, T?> edit, JsonTypeInfo<T> type, WriteOptions? options = null,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        ArgumentNullException.ThrowIfNull(edit);
        ArgumentNullException.ThrowIfNull(type);
        return await ChangeAsync(keyspace, key, edit, type, mayDecline: true, options, cancellation).ConfigureAwait(false);
    }

    /// <param name="mayDecline">True if nothing is written for null, or for a value that equals the stored one.</param>
    private static async ValueTask<JsonEdit<T>> ChangeAsync<T>(
        IKeyspace keyspace, Key key, Func<T?, T?> change, JsonTypeInfo<T> type, bool mayDecline, WriteOptions? options,
        CancellationToken cancellation)
    {
        T? value = default;
        var (revision, isChanged) = await KeyUpdate.RunAsync(keyspace, key, Compute, options, cancellation).ConfigureAwait(false);
        return new(isChanged, value, revision);

        byte[]? Compute(Entry? entry)
        {
            value = entry is null ? default : Parse(key, entry, type);

            // Before the call, because the function may change its argument.
            var before = entry is null ? null : TypedJson<T>.For(type).Write(value!);
            var edited = change(value);
            if (edited is null && mayDecline)
            {
                value = entry is null ? default : Parse(key, entry, type);
                return null;
            }

            value = edited;
            if (entry is null)
            {
                return new CheckedEdit<T>(type).Create(edited!);
            }

            var merged = new CheckedEdit<T>(type).Change(entry.Value.Span, before, edited!);
            var setsMore = options is { TimeToLive: not null } or { Metadata.IsEmpty: false };
            return merged is null && (setsMore || !mayDecline) ? entry.Value.ToArray() : merged;
        }
    }

    [RequiresUnreferencedCode(Reflection), RequiresDynamicCode(Reflection)]
    internal static JsonTypeInfo<T> Web<T>() => DefaultJson.Options.GetTypeInfo<T>();

    internal static T? Parse<T>(Key key, Entry entry, JsonTypeInfo<T> type) =>
        TypedJson<T>.For(type).TryRead(entry.Value.Span, out var value) is not { } error
            ? value
            : throw new JsonException(
                $"The value of key '{key}' at revision {entry.Revision} {error.Message}",
                error.Path, error.LineNumber, error.BytePositionInLine);
}
