using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Where the log of a backup stands: enough to check the next record, and to go on with it.</summary>
/// <param name="Chain">Of the log after that position.</param>
/// <param name="LogTime">Of the last change.</param>
internal sealed record BackupPosition(ClusterUuid Cluster, LogPosition Position, ChainHash Chain, LogTime LogTime)
{
    private const byte HeaderVersion = 3;
    private const byte PartialProgress = 3;
    private const byte RecordVersion = 1;
    private const int MaxNameBytes = 64;
    private const int MaxProgressBytes = 8 * 1024;

    /// <summary>Both chains at the end of a record, which its digest does not cover.</summary>
    private const int ChainBytes = 2 * ChainHash.SizeBytes;

    /// <summary>Of what a snapshot is, by its header (docs/internals/snapshot-format.md). Throws <see cref="MalformedDataException"/>.</summary>
    public static BackupPosition OfSnapshot(ReadOnlySpan<byte> header)
    {
        var reader = new ByteReader(header);
        if (reader.ReadByte() is var version and not HeaderVersion)
        {
            throw reader.Malformed($"a snapshot has version {version}; this build reads {HeaderVersion}");
        }

        reader.ReadBytes(MaxNameBytes, "the length of the source's name");
        var progress = new ByteReader(reader.ReadBytes(MaxProgressBytes, "the length of the progress"));
        if (progress.ReadByte() == PartialProgress)
        {
            throw progress.Malformed("the snapshot has some keyspaces only");
        }

        var cluster = ClusterUuid.Read(progress.Take(ClusterUuid.SizeBytes));
        var position = ReadPosition(ref progress);
        var chain = ChainHash.Read(progress.Take(ChainHash.SizeBytes));

        // The start of its log, and the Raft entry that it belongs to.
        progress.ReadPosition();
        progress.ReadPosition();
        var logTime = new LogTime(progress.ReadPosition());
        return new(cluster, position, chain, logTime);
    }

    /// <summary>The position after the next record. Throws <see cref="MalformedDataException"/> where it is not the next one, or damaged.</summary>
    private BackupPosition After(ReadOnlySpan<byte> record)
    {
        var reader = new ByteReader(record);
        if (reader.ReadByte() != RecordVersion || reader.ReadByte() != RecordVersion || record.Length <= ChainBytes)
        {
            throw reader.Malformed("a record has a version that this build does not know");
        }

        var revision = new Revision(reader.ReadPosition());
        var logTime = new LogTime(reader.ReadPosition());
        var chain = Chain.Append(ChainHash.DigestOf(record[..^ChainBytes]));
        return revision == Position.Revision.Next && chain == ChainHash.Read(record[^ChainBytes..])
            ? this with { Position = Position with { Revision = revision }, Chain = chain, LogTime = logTime }
            : throw new MalformedDataException($"After revision {Position.Revision} comes a record of revision {revision} that does not continue it.");
    }

    /// <summary>
    /// The position after some records, each with its length in front. False where one is later than <paramref name="upTo"/> or
    /// <paramref name="until"/>: it ends before that. Throws <see cref="MalformedDataException"/> where they do not continue this position.
    /// </summary>
    public bool TryFollow(ReadOnlySpan<byte> records, Revision upTo, LogTime? until, out BackupPosition end)
    {
        end = this;
        var reader = new ByteReader(records);
        while (reader.Remaining > 0)
        {
            var next = end.After(reader.ReadBytes(Limits.MaxRecordBytes, "the record's length"));
            if (next.Position.Revision > upTo || next.LogTime > until)
            {
                return false;
            }

            end = next;
        }

        return true;
    }

    /// <summary>False where they are of two clusters, of two histories of one, or have another past at the same revision.</summary>
    public bool MayShareLog(BackupPosition other) =>
        Cluster == other.Cluster && Position.Log == other.Position.Log && Position.History == other.Position.History
        && (Position.Revision != other.Position.Revision || Chain == other.Chain);

    /// <summary>Size of the first <paramref name="count"/> records, each with its length in front.</summary>
    public static int SizeOf(ReadOnlySpan<byte> records, long count)
    {
        var reader = new ByteReader(records);
        for (; count > 0; count--)
        {
            reader.ReadBytes(Limits.MaxRecordBytes, "the record's length");
        }

        return records.Length - reader.Remaining;
    }

    internal static BackupPosition Read(ref ByteReader reader) =>
        new(ClusterUuid.Read(reader.Take(ClusterUuid.SizeBytes)), ReadPosition(ref reader), ChainHash.Read(reader.Take(ChainHash.SizeBytes)), new(reader.ReadPosition()));

    internal void Write(ByteWriter writer)
    {
        Cluster.Write(writer.Reserve(ClusterUuid.SizeBytes));
        writer.WriteUInt32((uint)Position.Log.Value);
        Position.History.Write(writer.Reserve(HistoryId.SizeBytes));
        writer.WritePosition(Position.Revision.Value);
        Chain.Write(writer.Reserve(ChainHash.SizeBytes));
        writer.WritePosition(LogTime.Value);
    }

    private static LogPosition ReadPosition(ref ByteReader reader) =>
        new(new((int)reader.ReadUInt32()), HistoryId.Read(reader.Take(HistoryId.SizeBytes)), new(reader.ReadPosition()));
}
