using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Export;

/// <summary>
/// Rows in the order of their arrival: in memory while they are few, and then in a private file without a name, which no crash leaves
/// behind. All rows are appended before the first is read.
/// </summary>
/// <param name="directory">Gets the file.</param>
internal sealed class RowSpool(string directory, long memoryBytes) : IDisposable
{
    private const int BufferBytes = 64 * 1024;

    private BinaryWriter _writer = new(new MemoryStream());
    private BinaryReader? _reader;
    private long _length;

    /// <summary>Returns the place of the row.</summary>
    public long Append(Key key, Entry entry)
    {
        try
        {
            if (_writer.BaseStream is MemoryStream memory && memory.Length + entry.Value.Length > memoryBytes)
            {
                _writer = new(CreateFile());
                memory.WriteTo(_writer.BaseStream);
            }

            var place = _length;
            _writer.Write(entry.ExpiresAt?.UtcTicks ?? 0);
            _length += sizeof(long) + Write(key.Span) + Write(entry.Value.Span) + Write(entry.Metadata.Span);
            return place;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw NoRoom(e);
        }
    }

    /// <summary>The entry has no revision.</summary>
    public Row ReadAt(long place)
    {
        Seek(place);
        return Read();
    }

    public IEnumerable<Row> ReadAll()
    {
        Seek(0);
        while (_reader!.BaseStream.Position < _length)
        {
            yield return Read();
        }
    }

    public void Dispose()
    {
        try
        {
            _writer.Dispose();
        }
        catch (IOException)
        {
            // The rest of the buffer does not fit the disk, and is not needed.
        }
    }

    private FileStream CreateFile()
    {
        var path = Path.Combine(directory, $"qs-export-{Path.GetRandomFileName()}");
        var file = PrivateFiles.Open(
            path, new() { Mode = FileMode.CreateNew, Access = FileAccess.ReadWrite, Share = FileShare.Delete, BufferSize = BufferBytes });
        ServiceUser.Use(path, () => File.Delete(path));
        return file;
    }

    private int Write(ReadOnlySpan<byte> bytes)
    {
        _writer.Write(bytes.Length);
        _writer.Write(bytes);
        return sizeof(int) + bytes.Length;
    }

    private void Seek(long place)
    {
        try
        {
            // This writes the buffer.
            _writer.BaseStream.Position = place;
            _reader ??= new(_writer.BaseStream);
        }
        catch (IOException e)
        {
            throw NoRoom(e);
        }
    }

    private Row Read()
    {
        var expires = _reader!.ReadInt64();
        var (key, value, metadata) = (ReadBytes(), ReadBytes(), ReadBytes());
        return new(Key.From(key), new(value, metadata, Revision.None) { ExpiresAt = expires == 0 ? null : new(expires, TimeSpan.Zero) });
    }

    private byte[] ReadBytes() => _reader!.ReadBytes(_reader.ReadInt32());

    private IOException NoRoom(Exception cause) => new(
        $"The export needs a temporary copy of its rows in '{directory}': {cause.Message.TrimEnd('.')}. Free disk space there, or "
        + "name a file on another disk. An export to a pipe or to standard output uses the directory in TMPDIR.",
        cause);
}
