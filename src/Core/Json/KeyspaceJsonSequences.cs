using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Quicksilver.Model;
using static Quicksilver.Client.KeyspaceJsonExtensions;

namespace Quicksilver.Client;

/// <summary>Reads, scans and watches many values as JSON, with the settings and errors of <see cref="KeyspaceJsonExtensions"/>.</summary>
public static class KeyspaceJsonSequences
{
    /// <summary>Reads keys from one revision. The result has their order, with null for each key that does not exist.</summary>
    [RequiresUnreferencedCode(Reflection), RequiresDynamicCode(Reflection), OverloadResolutionPriority(1)]
    public static ValueTask<IReadOnlyList<JsonEntry<T>?>> GetManyJsonAsync<T>(
        this IKeyspace keyspace, IReadOnlyList<Key> keys, ReadOptions? options = null, CancellationToken cancellation = default) =>
        keyspace.GetManyJsonAsync(keys, Web<T>(), options, cancellation);

    /// <summary>Reads keys from one revision. The result has their order, with null for each key that does not exist.</summary>
    public static async ValueTask<IReadOnlyList<JsonEntry<T>?>> GetManyJsonAsync<T>(
        this IKeyspace keyspace, IReadOnlyList<Key> keys, JsonTypeInfo<T> type, ReadOptions? options = null,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        ArgumentNullException.ThrowIfNull(type);
        options = (options ?? ReadOptions.Session) with { WithLargeValues = true };
        var entries = await keyspace.GetManyAsync(keys, options, cancellation).ConfigureAwait(false);
        return entries.Select((entry, i) => entry is null ? null : new JsonEntry<T>(Parse(keys[i], entry, type), entry.Revision)).ToArray();
    }

    /// <inheritdoc cref="IKeyspace.ScanAsync"/>
    [RequiresUnreferencedCode(Reflection), RequiresDynamicCode(Reflection), OverloadResolutionPriority(1)]
    public static IAsyncEnumerable<JsonRow<T>> ScanJsonAsync<T>(
        this IKeyspace keyspace, ScanOptions? options = null, CancellationToken cancellation = default) =>
        keyspace.ScanJsonAsync(Web<T>(), options, cancellation);

    /// <inheritdoc cref="IKeyspace.ScanAsync"/>
    public static async IAsyncEnumerable<JsonRow<T>> ScanJsonAsync<T>(
        this IKeyspace keyspace, JsonTypeInfo<T> type, ScanOptions? options = null,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        ArgumentNullException.ThrowIfNull(type);
        await foreach (var (key, entry) in keyspace.ScanAsync(options, cancellation).ConfigureAwait(false))
        {
            yield return new(key, Parse(key, await entry.LoadAsync(cancellation).ConfigureAwait(false), type), entry.Revision);
        }
    }

    /// <inheritdoc cref="WatchJsonAsync{T}(IKeyspace, JsonTypeInfo{T}, WatchOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(Reflection), RequiresDynamicCode(Reflection), OverloadResolutionPriority(1)]
    public static IAsyncEnumerable<JsonWatchEvent<T>> WatchJsonAsync<T>(
        this IKeyspace keyspace, WatchOptions? options = null, CancellationToken cancellation = default) =>
        keyspace.WatchJsonAsync(Web<T>(), options, cancellation);

    /// <summary>
    /// Returns every change once and in order, as <see cref="IKeyspace.WatchAsync"/> does. An initial state is the first event. Throws
    /// <see cref="QuicksilverException"/> with TooOld if the next changes are no longer retained, and with KeyspaceNotFound if the
    /// keyspace is deleted.
    /// </summary>
    public static async IAsyncEnumerable<JsonWatchEvent<T>> WatchJsonAsync<T>(
        this IKeyspace keyspace, JsonTypeInfo<T> type, WatchOptions? options = null,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        ArgumentNullException.ThrowIfNull(type);
        List<JsonChange<T>> changes = [];
        options = (options ?? new()) with { WithLargeValues = true };
        await foreach (var happened in keyspace.WatchAsync(options, cancellation).ConfigureAwait(false))
        {
            happened.ThrowIfLast(keyspace.Name);
            changes.AddRange(happened.ChangesOf().Select(change => Convert(change, type)));
            if (happened is not WatchEvent.Loading)
            {
                yield return new(happened.Cursor, happened.Cursor.Position.Revision, changes);
                changes = [];
            }
        }
    }

    private static JsonChange<T> Convert<T>(Change change, JsonTypeInfo<T> type)
    {
        try
        {
            return change switch
            {
                Change.Put(var key, var entry) => new(JsonChangeKind.Put, key, Parse(key, entry, type)),
                Change.Deleted(var key) => new(JsonChangeKind.Deleted, key, default),
                _ => new(JsonChangeKind.PrefixDeleted, ((Change.PrefixDeleted)change).Prefix, default),
            };
        }
        catch (Exception e) when (e is not OutOfMemoryException && change is Change.Put put)
        {
            // An exception, also one of the type's constructor, would stop the watch at this revision after each restart.
            return new(JsonChangeKind.Invalid, put.Key, default);
        }
    }
}
