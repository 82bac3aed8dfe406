using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>Everything in a change-log record except its mutations and chain hashes.</summary>
/// <param name="RequestHash">Hash of the command that made the record, to tell a retry from another request with the same operation id.</param>
internal readonly record struct RecordHeader(
    Revision Revision, LogTime LogTime, KeyspaceId Keyspace, KeyspaceSequence Sequence, OperationId OperationId, ChainHash RequestHash);

/// <summary>
/// Binary form of a change-log record (docs/internals/log-format.md, with golden files). Records are stored and forwarded exactly as the
/// hub wrote them, so every node computes the same chains over the same bytes.
/// </summary>
internal static class RecordFormat
{
    public const byte Version = 1;

    /// <summary>XxHash128 for digest and chains.</summary>
    public const byte HashAlgorithm = 1;

    /// <summary>An extension whose tag has this bit must be understood by whoever applies the record.</summary>
    public const ushort MustUnderstand = 0x8000;

    /// <summary>Extension: names of the guards that the writer has overridden, ASCII with a space between them.</summary>
    internal const ushort OverriddenGuards = 1;

    /// <summary>Extension: the <see cref="BulkManifest"/> of a bulk transaction. It is the first extension of its record.</summary>
    internal const ushort Bulk = MustUnderstand | 2;

    internal const int FixedBytes = 2 + 8 + 8 + 4 + 8 + OperationId.SizeBytes + ChainHash.SizeBytes;
    internal const int ChainBytes = 2 * ChainHash.SizeBytes;
    internal const int MaxPrincipalBytes = 256;
    internal const int MaxExtensions = 64;
    internal const int MaxExtensionBytes = 64 * 1024;

    /// <summary>Largest record, bytes: the largest transaction and room for what the hub adds to it.</summary>
    public const int MaxBytes = Limits.MaxRecordBytes;

    /// <summary>Bytes of a record.</summary>
    public static int SizeOf(
        ReadOnlySpan<byte> principal, ReadOnlySpan<byte> mutations, ReadOnlySpan<byte> overridden = default,
        ReadOnlySpan<byte> manifest = default) =>
        FixedBytes + ByteWriter.SizeOfBytes(principal.Length) + 1 + SizeOfExtension(manifest) + SizeOfExtension(overridden)
        + mutations.Length + ChainBytes;

    /// <summary>
    /// Writes a record whose mutations (with their count in front) are <paramref name="mutations"/>, continuing both chains.
    /// </summary>
    /// <param name="overridden">See <see cref="RecordView.OverriddenGuards"/>.</param>
    public static void Write(
        ByteWriter writer, in RecordHeader header, ReadOnlySpan<byte> principal, ReadOnlySpan<byte> mutations,
        ref ChainHash logChain, ref ChainHash keyspaceChain, ReadOnlySpan<byte> overridden = default, ReadOnlySpan<byte> manifest = default)
    {
        var start = writer.Length;
        writer.WriteByte(Version);
        writer.WriteByte(HashAlgorithm);
        writer.WritePosition(header.Revision.Value);
        writer.WritePosition(header.LogTime.Value);
        writer.WriteUInt32(header.Keyspace.Value);
        writer.WritePosition(header.Sequence.Value);
        header.OperationId.Write(writer.Reserve(OperationId.SizeBytes));
        header.RequestHash.Write(writer.Reserve(ChainHash.SizeBytes));
        writer.WriteBytes(principal);
        writer.WriteVarint((manifest.IsEmpty ? 0 : 1) + (overridden.IsEmpty ? 0 : 1));
        WriteExtension(writer, Bulk, manifest);
        WriteExtension(writer, OverriddenGuards, overridden);
        writer.WriteRaw(mutations);

        var digest = ChainHash.DigestOf(writer.WrittenSpan[start..]);
        logChain = logChain.Append(digest);
        keyspaceChain = keyspaceChain.Append(digest);
        logChain.Write(writer.Reserve(ChainHash.SizeBytes));
        keyspaceChain.Write(writer.Reserve(ChainHash.SizeBytes));
    }

    /// <summary>What a record says of the chain of its keyspace, without reading the rest of it. Of bytes that are none, anything.</summary>
    internal static ChainHash KeyspaceChainOf(ReadOnlySpan<byte> record) => record.Length < ChainHash.SizeBytes ? default : ChainHash.Read(record[^ChainHash.SizeBytes..]);

    /// <summary>
    /// True for the record of a bulk transaction, without reading the rest of it. A page ends with such a record, so that a write batch
    /// holds only one. The record has been checked.
    /// </summary>
    internal static bool IsBulk(ReadOnlySpan<byte> record)
    {
        var reader = new ByteReader(record[FixedBytes..]);
        reader.ReadBytes(MaxPrincipalBytes, "the principal's length");
        return reader.ReadVarint() > 0 && reader.ReadUInt16() == Bulk;
    }

    private static int SizeOfExtension(ReadOnlySpan<byte> content) => content.IsEmpty ? 0 : 2 + ByteWriter.SizeOfBytes(content.Length);

    private static void WriteExtension(ByteWriter writer, ushort tag, ReadOnlySpan<byte> content)
    {
        if (!content.IsEmpty)
        {
            writer.WriteUInt16(tag);
            writer.WriteBytes(content);
        }
    }
}

/// <summary>A change-log record read where it lies.</summary>
internal readonly ref struct RecordView
{
    private RecordView(RecordHeader header, ReadOnlySpan<byte> principal, ReadOnlySpan<byte> overridden, ReadOnlySpan<byte> mutations, ReadOnlySpan<byte> bytes)
    {
        OverriddenGuards = overridden;
        Header = header;
        Principal = principal;
        MutationBytes = mutations;
        Bytes = bytes;
    }

    public RecordHeader Header { get; }

    /// <summary>Who wrote, as the hub knew it; empty where nobody said.</summary>
    public ReadOnlySpan<byte> Principal { get; }

    /// <summary>Names of the guards that the writer has overridden, with a space between them; empty for none.</summary>
    public ReadOnlySpan<byte> OverriddenGuards { get; }

    /// <summary>The <see cref="BulkManifest"/>; empty unless the record commits a bulk transaction.</summary>
    internal ReadOnlySpan<byte> Manifest { get; private init; }

    internal bool IsBulk => !Manifest.IsEmpty;

    /// <summary>The mutations with their count in front. <see cref="MutationCursor"/> finds the others of a bulk transaction.</summary>
    public ReadOnlySpan<byte> MutationBytes { get; }

    /// <summary>The whole record.</summary>
    public ReadOnlySpan<byte> Bytes { get; }

    /// <summary>Chain of the log after this record, as the record says.</summary>
    public ChainHash LogChain => ChainHash.Read(Bytes[^RecordFormat.ChainBytes..]);

    /// <summary>Chain of its keyspace after this record, as the record says.</summary>
    public ChainHash KeyspaceChain => ChainHash.Read(Bytes[^ChainHash.SizeBytes..]);

    /// <summary>Digest over the covered bytes: all but the two chains.</summary>
    public ChainHash ComputeDigest() => ChainHash.DigestOf(Bytes[..^RecordFormat.ChainBytes]);

    /// <summary>
    /// Reads a record. Throws <see cref="MalformedDataException"/> for an unknown version or algorithm, an extension that must
    /// be understood and is not, sizes over the limits, or cut-off bytes. Chains are not judged here: that needs the record before.
    /// </summary>
    public static RecordView Parse(ReadOnlySpan<byte> record)
    {
        var reader = new ByteReader(record);
        if (record.Length > RecordFormat.MaxBytes)
        {
            throw reader.Malformed($"a record has {record.Length} bytes, the limit is {RecordFormat.MaxBytes}");
        }

        if (reader.ReadByte() is var version and not RecordFormat.Version)
        {
            throw reader.Malformed($"the record has format version {version}; this build reads {RecordFormat.Version}");
        }

        if (reader.ReadByte() is var algorithm and not RecordFormat.HashAlgorithm)
        {
            throw reader.Malformed($"the record is hashed with algorithm {algorithm}, unknown to this build");
        }

        var header = new RecordHeader(
            new(reader.ReadPosition()), new(reader.ReadPosition()), new(reader.ReadUInt32()), new(reader.ReadPosition()),
            OperationId.Read(reader.Take(OperationId.SizeBytes)), ChainHash.Read(reader.Take(ChainHash.SizeBytes)));
        var principal = reader.ReadBytes(RecordFormat.MaxPrincipalBytes, "the principal's length");
        ReadOnlySpan<byte> overridden = default, manifest = default;
        var extensions = reader.ReadCount(RecordFormat.MaxExtensions, "the number of extensions");
        for (var i = 0; i < extensions; i++)
        {
            var tag = reader.ReadUInt16();
            var isManifest = tag == RecordFormat.Bulk && i == 0;
            var extension = reader.ReadBytes(isManifest ? RecordFormat.MaxBytes : RecordFormat.MaxExtensionBytes, "an extension's length");
            overridden = tag == RecordFormat.OverriddenGuards ? extension : overridden;
            manifest = isManifest ? extension : manifest;
            if ((tag & RecordFormat.MustUnderstand) != 0 && !isManifest)
            {
                throw reader.Malformed($"the record has extension {tag:x4}, which must be understood and is not known to this build");
            }
        }

        var start = reader.Offset;
        var mutations = reader.ReadCount(Limits.MaxMutations, "the number of mutations");
        for (var i = 0; i < mutations; i++)
        {
            MutationFormat.Read(ref reader);
        }

        var end = reader.Offset;
        reader.Take(RecordFormat.ChainBytes);
        reader.ExpectEnd();
        return new(header, principal, overridden, record[start..end], record) { Manifest = manifest };
    }
}
