using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>
/// Binary form of a row of <c>data</c>: version, flags, revision, then expiry and metadata where the flags say so, then the
/// value, or what refers to it, to the end (docs/internals/log-format.md, with golden files).
/// </summary>
internal readonly ref struct DataRow
{
    public const byte Version = 1;
    private const byte HasMetadata = 1;
    private const byte HasExpiry = 2;
    private const byte HasReference = 4;
    private const byte HasStub = 8;

    private readonly ReadOnlySpan<byte> _value;
    private readonly Stub _stub;

    private DataRow(Revision revision, LogTime expiresAt, ReadOnlySpan<byte> metadata, Stub stub)
    {
        (Revision, ExpiresAt, IsStub, _stub) = (revision, expiresAt, true, stub);
        Metadata = metadata;
    }

    private DataRow(Revision revision, LogTime expiresAt, ReadOnlySpan<byte> metadata, ReadOnlySpan<byte> value, bool isReference)
    {
        IsReference = isReference;
        Revision = revision;
        ExpiresAt = expiresAt;
        Metadata = metadata;
        _value = value;
    }

    /// <summary>The revision that last changed the key.</summary>
    public Revision Revision { get; }

    /// <summary>When the hub deletes the key; <see cref="LogTime.None"/> where it stays. Until the hub does, the row is there.</summary>
    public LogTime ExpiresAt { get; }

    public ReadOnlySpan<byte> Metadata { get; }

    /// <summary>The value, or what refers to it where <see cref="IsReference"/>. Throws <see cref="InvalidOperationException"/> where <see cref="IsStub"/>.</summary>
    public ReadOnlySpan<byte> Value => IsStub ? throw new InvalidOperationException("The row is a stub: this node does not keep its value.") : _value;

    /// <summary>True if the row has only the length and the hash of its value. That happens only on a node of a sharded region.</summary>
    public bool IsStub { get; }

    /// <summary>The length of <see cref="Value"/>, also for a stub.</summary>
    internal int ValueLength => IsStub ? _stub.Length : _value.Length;

    /// <summary>Length and hash of <see cref="Value"/>; computed if the row is not a stub.</summary>
    internal Stub Stub => IsStub ? _stub : Stub.Of(_value);

    /// <summary>The row that this stub stands for.</summary>
    internal DataRow WithValue(ReadOnlySpan<byte> value) => new(Revision, ExpiresAt, Metadata, value, isReference: false);

    internal DataRow ToStub() => new(Revision, ExpiresAt, Metadata, Stub);

    /// <summary>What <see cref="WriteTo"/> writes.</summary>
    internal int SizeBytes => IsStub ? SizeOfStub(ExpiresAt, Metadata) : SizeOf(ExpiresAt, Metadata, _value);

    internal void WriteTo(ByteWriter writer)
    {
        if (IsStub)
        {
            WriteStub(writer, Revision, ExpiresAt, Metadata, _stub);
        }
        else
        {
            Write(writer, Revision, ExpiresAt, Metadata, _value, IsReference);
        }
    }

    /// <summary>True for a value in parts: <see cref="Value"/> is a <see cref="ValueReference"/>.</summary>
    public bool IsReference { get; }

    internal static int SizeOf(LogTime expiresAt, ReadOnlySpan<byte> metadata, ReadOnlySpan<byte> value) =>
        2 + 8 + (expiresAt == LogTime.None ? 0 : 8) + (metadata.IsEmpty ? 0 : 2 + metadata.Length) + value.Length;

    internal static void Write(ByteWriter writer, Revision revision, LogTime expiresAt, ReadOnlySpan<byte> metadata, ReadOnlySpan<byte> value, bool isReference = false)
    {
        WriteHead(writer, revision, expiresAt, metadata, isReference ? HasReference : 0);
        writer.WriteRaw(value);
    }

    internal static int SizeOfStub(LogTime expiresAt, ReadOnlySpan<byte> metadata) => SizeOf(expiresAt, metadata, default) + Stub.SizeBytes;

    internal static void WriteStub(ByteWriter writer, Revision revision, LogTime expiresAt, ReadOnlySpan<byte> metadata, Stub stub)
    {
        WriteHead(writer, revision, expiresAt, metadata, HasStub);
        stub.Write(writer);
    }

    /// <summary>For bytes that were not parsed yet.</summary>
    internal static bool IsStubRow(ReadOnlySpan<byte> row) => row.Length > 1 && (row[1] & HasStub) != 0;

    private static void WriteHead(ByteWriter writer, Revision revision, LogTime expiresAt, ReadOnlySpan<byte> metadata, int kind)
    {
        writer.WriteByte(Version);
        writer.WriteByte((byte)((metadata.IsEmpty ? 0 : HasMetadata) | (expiresAt == LogTime.None ? 0 : HasExpiry) | kind));
        writer.WritePosition(revision.Value);
        if (expiresAt != LogTime.None)
        {
            writer.WritePosition(expiresAt.Value);
        }

        if (!metadata.IsEmpty)
        {
            writer.WriteUInt16((ushort)metadata.Length);
            writer.WriteRaw(metadata);
        }
    }

    /// <summary>Reads a row; damage is <see cref="StorageFault.Corrupt"/>, never a wrong value.</summary>
    public static DataRow Parse(ReadOnlySpan<byte> row)
    {
        try
        {
            var reader = new ByteReader(row);
            var version = reader.ReadByte();
            var flags = reader.ReadByte();
            if (version != Version || (flags & ~(HasMetadata | HasExpiry)) is not (0 or HasReference or HasStub))
            {
                throw reader.Malformed($"a row has version {version} and flags {flags}; this build reads version {Version}");
            }

            var revision = new Revision(reader.ReadPosition());
            var expiresAt = (flags & HasExpiry) != 0 ? new LogTime(reader.ReadPosition()) : LogTime.None;

            ReadOnlySpan<byte> metadata = default;
            if ((flags & HasMetadata) != 0)
            {
                metadata = reader.Take(reader.ReadUInt16());
            }

            if ((flags & HasStub) != 0)
            {
                var stub = Stub.Read(ref reader);
                reader.ExpectEnd();
                return new(revision, expiresAt, metadata, stub);
            }

            var isReference = (flags & HasReference) != 0;
            if (isReference && reader.Remaining != ValueReference.SizeBytes)
            {
                throw reader.Malformed($"a reference has {reader.Remaining} bytes");
            }

            return new(revision, expiresAt, metadata, row[reader.Offset..], isReference);
        }
        catch (MalformedDataException e)
        {
            throw new StorageException(StorageFault.Corrupt, $"A row is corrupted. {e.Message}", e);
        }
    }
}
