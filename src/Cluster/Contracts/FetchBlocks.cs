using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// The packed blocks of a fetch. Wanted: a count, then for each value its key with its length, the revision of its row, and its stub. Values: in the same order,
/// each with its length; 0 for one that the owner does not have. Stubs: for each key of a <see cref="GetManyRequest"/>, the revision
/// of its row and its stub. Readers throw <see cref="MalformedDataException"/>.
/// </summary>
internal static class FetchBlocks
{
    /// <summary>Most bytes of the values of one fetch: those of an answer to a read, and one more value.</summary>
    private const int MaxValuesBytes = Limits.MaxRowsBytes + Limits.MaxValueBytes;

    public static Payload PackWanted(IReadOnlyList<WantedValue> wanted)
    {
        var writer = new ByteWriter(64 * wanted.Count);
        writer.WriteVarint(wanted.Count);
        foreach (var (key, revision, stub) in wanted)
        {
            writer.WriteBytes(key.Span);
            writer.WriteVarint(revision.Value);
            stub.Write(writer);
        }

        return new(writer.WrittenMemory);
    }

    public static WantedValue[] ReadWanted(Payload block)
    {
        var reader = new ByteReader(block.Span);
        var wanted = new WantedValue[ReadBlocks.ReadKeyCount(ref reader)];
        for (var i = 0; i < wanted.Length; i++)
        {
            wanted[i] = new(Key.From(ReadBlocks.ReadKey(ref reader)), new(reader.ReadVarint()), Stub.Read(ref reader));
        }

        return Checked(wanted, ref reader);
    }

    public static Payload PackStubs(IReadOnlyList<WantedValue> wanted)
    {
        var writer = new ByteWriter(24 * wanted.Count);
        foreach (var (_, revision, stub) in wanted)
        {
            writer.WriteVarint(revision.Value);
            stub.Write(writer);
        }

        return new(writer.WrittenMemory);
    }

    public static WantedValue[] ReadWanted(GetManyRequest request)
    {
        var keys = new ByteReader(request.Keys.Span);
        var stubs = new ByteReader(request.Stubs.Span);
        var wanted = new WantedValue[ReadBlocks.ReadKeyCount(ref keys)];
        for (var i = 0; i < wanted.Length; i++)
        {
            wanted[i] = new(Key.From(ReadBlocks.ReadKey(ref keys)), new(stubs.ReadVarint()), Stub.Read(ref stubs));
        }

        keys.ExpectEnd();
        return Checked(wanted, ref stubs);
    }

    private static WantedValue[] Checked(WantedValue[] wanted, ref ByteReader reader)
    {
        reader.ExpectEnd();
        return wanted.Sum(value => (long)value.Stub.Length) <= MaxValuesBytes
            ? wanted
            : throw reader.Malformed($"a fetch asks for more than {MaxValuesBytes} bytes");
    }

    public static Payload PackValues(byte[]?[] values)
    {
        var writer = new ByteWriter(values.Sum(value => 4 + (value?.Length ?? 0)) + 8);
        foreach (var value in values)
        {
            writer.WriteBytes(value);
        }

        return new(writer.WrittenMemory);
    }

    public static byte[]?[] ReadValues(Payload block, int count)
    {
        var reader = new ByteReader(block.Span);
        var values = new byte[]?[count];
        for (var i = 0; i < count; i++)
        {
            var value = reader.ReadBytes(Limits.MaxValueBytes, "the value's length");
            values[i] = value.IsEmpty ? null : value.ToArray();
        }

        reader.ExpectEnd();
        return values;
    }
}
