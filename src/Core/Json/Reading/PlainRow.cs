using System.Runtime.CompilerServices;

namespace Quicksilver.Core;

/// <summary>
/// Recognises the commonest value that needs no rewriting, faster than a JSON reader: a flat object without
/// spaces, whose names are those of the first row. It need not find malformed JSON, because the serializer reads it next.
/// </summary>
internal static class PlainRow
{
    /// <summary>True if <see cref="JsonNormalizer"/> would leave the value as it is. Only then does the census get it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static bool Is(ReadOnlySpan<byte> json, ObjectShape shape, PropertyCensus? census)
    {
        var known = shape.KnownNames;
        var count = shape.Discriminator is null && json.StartsWith((byte)'{') ? CountProperties(json[1..], known, shape.NeededCount) : 0;
        if (count > 0 && census?.Visit(shape) is { } tally)
        {
            foreach (var (_, name) in known[..count])
            {
                tally.Add(name);
            }
        }

        return count > 0;
    }

    /// <summary>Returns 0 if the object is not plain.</summary>
    /// <param name="needed">An object that lacks a needed property is not plain, because the normalizer must check its names.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static int CountProperties(ReadOnlySpan<byte> rest, ReadOnlySpan<(byte[] Bytes, StoredName Name)> known, int needed)
    {
        for (var i = 0; i < known.Length; i++)
        {
            var (bytes, name) = known[i];
            if (name.Fit is not (NameFit.Exact or NameFit.None) || !rest.StartsWith((byte)'"') || !rest[1..].StartsWith(bytes)
                || rest[(bytes.Length + 1)..] is not [(byte)'"', (byte)':', .. var value])
            {
                return 0;
            }

            needed -= name.Property is { IsNeeded: true } ? 1 : 0;
            var length = LengthOf(value, name.Property?.Shape ?? JsonShape.Unknown);
            if (length <= 0 || value[length..] is not [(byte)',', .. var next])
            {
                return length > 0 && needed == 0 && value[length..] is [(byte)'}'] ? i + 1 : 0;
            }

            rest = next;
        }

        return 0;
    }

    /// <summary>The length of the first value, if that is plain. Otherwise the result is not positive.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static int LengthOf(ReadOnlySpan<byte> json, JsonShape shape)
    {
        switch (json)
        {
            case [(byte)'"', .. var text] when shape is { Cell: null, IsComposite: false }:
                var end = text.IndexOfAny((byte)'"', (byte)'\\');
                return end >= 0 && text[end] == '"' ? end + 2 : 0;
            case [(byte)'t' or (byte)'f' or (byte)'n', ..]:
                return json.IndexOfAnyExceptInRange((byte)'a', (byte)'z');
            default:
                // A fraction may need rewriting only for an integer.
                var first = shape.Cell is NumberCell { IsInteger: false } ? (byte)'-' : (byte)'0';
                return shape.Cell is BooleanCell ? 0 : json.IndexOfAnyExceptInRange(first, (byte)'9');
        }
    }
}
