using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>The metadata of a part's row: when and by which guards it was judged, and which of them its writer has overridden.</summary>
/// <param name="GuardsHash">0 if the keyspace had no guards.</param>
internal readonly record struct PartVerdict(LogTime At, ulong GuardsHash, GuardKind Overridden)
{
    public static PartVerdict Read(ReadOnlySpan<byte> metadata)
    {
        var reader = new ByteReader(metadata);
        return new(new(reader.ReadPosition()), reader.ReadUInt64(), (GuardKind)reader.ReadByte());
    }

    public byte[] ToBytes()
    {
        var writer = new ByteWriter(32);
        writer.WritePosition(At.Value);
        writer.WriteUInt64(GuardsHash);
        writer.WriteByte((byte)Overridden);
        return writer.ToArray();
    }
}
