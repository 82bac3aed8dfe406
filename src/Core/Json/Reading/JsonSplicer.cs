using System.Buffers;
using System.Text;
using System.Text.Json;

namespace Quicksilver.Core;

/// <summary>Replaces ranges of a text, from its start to its end. It copies nothing until the first replacement.</summary>
internal ref struct JsonSplicer(ReadOnlySpan<byte> source)
{
    private readonly ReadOnlySpan<byte> _source = source;
    private byte[]? _buffer;

    /// <summary>Setting an earlier mark takes back the replacements that were made since.</summary>
    public (int Read, int Written) Mark { get; set; }

    public readonly ReadOnlySpan<byte> Source => _source;

    public void Replace(long start, long end, string text)
    {
        var kept = _source[Mark.Read..(int)start];
        var free = Reserve(kept.Length + Encoding.UTF8.GetByteCount(text));
        kept.CopyTo(free);
        Mark = ((int)end, Mark.Written + kept.Length + Encoding.UTF8.GetBytes(text, free[kept.Length..]));
    }

    /// <summary>Replaces the name or string at a reader, with its quotes.</summary>
    public void ReplaceString(scoped ref Utf8JsonReader reader, string quoted) =>
        Replace(reader.TokenStartIndex, reader.TokenStartIndex + reader.ValueSpan.Length + 2, quoted);

    /// <summary>The result is valid until the disposal.</summary>
    public ReadOnlySpan<byte> Finish()
    {
        if (_buffer is null)
        {
            return _source;
        }

        Replace(_source.Length, _source.Length, "");
        return _buffer.AsSpan(0, Mark.Written);
    }

    public void Dispose()
    {
        // The pool would keep the buffer of a large value for a long time.
        if (_buffer is { Length: <= 1 << 20 })
        {
            ArrayPool<byte>.Shared.Return(_buffer, clearArray: true);
        }

        _buffer = null;
    }

    private Span<byte> Reserve(int bytes)
    {
        if (_buffer is null || _buffer.Length - Mark.Written < bytes)
        {
            var larger = ArrayPool<byte>.Shared.Rent(Math.Max(_source.Length, Mark.Written + bytes));
            _buffer.AsSpan(0, Mark.Written).CopyTo(larger);
            Dispose();
            _buffer = larger;
        }

        return _buffer.AsSpan(Mark.Written);
    }
}
