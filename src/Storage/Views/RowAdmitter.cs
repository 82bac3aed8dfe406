using System.Buffers.Binary;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// Brings rows into the <see cref="RowCache"/> for readers that must not allocate. They only note a key; a timer reads the noted rows and offers them. That also
/// bounds the garbage that reads of more rows than the cache holds can cause. While the cache has room, rows stay and make no garbage, so
/// the timer runs as often as it can. Safe for concurrent use.
/// </summary>
internal sealed class RowAdmitter : IDisposable
{
    /// <summary>Of the keys of one period. Further ones are noted when they are read again.</summary>
    private const int BufferBytes = 16 << 10;

    private const int FillingRows = 8;

    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(100);

    /// <summary>Instead of <see cref="Period"/>, while the cache has room and readers miss many rows.</summary>
    public static readonly TimeSpan FillPeriod = TimeSpan.FromMilliseconds(1);

    private readonly NodeStore _store;
    private readonly BackgroundLoop _loop;
    private readonly Lock _gate = new();

    // Each key with its keyspace, after its length.
    private readonly byte[] _noted = new byte[BufferBytes];
    private volatile int _length;

    public RowAdmitter(NodeStore store, TimeProvider time)
    {
        _store = store;
        _loop = new(LoopKind.RowCache, Period, time);
        _loop.Start(store.Loops, Period, _ => new(Admit()));
    }

    /// <summary>Never waits.</summary>
    public void Note(ReadOnlySpan<byte> dataKey)
    {
        var bytes = sizeof(ushort) + dataKey.Length;
        if (_length + bytes > BufferBytes || !_gate.TryEnter())
        {
            return;
        }

        if (_length + bytes <= BufferBytes)
        {
            BinaryPrimitives.WriteUInt16LittleEndian(_noted.AsSpan(_length), (ushort)dataKey.Length);
            dataKey.CopyTo(_noted.AsSpan(_length + sizeof(ushort)));
            _length += bytes;
        }

        _gate.Exit();
    }

    /// <summary>Returns the time until the next call.</summary>
    private TimeSpan Admit()
    {
        if (_length == 0)
        {
            return Period;
        }

        lock (_gate)
        {
            try
            {
                return Offer(_noted.AsSpan(0, _length)) ? FillPeriod : Period;
            }
            catch (Exception e) when (e is StorageException or ObjectDisposedException)
            {
                // Whoever reads the row hears of its damage, and a store that has closed needs no cache.
                return Period;
            }
            finally
            {
                _length = 0;
            }
        }
    }

    /// <summary>Returns whether the cache is filling quickly: it has grown by many rows, and still has room.</summary>
    private bool Offer(ReadOnlySpan<byte> noted)
    {
        using var view = _store.AcquireView();
        var before = view.Database.Hot.Count;
        while (!noted.IsEmpty)
        {
            var dataKey = noted.Slice(sizeof(ushort), BinaryPrimitives.ReadUInt16LittleEndian(noted));
            noted = noted[(sizeof(ushort) + dataKey.Length)..];
            var hash = RowCache.HashOf(dataKey);
            if (!view.Database.Hot.Find(dataKey, hash, view.Position.Revision).Found)
            {
                using var row = Pinned.Get(view.Database, view.ReadOptions, ColumnFamily.Data, dataKey);
                if (row.Found)
                {
                    view.Database.Hot.Offer(dataKey, hash, row.Bytes, view.Position.Revision);
                }
            }
        }

        return view.Database.Hot is { HasRoom: true } hot && hot.Count - before >= FillingRows;
    }

    public void Dispose() => _loop.Dispose();
}
