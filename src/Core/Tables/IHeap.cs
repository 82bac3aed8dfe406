namespace Quicksilver.Core;

/// <summary>The managed heap of the process.</summary>
internal interface IHeap
{
    /// <summary>By default, 75 % of a container's memory limit, or else the memory of the machine.</summary>
    long LimitBytes { get; }

    /// <summary>Includes garbage.</summary>
    long UsedBytes { get; }

    /// <summary>What the tables of the process are about to take.</summary>
    long ClaimedBytes { get; }

    /// <param name="bytes">Negative to give a claim back.</param>
    void Claim(long bytes);

    /// <summary>Collects all garbage, which pauses the application.</summary>
    long MeasureLiveBytes();
}

internal sealed class ProcessHeap : IHeap
{
    private static long s_claimedBytes;

    public long ClaimedBytes => Interlocked.Read(ref s_claimedBytes);

    public long LimitBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    public long UsedBytes => GC.GetTotalMemory(forceFullCollection: false);

    public void Claim(long bytes) => Interlocked.Add(ref s_claimedBytes, bytes);

    public long MeasureLiveBytes()
    {
        GC.Collect();
        return UsedBytes;
    }
}
