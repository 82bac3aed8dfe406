using System.Buffers.Binary;
using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// The content of a <see cref="BackupFile"/>: where it stands, then parts of a few MiB, each with its length in front, and an end mark
/// (docs/internals/snapshot-format.md). So a file that was cut off is told from one that is whole.
/// </summary>
internal static class BackupStream
{
    private const byte Version = 1;

    /// <summary>With the <see cref="TimeCorrections"/> as the first part. Only for a hub that has some.</summary>
    private const byte CorrectedVersion = 2;

    /// <summary>A block of rows or a page of records: about 2 MiB, or one row or record that is larger.</summary>
    private const int MaxPartBytes = 16 << 20;

    private const int PositionBytes = ClusterUuid.SizeBytes + 4 + HistoryId.SizeBytes + 8 + ChainHash.SizeBytes + 8;
    private const int HeadBytes = 8 + 1 + PositionBytes + ChainHash.SizeBytes;
    private const int EndBytes = 4 + PositionBytes + ChainHash.SizeBytes;

    private static ReadOnlySpan<byte> Magic => "QSBACKUP"u8;

    /// <summary>Writes the beginning of a file.</summary>
    /// <param name="start">Of a state: what it is of. Of changes: what they continue.</param>
    public static void Begin(Stream file, BackupPosition start, TimeCorrections? corrections = null)
    {
        var head = new ByteWriter(HeadBytes);
        head.WriteRaw(Magic);
        head.WriteByte(corrections is { IsEmpty: false } ? CorrectedVersion : Version);
        start.Write(head);
        ChainHash.DigestOf(head.WrittenSpan).Write(head.Reserve(ChainHash.SizeBytes));
        file.Write(head.WrittenSpan);
        if (corrections?.Text is { } text)
        {
            var part = new ByteWriter();
            part.WriteRaw(Encoding.ASCII.GetBytes(text));
            ChainHash.DigestOf(part.WrittenSpan).Write(part.Reserve(ChainHash.SizeBytes));
            Add(file, part.WrittenSpan);
        }
    }

    /// <summary>Writes a part that has something in it.</summary>
    public static void Add(Stream file, ReadOnlySpan<byte> part)
    {
        Span<byte> length = stackalloc byte[4];
        BinaryPrimitives.WriteInt32BigEndian(length, part.Length);
        file.Write(length);
        file.Write(part);
    }

    /// <summary>Writes the end mark, and where the next file goes on.</summary>
    public static void End(Stream file, BackupPosition end)
    {
        var mark = new ByteWriter(EndBytes);
        mark.WriteUInt32(0);
        end.Write(mark);
        ChainHash.DigestOf(mark.WrittenSpan).Write(mark.Reserve(ChainHash.SizeBytes));
        file.Write(mark.WrittenSpan);
    }

    /// <summary>Reads where a file ends, without what is before. Throws <see cref="MalformedDataException"/>.</summary>
    public static BackupPosition ReadEnd(Stream file)
    {
        if (file.Length < HeadBytes + EndBytes)
        {
            throw new MalformedDataException("It ends too early: it was cut off.");
        }

        var mark = new byte[EndBytes];
        file.Position = file.Length - mark.Length;
        file.ReadExactly(mark);
        if (ChainHash.DigestOf(mark.AsSpan(..^ChainHash.SizeBytes)) != ChainHash.Read(mark.AsSpan(^ChainHash.SizeBytes..)))
        {
            throw new MalformedDataException("Its end is damaged, or was cut off.");
        }

        var reader = new ByteReader(mark.AsSpan(4));
        return BackupPosition.Read(ref reader);
    }

    /// <summary>Reads the beginning of a file. Throws <see cref="MalformedDataException"/>.</summary>
    public static BackupPosition ReadStart(Stream file) => ReadStart(file, out _);

    /// <param name="corrections">Those that the hub had when the file was written.</param>
    public static BackupPosition ReadStart(Stream file, out TimeCorrections corrections)
    {
        var head = new byte[HeadBytes];
        if (file.ReadAtLeast(head, head.Length, throwOnEndOfStream: false) < head.Length || !head.AsSpan().StartsWith(Magic))
        {
            throw new MalformedDataException("It is not a file of a backup.");
        }

        if (head[Magic.Length] is not (Version or CorrectedVersion))
        {
            throw new MalformedDataException($"It has version {head[Magic.Length]}; this build reads up to {CorrectedVersion}.");
        }

        if (ChainHash.DigestOf(head.AsSpan(..^ChainHash.SizeBytes)) != ChainHash.Read(head.AsSpan(^ChainHash.SizeBytes..)))
        {
            throw new MalformedDataException("Its first bytes are damaged.");
        }

        corrections = head[Magic.Length] == CorrectedVersion ? ReadCorrections(file) : TimeCorrections.None;
        var reader = new ByteReader(head.AsSpan(Magic.Length + 1));
        return BackupPosition.Read(ref reader);
    }

    private static TimeCorrections ReadCorrections(Stream file)
    {
        var part = ReadParts(file).FirstOrDefault().Span;
        var length = part.Length - ChainHash.SizeBytes;
        return length > 0 && ChainHash.DigestOf(part[..length]) == ChainHash.Read(part[length..])
            ? TimeCorrections.Parse(Encoding.ASCII.GetString(part[..length]))
            : throw new MalformedDataException("Its first bytes are damaged.");
    }

    /// <summary>The parts between beginning and end, each valid until the next one is read. Throws <see cref="MalformedDataException"/> where the end is missing.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> ReadParts(Stream file)
    {
        var buffer = new byte[4];
        while (true)
        {
            if (file.ReadAtLeast(buffer.AsSpan(0, 4), 4, throwOnEndOfStream: false) < 4)
            {
                throw new MalformedDataException("It ends too early: it was cut off.");
            }

            var length = BinaryPrimitives.ReadInt32BigEndian(buffer);
            if (length == 0)
            {
                yield break;
            }

            if (length is < 0 or > MaxPartBytes)
            {
                throw new MalformedDataException($"It has a part of {(uint)length} bytes: it is damaged.");
            }

            if (buffer.Length < length)
            {
                buffer = new byte[length];
            }

            if (file.ReadAtLeast(buffer.AsSpan(0, length), length, throwOnEndOfStream: false) < length)
            {
                throw new MalformedDataException("It ends too early: it was cut off.");
            }

            yield return buffer.AsMemory(0, length);
        }
    }
}
