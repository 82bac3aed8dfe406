using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// A page of a load, or changes of one revision, in the format of <see cref="ReadBlocks"/>: a count, and then the rows. A reader
/// parses these bytes directly.
/// </summary>
/// <param name="IsPage">True if it has only puts, in key order and without their states.</param>
/// <param name="IsWhole">True if it has its large values. Otherwise it may have their references.</param>
internal readonly record struct RowBlock(ReadOnlyMemory<byte> Bytes, bool IsPage, bool IsWhole)
{
    /// <summary>The same bytes after <see cref="PageCompression"/>, if they have arrived so; otherwise empty.</summary>
    public ReadOnlyMemory<byte> Compressed { get; init; }

    public int Count => new ByteReader(Bytes.Span).ReadCount(Bytes.Length, "the number of rows");

    /// <summary>Takes the first revision from the changes of an answer. False if there is none.</summary>
    public static bool TryTakeRevision(ref ReadOnlyMemory<byte> changes, out Revision revision, out RowBlock block)
    {
        (revision, block) = (default, default);
        if (changes.IsEmpty)
        {
            return false;
        }

        var reader = new ByteReader(changes.Span);
        revision = new(reader.ReadVarint());
        block = FirstOf(changes[reader.Offset..], isPage: false);
        changes = changes[(reader.Offset + block.Bytes.Length)..];
        return true;
    }

    /// <summary>The block at the start of a node's bytes. It is whole if it has no reference.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static RowBlock FirstOf(ReadOnlyMemory<byte> bytes, bool isPage)
    {
        var rows = new RowBlock(bytes, isPage, IsWhole: false).Read();
        var isWhole = true;
        while (rows.Next())
        {
            isWhole &= !rows.Row.IsReference;
        }

        return new(bytes[..rows.Offset], isPage, isWhole);
    }

    /// <param name="changes">They must have their large values.</param>
    public static RowBlock Of(IReadOnlyList<Change> changes, bool isPage = false)
    {
        var values = changes.Sum(change => change is Change.Put put ? put.Entry.Length + put.Key.Span.Length + 32L : 0);
        var writer = new ByteWriter(values < Array.MaxLength - 64 ? (int)values + 32 : throw new InsufficientMemoryException());
        writer.WriteVarint(changes.Count);
        foreach (var change in changes)
        {
            switch (change)
            {
                case Change.Put(var key, var entry) when isPage:
                    ReadBlocks.WriteScanned(writer, key.Span, ContentOf(entry));
                    break;
                case Change.Put(var key, var entry):
                    writer.WriteBytes(key.Span);
                    ReadBlocks.WriteFound(writer, ContentOf(entry));
                    break;
                case Change.Deleted(var key):
                    writer.WriteBytes(key.Span);
                    ReadBlocks.WriteWithout(writer, RowState.Absent);
                    break;
                case Change.PrefixDeleted(var prefix):
                    writer.WriteBytes(prefix.Span);
                    ReadBlocks.WriteWithout(writer, RowState.PrefixDeleted);
                    break;
            }
        }

        return new(writer.WrittenMemory, isPage, IsWhole: true);
    }

    public RowReader Read() => new(this);

    private static RowContent ContentOf(Entry entry) =>
        new(entry.Revision, new(entry.ExpiresAt?.ToUnixTimeMilliseconds() ?? 0), entry.Metadata.Span, entry.Value.Span);
}

/// <summary>Reads the rows of a <see cref="RowBlock"/>. Its spans live as long as the block's bytes.</summary>
/// <remarks>
/// The methods that run for each row of a load are optimized at once. A load is part of an application's start, during which the runtime
/// postpones that.
/// </remarks>
internal ref struct RowReader
{
    private readonly bool _isPage;
    private readonly bool _isWhole;
    private ByteReader _reader;
    private int _left;

    public RowReader(RowBlock block)
    {
        (_isPage, _isWhole) = (block.IsPage, block.IsWhole);
        _reader = new(block.Bytes.Span);
        _left = _reader.ReadCount(block.Bytes.Length, "the number of rows");
    }

    /// <summary>For a prefix delete, the prefix.</summary>
    public ReadOnlySpan<byte> Key { get; private set; }

    public RowState State { get; private set; }

    /// <summary>Only for <see cref="RowState.Found"/>.</summary>
    public RowContent Row { get; private set; }

    /// <summary>Where the next row starts.</summary>
    public readonly int Offset => _reader.Offset;

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public bool Next()
    {
        if (_left == 0)
        {
            return false;
        }

        _left--;
        RowContent row;
        if (_isPage)
        {
            Key = ReadBlocks.ReadScanned(ref _reader, out row, _isWhole);
            State = RowState.Found;
        }
        else
        {
            Key = ReadBlocks.ReadKey(ref _reader);
            State = ReadBlocks.ReadChange(ref _reader, out row, _isWhole);
        }

        Row = row;
        return true;
    }
}
