using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using Quicksilver.Core;

namespace Quicksilver.Storage.Native;

/// <summary>
/// Builds RocksDB's serialized write batch in managed memory, so that a batch of any size costs one native call instead of one
/// per row. Source of the format: db/write_batch.cc (sequence, count, then tagged records).
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Clear frees the native batch, and so does its finalizer.")]
internal sealed class WriteBatchBuilder
{
    private const int HeaderBytes = 12;
    private const byte TagDelete = 0x04;
    private const byte TagPut = 0x05;
    private const byte TagDeleteRange = 0x0E;

    /// <summary>Of a large batch, this much is collected before it moves to <see cref="_native"/>.</summary>
    private const int MoveBytes = 64 * 1024;

    private readonly ByteWriter _writer = new(64 * 1024);
    private int _count;

    /// <summary>The earlier rows of a large batch; null for other batches.</summary>
    private NativeBatch? _native;
    private int _movedBytes;

    public WriteBatchBuilder() => Clear();

    /// <summary>The whole batch, unless it is a large one; valid until the next change.</summary>
    public ReadOnlySpan<byte> Bytes
    {
        get
        {
            BinaryPrimitives.WriteInt32LittleEndian(_writer.Written(8, 4), _count);
            return _writer.WrittenSpan;
        }
    }

    public int Length => _movedBytes + _writer.Length;

    public int Count => _count;

    public void Clear()
    {
        _native?.Dispose();
        (_native, _movedBytes) = (null, 0);
        _writer.Clear();
        _writer.Reserve(HeaderBytes).Clear();
        _count = 0;
    }

    /// <summary>
    /// Makes this a large batch, with so many more bytes. Its rows go to RocksDB's memory as they come, so that they are there only once.
    /// <see cref="Clear"/> frees that memory.
    /// </summary>
    public void Expect(Database database, int bytes) => _native ??= new(database, Length + bytes);

    /// <summary>The whole batch if it is a large one; else null.</summary>
    public NativeBatch? Large()
    {
        MoveRows(from: 0);
        return _native;
    }

    /// <summary>Starts a put and returns the span of the key, to fill at once; the value's bytes must follow through <see cref="Value"/>.</summary>
    public Span<byte> BeginPut(uint family, int keyLength)
    {
        MoveRows(from: MoveBytes);
        _count++;
        _writer.WriteByte(TagPut);
        _writer.WriteVarint(family);
        _writer.WriteVarint(keyLength);
        return _writer.Reserve(keyLength);
    }

    /// <summary>The writer, positioned after the length of the value: the caller writes exactly <paramref name="valueLength"/> bytes.</summary>
    public ByteWriter Value(int valueLength)
    {
        _writer.WriteVarint(valueLength);
        return _writer;
    }

    public void Put(uint family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        key.CopyTo(BeginPut(family, key.Length));
        Value(value.Length).WriteRaw(value);
    }

    /// <summary>A delete; returns the span of the key, to fill at once.</summary>
    public Span<byte> Delete(uint family, int keyLength)
    {
        MoveRows(from: MoveBytes);
        _count++;
        _writer.WriteByte(TagDelete);
        _writer.WriteVarint(family);
        _writer.WriteVarint(keyLength);
        return _writer.Reserve(keyLength);
    }

    /// <summary>Deletes all keys in [start, end).</summary>
    public void DeleteRange(uint family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        _count++;
        _writer.WriteByte(TagDeleteRange);
        _writer.WriteVarint(family);
        _writer.WriteBytes(start);
        _writer.WriteBytes(end);
    }

    private void MoveRows(int from)
    {
        if (_native is null || _writer.Length < from)
        {
            return;
        }

        for (var reader = new ByteReader(_writer.WrittenSpan[HeaderBytes..]); reader.Remaining > 0;)
        {
            var (tag, family) = (reader.ReadByte(), (uint)reader.ReadVarint());
            var key = reader.Take((int)reader.ReadVarint());
            if (tag == TagDelete)
            {
                _native.Delete(family, key);
            }
            else if (tag == TagPut)
            {
                _native.Put(family, key, reader.Take((int)reader.ReadVarint()));
            }
            else
            {
                _native.DeleteRange(family, key, reader.Take((int)reader.ReadVarint()));
            }
        }

        _movedBytes += _writer.Length - HeaderBytes;
        _writer.Truncate(HeaderBytes);
    }
}
