using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;

namespace Quicksilver.Model;

/// <summary>
/// 128 bits that name one unbroken history of the log. It changes at every restore or forced recovery, so that two positions
/// with equal revisions of different histories are never taken for the same state. Zero means "none yet".
/// </summary>
[GenerateSerializer, Immutable, Alias("qs.HistoryId")]
public readonly record struct HistoryId([property: Id(0)] ulong High, [property: Id(1)] ulong Low)
{
    /// <summary>Bytes of the binary form: two big-endian 64-bit halves, high first.</summary>
    public const int SizeBytes = 16;

    /// <summary>What the first half of a restored history begins with. The history of a new cluster is random.</summary>
    private const ulong RestoredMark = 0xffff_ffff;

    /// <summary>Stands for the history that a cluster began with, if its id is not known.</summary>
    internal static readonly HistoryId Original = new(0, 1);

    /// <summary>True for the value that means "none yet".</summary>
    public bool IsNone => High == 0 && Low == 0;

    /// <summary>True where it began with a backup of another history.</summary>
    internal bool IsRestored => High >> 32 == RestoredMark;

    /// <summary>Seconds since 1970 when a history was restored.</summary>
    internal uint RestoredAt => (uint)High;

    /// <inheritdoc cref="RestoredAt"/>
    internal DateTimeOffset RestoreTime => DateTimeOffset.FromUnixTimeSeconds(RestoredAt);

    /// <summary>The history of a hub that was restored from a backup of this one. It is later than this one, whatever the clock says.</summary>
    public HistoryId Restored(DateTimeOffset now, ulong random)
    {
        var seconds = (uint)Math.Clamp(now.ToUnixTimeSeconds(), 0, uint.MaxValue);
        return new((RestoredMark << 32) | (IsRestored ? Math.Max(seconds, RestoredAt + 1) : seconds), random);
    }

    /// <summary>
    /// True where this history was restored in the place of <paramref name="other"/>, of the same cluster: whoever has the other one follows it. Never
    /// true both ways.
    /// </summary>
    public bool Replaces(HistoryId other) => IsRestored && (!other.IsRestored || RestoredAt > other.RestoredAt);

    /// <summary>True if both name the same history of one cluster, which has only one that was not restored.</summary>
    internal bool IsSameAs(HistoryId other) => IsRestored || other.IsRestored ? this == other : IsNone == other.IsNone;

    /// <summary>Reads the binary form from the first 16 bytes of <paramref name="source"/>.</summary>
    public static HistoryId Read(ReadOnlySpan<byte> source) =>
        new(BinaryPrimitives.ReadUInt64BigEndian(source), BinaryPrimitives.ReadUInt64BigEndian(source[8..]));

    /// <summary>Reads what <see cref="ToString"/> writes.</summary>
    internal static bool TryParse(string text, out HistoryId history)
    {
        Span<byte> bytes = stackalloc byte[SizeBytes];
        var isValid = text.Length == 2 * SizeBytes && Convert.FromHexString(text, bytes, out _, out _) == OperationStatus.Done;
        history = isValid ? Read(bytes) : default;
        return isValid;
    }

    /// <summary>Writes the binary form to the first 16 bytes of <paramref name="destination"/>.</summary>
    public void Write(Span<byte> destination)
    {
        BinaryPrimitives.WriteUInt64BigEndian(destination, High);
        BinaryPrimitives.WriteUInt64BigEndian(destination[8..], Low);
    }

    /// <summary>32 lower-case hexadecimal digits.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{High:x16}{Low:x16}");
}
