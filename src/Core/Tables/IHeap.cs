namespace Quicksilver.Core;

/// <summary>The managed heap of the process.</summary>
internal interface IHeap
{
    /// <summary>By default, 75 % of a container's memory limit, or else the memory of the machine.</summary>
    long LimitBytes { get; }

    /// <summary>Includes garbage.</summary>
    long UsedBytes { get; }

    /// <summary>Collects all garbage, which pauses the application.</summary>
    long MeasureLiveBytes();
}

internal sealed class ProcessHeap : IHeap
{
    public long LimitBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    public long UsedBytes => GC.GetTotalMemory(forceFullCollection: false);

    public long MeasureLiveBytes()
    {
        GC.Collect();
        return UsedBytes;
    }
}
