using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>One part of a committed bulk transaction.</summary>
/// <param name="Revision">The revision whose record has the part.</param>
/// <param name="Hash">The XxHash3-64 of the value of its row.</param>
internal readonly record struct ListedPart(Revision Revision, ulong Hash, Key FirstKey);

/// <summary>What the record of a bulk transaction has in place of its changes (docs/internals/log-format.md).</summary>
/// <param name="Bytes">The size of all parts together.</param>
/// <param name="Parts">At least one, in key order.</param>
internal sealed record BulkManifest(ValueId Upload, int Puts, int Deletes, int Bytes, Key LastKey, IReadOnlyList<ListedPart> Parts)
{
    /// <summary>The log time from the earliest part to the commit. Times to live count from that part.</summary>
    public TimeSpan Age { get; init; }

    public Key FirstKey => Parts[0].FirstKey;

    /// <summary>Throws <see cref="MalformedDataException"/>.</summary>
    public static BulkManifest Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var upload = ValueId.Read(reader.Take(ValueId.SizeBytes));
        var puts = reader.ReadCount(Limits.MaxBulkMutations, "the number of puts");
        var deletes = reader.ReadCount(Limits.MaxBulkMutations - puts, "the number of deletes");
        var size = reader.ReadCount(Limits.MaxUploadBytes, "the size of the parts");
        var age = TimeSpan.FromMilliseconds(reader.ReadCount(int.MaxValue, "the age of the upload"));
        var last = Key.From(MutationFormat.ReadKey(ref reader));
        var parts = new ListedPart[reader.ReadCount(Limits.MaxBulkParts, "the number of parts")];
        for (var i = 0; i < parts.Length; i++)
        {
            parts[i] = new(new(reader.ReadVarint()), reader.ReadUInt64(), Key.From(MutationFormat.ReadKey(ref reader)));
        }

        reader.ExpectEnd();
        return parts.Length > 0
            ? new(upload, puts, deletes, size, last, parts) { Age = age }
            : throw reader.Malformed("a bulk transaction has no part");
    }

    public byte[] ToBytes()
    {
        var writer = new ByteWriter();
        Upload.Write(writer.Reserve(ValueId.SizeBytes));
        writer.WriteVarint(Puts);
        writer.WriteVarint(Deletes);
        writer.WriteVarint(Bytes);
        writer.WriteVarint((long)Age.TotalMilliseconds);
        writer.WriteBytes(LastKey.Span);
        writer.WriteVarint(Parts.Count);
        foreach (var part in Parts)
        {
            writer.WriteVarint(part.Revision.Value);
            writer.WriteUInt64(part.Hash);
            writer.WriteBytes(part.FirstKey.Span);
        }

        return writer.ToArray();
    }

    /// <summary>True if the key is between the first and the last key, so that the transaction may have changed it.</summary>
    public bool Spans(ReadOnlySpan<byte> key) => key.SequenceCompareTo(FirstKey.Span) >= 0 && key.SequenceCompareTo(LastKey.Span) <= 0;

    /// <summary>True if the transaction may have changed a key with the prefix.</summary>
    public bool Overlaps(ReadOnlySpan<byte> prefix) => Spans(prefix) || FirstKey.Span.StartsWith(prefix);

    /// <summary>The index of the only part that can have the key.</summary>
    public int FindPart(ReadOnlySpan<byte> key)
    {
        var (first, end) = (1, Parts.Count);
        while (first < end)
        {
            var middle = (first + end) / 2;
            (first, end) = Parts[middle].FirstKey.Span.SequenceCompareTo(key) <= 0 ? (middle + 1, end) : (first, middle);
        }

        return first - 1;
    }
}
