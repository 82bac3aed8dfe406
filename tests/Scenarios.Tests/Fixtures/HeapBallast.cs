using System.Runtime.CompilerServices;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Each silo that starts repeats full garbage collections until the heap changes by less than 5 %, which takes long while other tests
/// allocate. With these arrays in the heap, one collection is enough. Nothing writes to them, so they take no physical memory.
/// </summary>
internal static class HeapBallast
{
    private const int ArrayBytes = 1 << 30;
    private const int MaxArrays = 5;

    private static readonly List<byte[]> s_arrays = [];

    [ModuleInitializer]
    internal static void Allocate()
    {
        // In a container they count against the limit of the heap.
        var count = Math.Min(MaxArrays, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4 / ArrayBytes);
        while (s_arrays.Count < count)
        {
            // Pinned arrays have a heap of their own, so large garbage is collected as often as without them.
            s_arrays.Add(GC.AllocateUninitializedArray<byte>(ArrayBytes, pinned: true));
        }
    }
}
