using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// The stored bytes of a table's rows, for its cache file: compressed pages in key order, and the changes that they lack so far. A table
/// keeps only parsed values, from which it could not write the file. The table's loop adds, and one other thread writes.
/// </summary>
internal sealed class CachedRows
{
    private readonly Lock _gate = new();
    private readonly List<RowBlock> _unpublished = [];

    // Under the lock.
    private List<RowBlock> _published = [];
    private WatchCursor _cursor;

    // Of the loop until the first publication, and then of the writer. Null after a merge has failed.
    private List<CachedPage>? _pages = [];

    public static CachedTable Read(BinaryReader file)
    {
        var cursor = WatchCursor.TryParse(file.ReadString(), out var parsed) ? parsed : throw new InvalidDataException("It is corrupted.");
        var pages = new (int RawLength, byte[] Compressed)[file.ReadInt32()];
        for (var i = 0; i < pages.Length; i++)
        {
            pages[i] = (file.ReadInt32(), file.ReadBytes(file.ReadInt32()));
        }

        return new(cursor, pages);
    }

    /// <inheritdoc cref="IFollowedRows.Prepare"/>
    public Action Prepare(RowBlock page)
    {
        var cached = page.Count == 0 ? null : CachedPage.Of(page);
        return () => _pages!.AddRange(cached is null ? [] : [cached]);
    }

    public void Apply(RowBlock changes) => _unpublished.Add(changes with { Bytes = changes.Bytes.ToArray() });

    /// <summary>The next file has all changes so far. True if there were new ones.</summary>
    public bool Publish(WatchCursor cursor)
    {
        var hasChanged = _unpublished.Count > 0;
        lock (_gate)
        {
            _published.AddRange(_pages is null ? [] : _unpublished);
            _cursor = cursor;
        }

        _unpublished.Clear();
        return hasChanged;
    }

    /// <summary>Brings the pages up to the last publication. It is the <see cref="CacheContent"/> of the table.</summary>
    public Action<BinaryWriter> Merge()
    {
        List<RowBlock> changes;
        WatchCursor cursor;
        lock (_gate)
        {
            (changes, cursor, _published) = (_published, _cursor, []);
        }

        try
        {
            _pages = _pages is null ? throw new IOException("An earlier write has run out of memory.") : new PageMerge(changes).Run(_pages);
            return file => Write(file, cursor);
        }
        catch (OutOfMemoryException)
        {
            // The changes are lost, so these pages must never reach a file again.
            _pages = null;
            throw;
        }
    }

    private void Write(BinaryWriter file, WatchCursor cursor)
    {
        file.Write(cursor.ToString());
        file.Write(_pages!.Count);
        foreach (var page in _pages)
        {
            file.Write(page.RawLength);
            file.Write(page.Compressed.Length);
            file.Write(page.Compressed.Span);
        }
    }
}

/// <summary>The content of a table's cache file.</summary>
internal sealed record CachedTable(WatchCursor Cursor, (int RawLength, byte[] Compressed)[] Pages);

/// <summary>A page with at least one row, and with its large values.</summary>
internal sealed record CachedPage(Key First, ReadOnlyMemory<byte> Compressed, int RawLength)
{
    public static CachedPage Of(RowBlock page)
    {
        var rows = page.Read();
        rows.Next();
        return new(Key.From(rows.Key), page.Compressed.IsEmpty ? PageCompression.Compress(page.Bytes.Span) : page.Compressed, page.Bytes.Length);
    }

    /// <param name="buffer">Loses its content, and has the block until its next use.</param>
    public RowBlock Open(ByteWriter buffer)
    {
        buffer.Clear();
        PageCompression.Decompress(Compressed.Span, buffer.Reserve(RawLength));
        return new(buffer.WrittenMemory, IsPage: true, IsWhole: true);
    }
}
