using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Serialization;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>What a mutation does. Stored in Raft entries and change-log records: explicit numbers, append-only.</summary>
public enum MutationKind : byte
{
    Unspecified = 0,
    Put = 1,
    Delete = 2,

    /// <summary>Reserved for a delete between two keys. Refused.</summary>
    DeleteRange = 3,

    /// <summary>Drops every row of a keyspace. Only in records of the catalog, never in a client's transaction.</summary>
    DropKeyspace = 4,

    /// <summary>A put with a time to live.</summary>
    PutExpiring = 5,

    /// <summary>Deletes every key with a prefix. Before all other kinds in its transaction, never in the catalog.</summary>
    DeletePrefix = 6,

    /// <summary>A put of a value that is in parts, with or without a time to live. Never in the catalog.</summary>
    PutReference = 7,
}

/// <summary>
/// A change of one key, or the deletion of all keys with a prefix. A transaction has at most one per key. Prefix deletes come first, so a transaction
/// can replace everything with a prefix.
/// </summary>
[GenerateSerializer, Alias("qs.Mutation")]
[JsonConverter(typeof(ModelJsonConverter)), Newtonsoft.Json.JsonConverter(typeof(NewtonsoftConverter))]
public readonly struct Mutation
{
    private Mutation(MutationKind kind, Key key, ReadOnlyMemory<byte> value, ReadOnlyMemory<byte> metadata, TimeSpan? timeToLive)
        => (Kind, Key, Value, Metadata, TimeToLive) = (kind, key, value, metadata, timeToLive);

    [Id(0)] public MutationKind Kind { get; }

    /// <summary>The key, or the prefix of a prefix delete.</summary>
    [Id(1)] public Key Key { get; }

    /// <summary>The value of a put, 0 to <see cref="Limits.MaxLargeValueBytes"/> bytes; empty otherwise.</summary>
    [Id(2)] public ReadOnlyMemory<byte> Value { get; }

    /// <summary>Metadata of a put, 0 to <see cref="Limits.MaxMetadataBytes"/> bytes; empty otherwise.</summary>
    [Id(3)] public ReadOnlyMemory<byte> Metadata { get; }

    /// <summary>How long after the put the hub deletes the key, in whole milliseconds; null if it does not expire.</summary>
    [Id(4)] public TimeSpan? TimeToLive { get; }

    /// <summary>
    /// Sets a key. The bytes must not change until the call that commits them returns. Throws <see cref="ArgumentException"/> if value or metadata are
    /// over their limit, or the time to live is not 1 ms to <see cref="Limits.MaxTimeToLive"/>.
    /// </summary>
    /// <param name="timeToLive">
    /// The hub deletes the key after this time, on all nodes at one revision, unless it is put again before. Null: it does not expire.
    /// </param>
    public static Mutation Put(Key key, ReadOnlyMemory<byte> value, ReadOnlyMemory<byte> metadata = default, TimeSpan? timeToLive = null)
    {
        if (value.Length > Limits.MaxLargeValueBytes)
        {
            throw new ArgumentException($"The value has {value.Length} bytes; the limit is {Limits.MaxLargeValueBytes} (Limits.MaxLargeValueBytes).", nameof(value));
        }

        ThrowIfOutsideLimits(metadata, timeToLive);
        return new(timeToLive is null ? MutationKind.Put : MutationKind.PutExpiring, NotReserved(key), value, metadata, timeToLive);
    }

    /// <summary>Sets a key to UTF-8 text, with the limits of a put of bytes.</summary>
    [OverloadResolutionPriority(-1)]
    public static Mutation Put(Key key, string value, string? metadata = null, TimeSpan? timeToLive = null)
    {
        ArgumentNullException.ThrowIfNull(value);
        return Put(key, Encoding.UTF8.GetBytes(value), Encoding.UTF8.GetBytes(metadata ?? ""), timeToLive);
    }

    /// <summary>
    /// Sets a key to a large value, whose parts are all there: <see cref="PutHead"/> and <see cref="PutPart"/> for this key were committed. Throws as
    /// every put does.
    /// </summary>
    internal static Mutation PutReference(Key key, ValueReference reference, ReadOnlyMemory<byte> metadata = default, TimeSpan? timeToLive = null)
    {
        if (reference.Problem() is { } problem)
        {
            throw new ArgumentException(problem, nameof(reference));
        }

        ThrowIfOutsideLimits(metadata, timeToLive);
        return new(MutationKind.PutReference, NotReserved(key), reference.ToArray(), metadata, timeToLive);
    }

    /// <summary>Begins the upload of a large value for a key. Committed before any part is sent, or in the transaction of the first ones, before them.</summary>
    /// <param name="length">Of the value, so that one that is too long is refused at once; null where it is not known yet.</param>
    internal static Mutation PutHead(ValueId id, Key key, long? length = null) =>
        new(MutationKind.Put, ValueKeys.HeadOf(id), key.Memory, length is { } known ? ValueKeys.LengthBytes(known) : default, null);

    /// <summary>Uploads a part of a large value for a key, from 0 on.</summary>
    internal static Mutation PutPart(ValueId id, int index, Key key, ReadOnlyMemory<byte> bytes) => new(MutationKind.Put, ValueKeys.PartOf(id, index), bytes, key.Memory, null);

    /// <summary>Deletes a hidden row of a large value or of an upload. Only by the hub itself.</summary>
    internal static Mutation DeletePart(Key key) => new(MutationKind.Delete, key, default, default, null);

    /// <summary>Puts or deletes one of the <see cref="LoadMarks"/>.</summary>
    internal static Mutation OfLoadMark(MutationKind kind, LoadKind load, ReadOnlySpan<byte> prefix) =>
        new(kind, LoadMarks.KeyOf(load, prefix), default, default, null);

    /// <summary>Puts or deletes one of the <see cref="InventoryRows"/>.</summary>
    internal static Mutation OfInventory(MutationKind kind, Key row, ReadOnlyMemory<byte> value = default) => new(kind, row, value, default, null);

    /// <summary>True for a part of a large value, and for a reference to one.</summary>
    internal bool IsOfLargeValue => Kind == MutationKind.PutReference || ValueKeys.Include(Key.Span);

    /// <summary>Bytes of the large value that this refers to; 0 for all else.</summary>
    internal long LargeBytes => Kind == MutationKind.PutReference ? ValueReference.Read(Value.Span).LengthBytes : 0;

    /// <summary>Bytes of its key, metadata and value. A large value counts in full.</summary>
    internal long ContentBytes => Key.Span.Length + Metadata.Length + (Kind == MutationKind.PutReference ? LargeBytes : Value.Length);

    private static void ThrowIfOutsideLimits(ReadOnlyMemory<byte> metadata, TimeSpan? timeToLive)
    {
        if (metadata.Length > Limits.MaxMetadataBytes)
        {
            throw new ArgumentException($"The metadata has {metadata.Length} bytes; the limit is {Limits.MaxMetadataBytes} (Limits.MaxMetadataBytes).", nameof(metadata));
        }

        if (timeToLive is { } ttl && (ttl < TimeSpan.FromMilliseconds(1) || ttl > Limits.MaxTimeToLive))
        {
            throw new ArgumentException($"The time to live is {ttl}; it must be 1 ms to {Limits.MaxTimeToLive.TotalDays} days (Limits.MaxTimeToLive).", nameof(timeToLive));
        }
    }

    private static Key NotReserved(Key key) => ValueKeys.Include(key.Span)
        ? throw new ArgumentException($"Keys that begin with {Convert.ToHexString(ValueKeys.Prefix)} are reserved for the parts of large values.", nameof(key))
        : key;

    /// <summary>Deletes a key. This takes a revision even if the key does not exist.</summary>
    public static Mutation Delete(Key key) => new(MutationKind.Delete, NotReserved(key), default, default, null);

    /// <summary>
    /// Deletes all keys that have the prefix when the transaction is applied. It must come before all other mutations of a transaction, and does not
    /// delete what they put. If a transaction would delete more than <see cref="Limits.MaxPrefixRows"/> rows, it fails and changes nothing.
    /// </summary>
    public static Mutation DeletePrefix(Key prefix) => new(MutationKind.DeletePrefix, NotReserved(prefix), default, default, null);

    /// <inheritdoc/>
    public override string ToString() => $"Mutation {{ Kind = {Kind}, Key = {Key}, Length = {Value.Length} }}";
}
