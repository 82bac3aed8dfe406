using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// The changes of a list that wait for their check, packed into pages. What exceeds a bulk transaction goes to a temporary file.
/// That file is private and has no name, so it ends with the process.
/// </summary>
internal sealed class HeldChanges : IDisposable
{
    private const int PageBytes = 256 * 1024;

    private readonly ByteWriter _page = new();
    private readonly List<byte[]> _pages = [];
    private readonly List<int> _spooledLengths = [];
    private FileStream? _spool;

    /// <param name="spools">True if memory is no longer the place for a page.</param>
    public ValueTask AddAsync(ListChange change, bool spools)
    {
        var mutation = change.Mutation;
        _page.WriteByte((byte)mutation.Kind);
        _page.WriteBytes(mutation.Key.Span);
        _page.WriteBytes(mutation.Value.Span);
        _page.WriteBytes(mutation.Metadata.Span);
        WriteOptional(mutation.TimeToLive?.Ticks);
        WriteOptional(change.IfRevision?.Value);
        WriteOptional(change.Expires?.UtcTicks);
        WriteOptional(change.StoredBytes);
        _page.WriteVarint(change.Line);
        _page.WriteByte((byte)change.Outcome);
        _page.WriteByte(Convert.ToByte(change.IsOrdered));
        if (_page.Length < PageBytes)
        {
            return default;
        }

        if (spools)
        {
            return SpoolAsync();
        }

        _pages.Add(_page.ToArray());
        _page.Clear();
        return default;
    }

    /// <summary>All changes in their order, a page at a time. Their values are not copied.</summary>
    public async IAsyncEnumerable<List<ListChange>> ReadAsync()
    {
        foreach (var page in _pages)
        {
            yield return Unpack(page);
        }

        var offset = 0L;
        foreach (var length in _spooledLengths)
        {
            var page = GC.AllocateUninitializedArray<byte>(length);
            _spool!.Position = offset;
            await _spool.ReadExactlyAsync(page).ConfigureAwait(false);
            offset += length;
            yield return Unpack(page);
        }

        yield return Unpack(_page.ToArray());
    }

    public void Dispose()
    {
        _pages.Clear();
        _spool?.Dispose();
    }

    private void WriteOptional(long? number) => _page.WriteVarint(number + 1 ?? 0);

    private static long? ReadOptional(ref ByteReader reader) => reader.ReadVarint() is > 0 and var number ? number - 1 : null;

    private static ReadOnlyMemory<byte> ReadSlice(byte[] page, ref ByteReader reader)
    {
        var length = reader.ReadBytes(page.Length, "the length of a field").Length;
        return page.AsMemory(reader.Offset - length, length);
    }

    private static List<ListChange> Unpack(byte[] page)
    {
        List<ListChange> changes = [];
        for (var reader = new ByteReader(page); reader.Remaining > 0;)
        {
            var kind = (MutationKind)reader.ReadByte();
            var key = Key.From(ReadSlice(page, ref reader).Span);
            var (value, metadata) = (ReadSlice(page, ref reader), ReadSlice(page, ref reader));
            TimeSpan? timeToLive = ReadOptional(ref reader) is { } ticks ? new(ticks) : null;
            changes.Add(new(ListChange.MutationOf(kind, key, value, metadata, timeToLive))
            {
                IfRevision = ReadOptional(ref reader) is { } revision ? new Revision(revision) : null,
                Expires = ReadOptional(ref reader) is { } end ? new DateTimeOffset(end, TimeSpan.Zero) : null,
                StoredBytes = (int?)ReadOptional(ref reader),
                Line = reader.ReadVarint(),
                Outcome = (RowOutcome)reader.ReadByte(),
                IsOrdered = reader.ReadByte() != 0,
            });
        }

        return changes;
    }

    private async ValueTask SpoolAsync()
    {
        try
        {
            if (_spool is null)
            {
                var path = Path.GetTempFileName();
                _spool = new(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Delete, bufferSize: 0);
                File.Delete(path);
            }

            await _spool.WriteAsync(_page.WrittenMemory).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new IOException(
                $"A list that exceeds {BatchReasons.Limit} waits for its check in a temporary file, which cannot be written: "
                + $"{e.Message.TrimEnd('.')}. Nothing was changed. Set TMPDIR (Windows: TMP) to a directory with enough space.", e);
        }

        _spooledLengths.Add(_page.Length);
        _page.Clear();
    }
}
