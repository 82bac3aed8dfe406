using System.Globalization;
using Microsoft.Extensions.Logging;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// Divides the memory of a container, in one place: .NET's heap gets what the nodes of the process need nowhere else. By itself .NET would let the heap
/// have three quarters, and the system ends a process that needs more than there is.
/// </summary>
internal sealed partial class MemoryPlan
{
    /// <summary>Code, threads, and <c>qs</c> if somebody runs it in the container.</summary>
    private const long ProgramBytes = 128L << 20;

    /// <summary>Of a node, beside its block cache: memtables, compactions, rows that are being read. Measured, docs/internals/profiles.md.</summary>
    private const long DatabaseBytes = 224L << 20;

    /// <summary>From 2 GiB on the C library keeps free buffers (<see cref="NativeHeap.ReturnHuge"/>). A little less, because the limit is known only rounded.</summary>
    private const long RoomyBytes = (2L << 30) - (16L << 20);

    private const long KeptBufferBytes = 128L << 20;

    /// <summary>With less, large values and many callers at once may find no memory.</summary>
    private const long MinHeapBytes = 256L << 20;

    /// <summary>Free native memory takes about one part in so many of <see cref="AvailableBytes"/> at most.</summary>
    private const int FreeShare = 32;

    private static NativeTrimmer? s_trimmer;

    /// <summary>Memory of the container, or of the machine where the container has no limit.</summary>
    public static long AvailableBytes { get; } = ReadAvailable();

    /// <summary>What the container may have.</summary>
    public required long TotalBytes { get; init; }

    /// <summary>For block caches, rows that are not in table files yet, and the program.</summary>
    public required long NativeBytes { get; init; }

    /// <summary>Most that the heap may have.</summary>
    public required long HeapBytes { get; init; }

    /// <summary>It does not fit, or leaves the heap too little.</summary>
    public bool IsTight => HeapBytes < MinHeapBytes || NativeBytes + HeapBytes > TotalBytes;

    /// <param name="heapBytes">What somebody has set for the heap; null for the rest.</param>
    public static MemoryPlan Divide(long totalBytes, IEnumerable<NodeSettings> nodes, long? heapBytes = null)
    {
        var native = ProgramBytes + (totalBytes >= RoomyBytes ? KeptBufferBytes : 0) + nodes.Sum(node => node.BlockCacheBytes + DatabaseBytes);

        // Never more than .NET would let it have: files need memory, too. A node that has too little runs all the same, as long as little is asked of it.
        var rest = Math.Clamp(totalBytes - native, MinHeapBytes / 2, Math.Max(DefaultHeapBytes(totalBytes), MinHeapBytes / 2));
        return new() { TotalBytes = totalBytes, NativeBytes = native, HeapBytes = heapBytes ?? rest };
    }

    /// <summary>Bounds the heap of this process, and what lies idle beside it. A limit that was set for the heap counts. Null where the process has neither that nor a container with a limit.</summary>
    public static MemoryPlan? Apply(IReadOnlyList<NodeSettings> nodes)
    {
        if (AvailableBytes >= RoomyBytes)
        {
            NativeHeap.ReturnHuge();
        }
        else
        {
            NativeHeap.ReturnLarge();
        }

        s_trimmer ??= new(AvailableBytes / FreeShare, TimeProvider.System);
        var heap = Setting("GCHeapHardLimit");
        if (heap == 0)
        {
            return null;
        }

        var isOwn = Setting("GCHeapHardLimitPercent") == 0 && Math.Abs(heap - DefaultHeapBytes(AvailableBytes)) < 1 << 20;
        var plan = Divide(AvailableBytes, nodes, isOwn ? null : heap);
        if (isOwn)
        {
            AppContext.SetData("GCHeapHardLimit", (ulong)plan.HeapBytes);
            GC.RefreshMemoryLimit();
        }

        return plan;
    }

    /// <summary>Says what does not fit.</summary>
    public void Warn(ILogger logger) =>
        LogTight(logger, TotalBytes >> 20, HeapBytes >> 20, NativeBytes >> 20, (NativeBytes + Math.Max(HeapBytes, MinHeapBytes)) >> 20);

    /// <summary>What .NET lets the heap have in a container.</summary>
    private static long DefaultHeapBytes(long totalBytes) => totalBytes * 3 / 4;

    /// <summary>.NET does not tell it, but the part of it from which on it collects harder.</summary>
    private static long ReadAvailable() => GC.GetGCMemoryInfo().HighMemoryLoadThresholdBytes * 100 / Setting("GCHighMemPercent");

    private static long Setting(string name) => Convert.ToInt64(GC.GetConfigurationVariables()[name], CultureInfo.InvariantCulture);

    [LoggerMessage(1, LogLevel.Warning, "The container has {Total} MiB of memory, but the node may need {Heap} MiB for its heap and {Native} MiB beside it. Raise the limit to {Enough} MiB, or lower Limits:BlockCacheBytes")]
    private static partial void LogTight(ILogger logger, long total, long heap, long native, long enough);
}
