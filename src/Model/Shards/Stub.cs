using System.IO.Hashing;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// What a row has in place of a value that its node does not keep. Invariant: bytes from elsewhere count only if they are of the same key and
/// <see cref="Matches"/> says so. Key and revision alone do not name a value, because a restore uses revisions again.
/// </summary>
internal readonly record struct Stub(int Length, ulong Hash)
{
    public const int SizeBytes = sizeof(uint) + sizeof(ulong);

    /// <summary>A value up to this length is kept by every node: a stub would save little.</summary>
    public const int MaxKeptBytes = 64;

    public static Stub Of(ReadOnlySpan<byte> value) => new(value.Length, XxHash3.HashToUInt64(value));

    /// <summary>
    /// True if the value of such a row may be replaced. References and heads of large values are needed to judge a read, and the rows of
    /// bulk transactions to apply their commits.
    /// </summary>
    public static bool MayReplace(ReadOnlySpan<byte> key, int valueBytes, bool isReference) =>
        valueBytes > MaxKeptBytes && !isReference && !key.StartsWith(ValueKeys.Heads)
        && !BulkKeys.IsPart(key) && !key.SequenceEqual(BulkKeys.Last);

    public bool Matches(ReadOnlySpan<byte> value) => value.Length == Length && XxHash3.HashToUInt64(value) == Hash;

    public void Write(ByteWriter writer)
    {
        writer.WriteUInt32((uint)Length);
        writer.WriteUInt64(Hash);
    }

    /// <summary>Throws <see cref="MalformedDataException"/>.</summary>
    public static Stub Read(ref ByteReader reader) => reader.ReadUInt32() is var length && length <= Limits.MaxValueBytes
        ? new((int)length, reader.ReadUInt64())
        : throw reader.Malformed($"a stub stands for {length} bytes");
}
