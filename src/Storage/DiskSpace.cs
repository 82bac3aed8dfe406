using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>What the disk of a node still has room for.</summary>
internal enum DiskRoom
{
    Enough = 0,

    /// <summary>Nothing that adds data. Deletes, compactions and a recovery need what is left.</summary>
    DeletesOnly = 1,

    /// <summary>No client's write, except a small delete or a change of access rights.</summary>
    None = 2,
}

/// <summary>
/// The free space that a node keeps on the disk of its data directory. RocksDB needs room to give room back, and where it has none it waits without
/// an error: so new data is refused before. Any thread may ask; the disk is asked four times a second, and again whenever
/// the node has written a part of the minimum.
/// </summary>
internal sealed class DiskSpace
{
    /// <summary>Part of the disk that is kept free by default, and the most of it.</summary>
    private const int DefaultShare = 20;
    private const long MaxDefaultBytes = 512L << 20;

    /// <summary>The least of it: the transactions that one import has in flight are stored several times before they are compacted.</summary>
    private const long MinDefaultBytes = 64L << 20;

    /// <summary>Checks of the disk while the node writes <see cref="MinFreeBytes"/>: it can write that much within one period.</summary>
    private const int LooksPerMinimum = 16;

    private static readonly TimeSpan LookPeriod = TimeSpan.FromMilliseconds(250);

    private readonly NodeId _node;
    private readonly string _directory;
    private readonly Func<long>? _measure;
    private readonly TimeProvider _time;
    private long _free = long.MaxValue;
    private long _lookedAt;
    private long _writtenSince;

    /// <summary>The space that a bulk transaction waits for.</summary>
    private long _awaited;

    internal DiskSpace(string directory, NodeStoreOptions options)
    {
        _node = options.Node;
        _directory = directory;
        _measure = options.FreeBytes;
        _time = options.Time;
        var total = TotalOf(directory);
        TotalBytes = total ?? long.MaxValue;
        MinFreeBytes = options.MinFreeDiskBytes ?? DefaultMinimum(total ?? 0);
    }

    /// <summary>A very small disk keeps a third free.</summary>
    internal static long DefaultMinimum(long totalBytes) =>
        Math.Min(Math.Clamp(totalBytes / DefaultShare, MinDefaultBytes, MaxDefaultBytes), totalBytes / 3);

    /// <summary>Size of the disk when the node started; unlimited if the disk does not tell.</summary>
    internal long TotalBytes { get; }

    /// <summary>With less free space than this the node takes no new data.</summary>
    public long MinFreeBytes { get; }

    /// <summary>Bytes that the disk has left for this node, now. Throws <see cref="IOException"/> where it does not tell.</summary>
    public long FreeBytes => _measure?.Invoke() ?? LocalDisk.FreeBytes(_directory);

    /// <summary>As <see cref="FreeBytes"/>, from the last check. Never throws.</summary>
    internal long LastFreeBytes => Look();

    public DiskRoom Room
    {
        get
        {
            var free = Look();
            return free >= MinFreeBytes && Fits(Volatile.Read(ref _awaited), free) ? DiskRoom.Enough
                : free >= MinFreeBytes / 2 ? DiskRoom.DeletesOnly : DiskRoom.None;
        }
    }

    /// <summary>Why the node takes no new data, and what to do; null where it does.</summary>
    public string? Problem => Look() is var free && free < MinFreeBytes
        ? $"'{_node}' takes no new data: its disk has {free >> 20} MiB left, and MinFreeDiskBytes is {MinFreeBytes >> 20} MiB. Free disk space"
        : ProblemOf(Volatile.Read(ref _awaited));

    /// <summary>Why a bulk transaction that needs so much space does not fit; null if it does. It may use half of the minimum.</summary>
    internal string? MeasureFor(long bytes)
    {
        Volatile.Write(ref _lookedAt, 0);
        return ProblemOf(bytes);
    }

    private string? ProblemOf(long bytes) => Look() is var free && Fits(bytes, free)
        ? null
        : $"'{_node}' takes no new data: its disk has {free >> 20} MiB left, and a bulk transaction needs "
            + $"{(bytes + (MinFreeBytes / 2)) >> 20} MiB. Free disk space";

    /// <summary>If that space is missing, the disk counts as low until it is there, or until the next call. 0 asks for none.</summary>
    internal void Await(long bytes) => Volatile.Write(ref _awaited, bytes);

    private bool Fits(long bytes, long free) => bytes == 0 || free - bytes >= MinFreeBytes / 2;

    /// <summary>Counts bytes that the node has written.</summary>
    internal void OnWritten(int bytes) => Interlocked.Add(ref _writtenSince, bytes);

    /// <summary>Null if the disk does not tell.</summary>
    internal static long? TotalOf(string directory)
    {
        try
        {
            return LocalDisk.TotalBytes(directory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }

    private long Look()
    {
        var (now, last) = (_time.GetTimestamp(), Volatile.Read(ref _lookedAt));
        var hasWrittenMuch = MinFreeBytes > 0 && Volatile.Read(ref _writtenSince) > MinFreeBytes / LooksPerMinimum;
        if (last == 0 || hasWrittenMuch || _time.GetElapsedTime(last, now) >= LookPeriod)
        {
            Volatile.Write(ref _lookedAt, now);
            Volatile.Write(ref _writtenSince, 0);
            try
            {
                Volatile.Write(ref _free, FreeBytes);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // A disk that does not tell is no reason to refuse: a write finds out.
                Volatile.Write(ref _free, long.MaxValue);
            }
        }

        return Volatile.Read(ref _free);
    }
}
