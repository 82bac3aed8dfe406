using Orleans.Serialization.Buffers;
using Orleans.Serialization.WireProtocol;
using Quicksilver.Core;

namespace Quicksilver.Api;

/// <summary>
/// Checks the bytes of a caller before Orleans deserializes them. Its format lets the sender name any type and nest without limit.
/// </summary>
internal static class PlainFields
{
    private const int MaxBytes = 256 * 1024, MaxDepth = 16;

    /// <summary>True if no field names its type, so that only the declared types are created. Throws for truncated bytes.</summary>
    public static bool AreAll(Payload bytes)
    {
        var reader = Reader.Create(bytes.Span, session: null!);
        while (bytes.Length <= MaxBytes && reader.Position < bytes.Length)
        {
            if (!TrySkip(ref reader, depth: 0))
            {
                return false;
            }
        }

        return reader.Position == bytes.Length;
    }

    /// <summary>Skips one field, or the rest of the objects that are open. False if it is not plain. Throws for truncated bytes.</summary>
    /// <param name="depth">The number of objects whose start was read.</param>
    /// <param name="takesText">Whether a string or another value with a length may name its built-in type.</param>
    public static bool TrySkip<TInput>(ref Reader<TInput> reader, int depth, bool takesText = false)
    {
        do
        {
            var tag = new Tag(reader.ReadByte());
            if (tag.WireType == WireType.Extended)
            {
                depth -= tag.ExtendedWireType == ExtendedWireType.EndTagDelimited ? 1 : 0;
                continue;
            }

            // An enum names the type of its number.
            var isBuiltIn = tag.SchemaType == SchemaType.WellKnown
                && (tag.WireType == WireType.VarInt || (takesText && tag.WireType != WireType.TagDelimited));
            if (tag.SchemaType != SchemaType.Expected && !isBuiltIn)
            {
                return false;
            }

            _ = tag.HasExtendedFieldId ? reader.ReadVarUInt32() : 0;
            _ = isBuiltIn ? reader.ReadVarUInt32() : 0;
            _ = tag.WireType is WireType.VarInt or WireType.Reference ? reader.ReadVarUInt64() : 0;
            depth += tag.WireType == WireType.TagDelimited ? 1 : 0;
            long length = tag.WireType switch
            {
                WireType.LengthPrefixed => reader.ReadVarUInt32(),
                WireType.Fixed32 => sizeof(int),
                WireType.Fixed64 => sizeof(long),
                _ => 0,
            };
            if (length > reader.Length - reader.Position)
            {
                return false;
            }

            reader.Skip(length);
        }
        while (depth is > 0 and <= MaxDepth && reader.Position < reader.Length);

        return depth == 0;
    }
}
