using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Binary form of one mutation, the same in commands and in change-log records, so that apply copies it: kind, key, and for a
/// put metadata and value, then the time to live where it has one; for a put of a large value metadata, time to live and reference; for a prefix delete
/// the prefix in place of the key; for a dropped keyspace its id.
/// </summary>
internal static class MutationFormat
{
    public static void Write(ByteWriter writer, MutationKind kind, ReadOnlySpan<byte> key, ReadOnlySpan<byte> metadata, ReadOnlySpan<byte> value)
    {
        writer.WriteByte((byte)kind);
        writer.WriteBytes(key);
        if (kind is MutationKind.Put or MutationKind.PutExpiring)
        {
            writer.WriteBytes(metadata);
            writer.WriteBytes(value);
        }
    }

    public static void Write(ByteWriter writer, in Mutation mutation)
    {
        if (mutation.Kind == MutationKind.PutReference)
        {
            Write(writer, mutation.Kind, mutation.Key.Span, default, default);
            writer.WriteBytes(mutation.Metadata.Span);
            writer.WriteVarint((long)(mutation.TimeToLive ?? TimeSpan.Zero).TotalMilliseconds);
            writer.WriteRaw(mutation.Value.Span);
            return;
        }

        Write(writer, mutation.Kind, mutation.Key.Span, mutation.Metadata.Span, mutation.Value.Span);
        if (mutation.TimeToLive is { } timeToLive)
        {
            writer.WriteVarint((long)timeToLive.TotalMilliseconds);
        }
    }

    /// <summary>Writes the mutations of a record that has one put, with their count in front. The value comes last.</summary>
    internal static void WriteOnePut(ByteWriter writer, ReadOnlySpan<byte> key, ReadOnlySpan<byte> metadata, ReadOnlySpan<byte> value)
    {
        writer.WriteVarint(1);
        Write(writer, MutationKind.Put, key, metadata, value);
    }

    /// <summary>The size of the binary form, in which a large value is a reference.</summary>
    internal static int SizeOf(in Mutation mutation)
    {
        var head = 1 + ByteWriter.SizeOfBytes(mutation.Key.Span.Length);
        if (mutation.Kind is MutationKind.Delete or MutationKind.DeletePrefix)
        {
            return head;
        }

        var isReference = mutation.Kind == MutationKind.PutReference || mutation.Value.Length > Limits.MaxValueBytes;
        var timeToLive = ByteWriter.SizeOfVarint((long)(mutation.TimeToLive ?? TimeSpan.Zero).TotalMilliseconds);
        return head + ByteWriter.SizeOfBytes(mutation.Metadata.Length) + (isReference
            ? timeToLive + ValueReference.SizeBytes
            : ByteWriter.SizeOfBytes(mutation.Value.Length) + (mutation.TimeToLive is null ? 0 : timeToLive));
    }

    public static void WriteDropKeyspace(ByteWriter writer, KeyspaceId keyspace)
    {
        writer.WriteByte((byte)MutationKind.DropKeyspace);
        writer.WriteUInt32(keyspace.Value);
    }

    /// <summary>Reads the next mutation. Its spans live as long as the source.</summary>
    public static MutationView Read(scoped ref ByteReader reader)
    {
        var kind = (MutationKind)reader.ReadByte();
        switch (kind)
        {
            case MutationKind.Put or MutationKind.PutExpiring:
                var key = ReadKey(ref reader);
                var metadata = reader.ReadBytes(Limits.MaxMetadataBytes, "the metadata's length");
                var value = reader.ReadBytes(BulkKeys.IsPart(key) ? Limits.MaxBulkPartBytes : Limits.MaxValueBytes, "the value's length");
                return new(kind, key, metadata, value, kind == MutationKind.Put ? TimeSpan.Zero : ReadTimeToLive(ref reader));
            case MutationKind.Delete or MutationKind.DeletePrefix:
                return new(kind, ReadKey(ref reader));
            case MutationKind.PutReference:
                return ReadReference(ref reader);
            case MutationKind.DropKeyspace:
                return new(kind, droppedKeyspace: new(reader.ReadUInt32()));
            default:
                throw reader.Malformed($"mutation kind {(byte)kind} is unknown to this version");
        }
    }

    private static MutationView ReadReference(scoped ref ByteReader reader)
    {
        var key = ReadKey(ref reader);
        var metadata = reader.ReadBytes(Limits.MaxMetadataBytes, "the metadata's length");
        var timeToLive = ReadTimeToLive(ref reader, least: 0);
        var reference = reader.Take(ValueReference.SizeBytes);
        ValueReference.Read(reference);
        return new(MutationKind.PutReference, key, metadata, reference, timeToLive);
    }

    private static TimeSpan ReadTimeToLive(ref ByteReader reader, int least = 1)
    {
        var milliseconds = reader.ReadVarint();
        return milliseconds >= least && milliseconds <= Limits.MaxTimeToLive.TotalMilliseconds
            ? TimeSpan.FromMilliseconds(milliseconds)
            : throw reader.Malformed($"a time to live is {milliseconds} ms, the limit is {Limits.MaxTimeToLive.TotalMilliseconds}");
    }

    internal static ReadOnlySpan<byte> ReadKey(scoped ref ByteReader reader)
    {
        var key = reader.ReadBytes(Limits.MaxKeyBytes, "the key's length");
        return key.IsEmpty ? throw reader.Malformed("a key is empty") : key;
    }
}

/// <summary>One mutation as it lies in its source bytes.</summary>
internal readonly ref struct MutationView(
    MutationKind kind, ReadOnlySpan<byte> key = default, ReadOnlySpan<byte> metadata = default, ReadOnlySpan<byte> value = default,
    TimeSpan timeToLive = default, KeyspaceId droppedKeyspace = default)
{
    public MutationKind Kind { get; } = kind;

    /// <summary>The key; the prefix of a <see cref="MutationKind.DeletePrefix"/>.</summary>
    public ReadOnlySpan<byte> Key { get; } = key;

    public ReadOnlySpan<byte> Metadata { get; } = metadata;

    /// <summary>The value, or what refers to it (<see cref="ValueReference"/>) in a <see cref="MutationKind.PutReference"/>.</summary>
    public ReadOnlySpan<byte> Value { get; } = value;

    /// <summary>Length of the value, also where it is in parts.</summary>
    public int ValueBytes => Kind == MutationKind.PutReference ? (int)ValueReference.Read(Value).LengthBytes : Value.Length;

    public bool IsPut => Kind is MutationKind.Put or MutationKind.PutExpiring or MutationKind.PutReference;

    /// <summary>True for a part of a large value, and for a reference to one.</summary>
    public bool IsOfLargeValue => Kind == MutationKind.PutReference || ValueKeys.Include(Key);

    /// <summary>True where this puts or deletes the key, whether it is there or not.</summary>
    public bool Changes(ReadOnlySpan<byte> key) => Kind switch
    {
        MutationKind.DropKeyspace => false,
        MutationKind.DeletePrefix => Deletes(key),
        _ => key.SequenceEqual(Key),
    };

    /// <summary>
    /// True where this puts or deletes a key with the prefix, or may: a prefix delete does not say which keys were there. Parts of large values are below
    /// no prefix but their own.
    /// </summary>
    public bool ChangesBelow(ReadOnlySpan<byte> prefix) => Kind switch
    {
        MutationKind.DropKeyspace => false,
        MutationKind.DeletePrefix => (Key.StartsWith(prefix) || prefix.StartsWith(Key)) && !ValueKeys.Include(prefix),
        _ => Key.StartsWith(prefix) && (!ValueKeys.Include(Key) || ValueKeys.Include(prefix)),
    };

    /// <summary>True where this prefix delete deletes the key. Parts of large values stay: their keys are none that anybody deletes.</summary>
    private bool Deletes(ReadOnlySpan<byte> key) => key.StartsWith(Key) && !ValueKeys.Include(key);

    /// <summary>When the row that a put makes expires, where it is put at this log time; <see cref="LogTime.None"/> where it stays.</summary>
    public LogTime ExpiresAt(LogTime putAt) => timeToLive > TimeSpan.Zero ? putAt.Add(timeToLive) : LogTime.None;

    /// <summary>The same mutation after some of its time to live has passed. At least a millisecond is left.</summary>
    internal MutationView Aged(TimeSpan age) => timeToLive == TimeSpan.Zero
        ? this
        : new(Kind, Key, Metadata, Value, timeToLive > age ? timeToLive - age : TimeSpan.FromMilliseconds(1));

    /// <summary>The keyspace that a <see cref="MutationKind.DropKeyspace"/> drops.</summary>
    public KeyspaceId DroppedKeyspace { get; } = droppedKeyspace;
}
