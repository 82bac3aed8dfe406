using System.Diagnostics.CodeAnalysis;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>
/// Makes a keyspace, or a prefix of it, equal to a list of rows, and writes only the differences. They have one revision if they are at
/// most 250,000 keys and 100 MiB. Larger ones are written in batches, which needs <see cref="ReplaceOptions.InParts"/> if keys are deleted.
/// </summary>
/// <remarks>
/// The rows are enumerated once, in any order, and only their differences are kept. Nothing is written if the enumeration throws. No rows
/// at all, a repeated key and a key outside of the prefix are an <see cref="ArgumentException"/>, and change nothing either. After any
/// failure the call can be repeated. A <see cref="QuicksilverException"/> has the outcome Committed if some batches were written.
/// A call that would delete a neighbour of its prefix, such as <c>tenant/10/a</c> for <c>tenant/1</c>, is an <see cref="ArgumentException"/> too.
/// </remarks>
public static class KeyspaceReplaceExtensions
{
    private const string Reflection = "Serializes by reflection. Use ReplaceAsync with Mutation.Put and your own JSON.";

    /// <summary>Replaces the keys with a stream of puts, whose bytes must not change until the call returns.</summary>
    public static Task<ReplaceResult> ReplaceAsync(
        this IKeyspace keyspace, IAsyncEnumerable<Mutation> rows, ReplaceOptions? options = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        ArgumentNullException.ThrowIfNull(rows);
        return new Replacement(keyspace, options ?? new(), cancellation).RunAsync(rows);
    }

    /// <summary>Replaces the keys with a list of puts, whose bytes must not change until the call returns.</summary>
    public static Task<ReplaceResult> ReplaceAsync(
        this IKeyspace keyspace, IEnumerable<Mutation> rows, ReplaceOptions? options = null, CancellationToken cancellation = default) =>
        keyspace.ReplaceAsync(rows.ToAsyncEnumerable(), options, cancellation);

    /// <summary>Replaces the keys with texts, such as those of a dictionary.</summary>
    public static Task<ReplaceResult> ReplaceAsync(
        this IKeyspace keyspace, IEnumerable<KeyValuePair<string, string>> rows, ReplaceOptions? options = null,
        CancellationToken cancellation = default) =>
        keyspace.ReplaceAsync(rows.Select(row => Mutation.Put(row.Key, ValueOf(row))), options, cancellation);

    /// <summary>Replaces the keys with a stream of values, which are stored as JSON.</summary>
    [RequiresUnreferencedCode(Reflection), RequiresDynamicCode(Reflection)]
    public static Task<ReplaceResult> ReplaceJsonAsync<T>(
        this IKeyspace keyspace, IAsyncEnumerable<KeyValuePair<string, T>> rows, ReplaceOptions? options = null,
        CancellationToken cancellation = default)
    {
        var json = TypedJson<T>.For(KeyspaceJsonExtensions.Web<T>());
        var puts = rows.Select(row => Mutation.Put(row.Key, json.Write(ValueOf(row))));
        return keyspace.ReplaceAsync(puts, options, cancellation);
    }

    /// <summary>Replaces the keys with values such as those of a dictionary, which are stored as JSON.</summary>
    [RequiresUnreferencedCode(Reflection), RequiresDynamicCode(Reflection)]
    public static Task<ReplaceResult> ReplaceJsonAsync<T>(
        this IKeyspace keyspace, IEnumerable<KeyValuePair<string, T>> rows, ReplaceOptions? options = null,
        CancellationToken cancellation = default) =>
        keyspace.ReplaceJsonAsync(rows.ToAsyncEnumerable(), options, cancellation);

    private static T ValueOf<T>(KeyValuePair<string, T> row) =>
        row.Value ?? throw new ArgumentException($"The row with the key '{row.Key}' has no value. Give it one, or leave the row out.");
}
