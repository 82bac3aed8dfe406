namespace Quicksilver.Core;

/// <summary>The managed heap of the process.</summary>
internal interface IHeap
{
    /// <summary>By default, 75 % of a container's memory limit, or else the memory of the machine.</summary>
    long LimitBytes { get; }

    /// <summary>What counts against the limit: also garbage, and the unused parts of the collector's regions.</summary>
    long UsedBytes { get; }

    /// <summary>What the tables of the process are about to take.</summary>
    long ClaimedBytes { get; }

    /// <param name="bytes">Negative to give a claim back.</param>
    void Claim(long bytes);

    /// <summary>Returns <see cref="UsedBytes"/> after freeing all that can be freed, which pauses the application.</summary>
    long Collect();
}

internal sealed class ProcessHeap : IHeap
{
    private static long s_claimedBytes;

    public long ClaimedBytes => Interlocked.Read(ref s_claimedBytes);

    public long LimitBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>What was committed after the last collection, and what has been allocated since.</summary>
    public long UsedBytes
    {
        get
        {
            var last = GC.GetGCMemoryInfo();
            var allocated = GC.GetTotalMemory(forceFullCollection: false) - (last.HeapSizeBytes - last.FragmentedBytes);
            return last.TotalCommittedBytes + Math.Max(0, allocated);
        }
    }

    public void Claim(long bytes) => Interlocked.Add(ref s_claimedBytes, bytes);

    public long Collect()
    {
        // Only this mode gives free regions back at once.
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        return UsedBytes;
    }
}
