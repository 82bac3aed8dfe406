using Orleans.Serialization.Buffers;
using Orleans.Serialization.WireProtocol;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// Checks the bytes of a principal before Orleans deserializes them. Its format lets the sender name any type and nest without limit,
/// which is safe only between holders of certificates.
/// </summary>
internal static class PlainFields
{
    private const int MaxBytes = 256 * 1024, MaxDepth = 16;

    /// <summary>True if no field names its type, so that only the declared types are created. Throws for truncated bytes.</summary>
    public static bool AreAll(Payload bytes)
    {
        var reader = Reader.Create(bytes.Span, session: null!);
        var depth = 0;
        while (reader.Position < bytes.Length && bytes.Length <= MaxBytes && depth is >= 0 and <= MaxDepth)
        {
            var tag = new Tag(reader.ReadByte());
            if (tag.WireType == WireType.Extended)
            {
                depth -= tag.ExtendedWireType == ExtendedWireType.EndTagDelimited ? 1 : 0;
                continue;
            }

            // An enum names the type of its number.
            var isEnum = tag is { SchemaType: SchemaType.WellKnown, WireType: WireType.VarInt };
            if (tag.SchemaType != SchemaType.Expected && !isEnum)
            {
                return false;
            }

            _ = tag.HasExtendedFieldId ? reader.ReadVarUInt32() : 0;
            _ = isEnum ? reader.ReadVarUInt32() : 0;
            _ = tag.WireType is WireType.VarInt or WireType.Reference ? reader.ReadVarUInt64() : 0;
            depth += tag.WireType == WireType.TagDelimited ? 1 : 0;
            long length = tag.WireType switch
            {
                WireType.LengthPrefixed => reader.ReadVarUInt32(),
                WireType.Fixed32 => sizeof(int),
                WireType.Fixed64 => sizeof(long),
                _ => 0,
            };
            if (length > bytes.Length - reader.Position)
            {
                return false;
            }

            reader.Skip(length);
        }

        return depth == 0 && reader.Position == bytes.Length;
    }
}
