using System.IO.Hashing;

namespace Quicksilver.Core;

/// <summary>Equal for rows that mean the same to readers.</summary>
internal static class ContentHash
{
    public const ulong Absent = 0;

    public static ulong Of(ReadOnlySpan<byte> value, ReadOnlySpan<byte> metadata) => With(XxHash3.HashToUInt64(value), metadata);

    public static ulong Of(ValueReference value, ReadOnlySpan<byte> metadata) => With(value.Hash.Low, metadata);

    /// <summary>For the state, which callers can read who may not read the value: too short to confirm a guessed secret.</summary>
    public static int Shorten(ulong hash) => hash == Absent ? -1 : (int)(hash >> 48);

    private static ulong With(ulong value, ReadOnlySpan<byte> metadata) =>
        XxHash3.HashToUInt64(ApplyMarks.Without(metadata), unchecked((long)value)) | 1;
}
