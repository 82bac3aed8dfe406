using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Apply;

/// <summary>What the last run has done with a key.</summary>
/// <param name="Value">See <see cref="ValueOf"/>; 0 if the key was removed from the files.</param>
/// <param name="Input">As <see cref="Core.ApplyMark.Input"/>.</param>
internal readonly record struct AppliedKey(uint Value, string Input)
{
    public bool IsRemoved => Value == 0;

    /// <param name="hash">As a mark has it.</param>
    public static uint ValueOf(string hash) => Math.Max(1, Convert.ToUInt32(hash[..8], 16));
}

/// <summary>The value of one of the <see cref="InventoryRows"/>, by the hashes of the keys (docs/internals/log-format.md).</summary>
internal static class InventoryRow
{
    private const byte Version = 1;

    /// <summary>The latest removals stay, about 10,000 in all rows. So an input that replaces its keys daily does not grow it.</summary>
    private const int MaxRemoved = 320;

    /// <summary>In the order of their last change. Throws <see cref="MalformedDataException"/>.</summary>
    public static List<KeyValuePair<ulong, AppliedKey>> Read(ReadOnlySpan<byte> value)
    {
        var (items, inputs) = (new List<KeyValuePair<ulong, AppliedKey>>(), new List<string>());
        var reader = new ByteReader(value);
        if (reader.ReadByte() != Version)
        {
            throw new MalformedDataException("Its version is unknown.");
        }

        while (reader.Remaining > 0)
        {
            var (key, applied, input) = (reader.ReadUInt64(), reader.ReadUInt32(), reader.ReadCount(inputs.Count, "the input"));
            if (input == inputs.Count)
            {
                inputs.Add(Encoding.UTF8.GetString(reader.ReadBytes(Limits.MaxMetadataBytes, "the input")));
            }

            items.Add(new(key, new(applied, inputs[input])));
        }

        return items;
    }

    public static ReadOnlyMemory<byte> Write(List<KeyValuePair<ulong, AppliedKey>> items)
    {
        var (writer, inputs) = (new ByteWriter(), new Dictionary<string, int>());
        var forgotten = items.Count(item => item.Value.IsRemoved) - MaxRemoved;
        writer.WriteByte(Version);
        foreach (var (key, applied) in items)
        {
            if (applied.IsRemoved && forgotten-- > 0)
            {
                continue;
            }

            var isNew = inputs.TryAdd(applied.Input, inputs.Count);
            writer.WriteUInt64(key);
            writer.WriteUInt32(applied.Value);
            writer.WriteVarint(inputs[applied.Input]);
            if (isNew)
            {
                writer.WriteBytes(Encoding.UTF8.GetBytes(applied.Input));
            }
        }

        return writer.WrittenMemory;
    }
}
