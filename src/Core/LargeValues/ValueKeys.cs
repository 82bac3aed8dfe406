using System.Buffers.Binary;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// The keys that large values take in the keyspace of their key, behind all that applications sensibly use. Each value has a head, which says what key
/// it is for, and its parts. They are ordinary rows for whatever copies, compares or keeps rows; whoever shows keys to applications leaves them out.
/// </summary>
internal static class ValueKeys
{
    private const byte Head = (byte)'h';
    private const byte Part = (byte)'v';

    /// <summary>What the keys begin with.</summary>
    public static ReadOnlySpan<byte> Prefix => [0xff, 0xff, (byte)'q', (byte)'s', 0];

    /// <summary>Right behind all of them.</summary>
    public static ReadOnlySpan<byte> End => [0xff, 0xff, (byte)'q', (byte)'s', 1];

    /// <summary>What the keys of all heads begin with.</summary>
    public static ReadOnlySpan<byte> Heads => [0xff, 0xff, (byte)'q', (byte)'s', 0, Head];

    private const int KindAt = 5;
    private const int IdAt = KindAt + 1;
    private const int IndexAt = IdAt + ValueId.SizeBytes;

    /// <summary>Bytes of the key of a head, and of what the keys of all parts of a value begin with.</summary>
    public const int HeadBytes = IndexAt;

    /// <summary>Bytes of the key of a part.</summary>
    public const int PartBytes = IndexAt + sizeof(uint);

    public static bool Include(ReadOnlySpan<byte> key) => key.Length >= Prefix.Length && key[0] == 0xff && key.StartsWith(Prefix);

    /// <summary>True for a prefix that some of these keys have, and others too.</summary>
    public static bool IsAbove(ReadOnlySpan<byte> prefix) => prefix.Length < Prefix.Length && Prefix.StartsWith(prefix);

    /// <summary>Key of the row that says which key the value is for: it is the value of that row.</summary>
    public static Key HeadOf(ValueId id) => Key.From(Write(stackalloc byte[HeadBytes], Head, id));

    /// <summary>What the keys of all parts of a value begin with, in the order of their numbers.</summary>
    public static Key PartsOf(ValueId id) => Key.From(Write(stackalloc byte[HeadBytes], Part, id));

    /// <summary>Key of a part; parts are numbered from 0.</summary>
    public static Key PartOf(ValueId id, int index)
    {
        Span<byte> key = stackalloc byte[PartBytes];
        Write(key, Part, id);
        BinaryPrimitives.WriteInt32BigEndian(key[IndexAt..], index);
        return Key.From(key);
    }

    private static Span<byte> Write(Span<byte> key, byte kind, ValueId id)
    {
        Prefix.CopyTo(key);
        key[KindAt] = kind;
        id.Write(key[IdAt..]);
        return key;
    }

    /// <summary>False for a key that is none of a head.</summary>
    public static bool TryReadHead(ReadOnlySpan<byte> key, out ValueId id)
    {
        var isHead = key.Length == HeadBytes && key.StartsWith(Heads);
        id = isHead ? ValueId.Read(key[IdAt..]) : default;
        return isHead;
    }

    /// <summary>False for a key that is none of a part.</summary>
    public static bool TryReadPart(ReadOnlySpan<byte> key, out ValueId id, out uint index)
    {
        var isPart = key.Length == PartBytes && key[KindAt] == Part && key.StartsWith(Prefix);
        (id, index) = isPart ? (ValueId.Read(key[IdAt..]), BinaryPrimitives.ReadUInt32BigEndian(key[IndexAt..])) : default;
        return isPart;
    }

    /// <summary>The value whose part has this key, or all of whose parts begin with it; false for another key.</summary>
    public static bool TryReadValue(ReadOnlySpan<byte> parts, out ValueId id)
    {
        var isOne = parts.Length >= HeadBytes && parts[KindAt] == Part && parts.StartsWith(Prefix);
        id = isOne ? ValueId.Read(parts[IdAt..]) : default;
        return isOne;
    }

    /// <summary>
    /// The key that a mutation is about, for who judges rights: of a head or a part that which the value is for. A head says so in its value, a part in
    /// its metadata, and apply compares them. For the mark of a load, it is the marked prefix.
    /// </summary>
    public static ReadOnlySpan<byte> OwnerOf(in MutationView mutation) =>
        LoadMarks.Include(mutation.Key) ? LoadMarks.PrefixOf(mutation.Key)
        : mutation.Kind != MutationKind.Put || !Include(mutation.Key) ? mutation.Key
        : mutation.Key.Length == HeadBytes ? mutation.Value
        : mutation.Metadata;

    /// <summary>The metadata of a head, where the length of the value is known when its upload begins.</summary>
    public static byte[] LengthBytes(long length)
    {
        var bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, length);
        return bytes;
    }

    /// <summary>
    /// Least length of the value that a mutation is of, as far as that tells: what a head or a reference says, or where a part ends. 0 where it is of none.
    /// </summary>
    public static long LeastLengthOf(in MutationView mutation) =>
        mutation.Kind == MutationKind.PutReference ? ValueReference.Read(mutation.Value).LengthBytes
        : TryReadPart(mutation.Key, out _, out var index) ? index * (long)mutation.Value.Length
        : TryReadHead(mutation.Key, out _) && mutation.Metadata.Length == sizeof(long) ? BinaryPrimitives.ReadInt64BigEndian(mutation.Metadata)
        : 0;

    /// <summary>What speaks against a mutation that a client makes of one of these keys, or null.</summary>
    public static string? ProblemOf(in MutationView mutation)
    {
        if (mutation.Kind == MutationKind.Put && TryReadHead(mutation.Key, out _))
        {
            return mutation.Value.Length is 0 or > Limits.MaxKeyBytes || Include(mutation.Value) ? "The head of a large value names no key."
                : mutation.Metadata.Length is not (0 or sizeof(long)) ? "The head of a large value has no length."
                : null;
        }

        if (mutation.Kind == MutationKind.Put && TryReadPart(mutation.Key, out _, out var index))
        {
            return mutation.Metadata.IsEmpty || mutation.Value.IsEmpty ? "A part of a large value is empty, or does not say what key it is for."
                : index >= Limits.MaxLargeValueBytes / Limits.MinPartBytes ? $"A large value has a part {index}, which none has."
                : null;
        }

        return $"Keys that begin with {Convert.ToHexString(Prefix)} are reserved for the parts of large values.";
    }
}
