using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>The memory that the database takes from the C library.</summary>
internal static class NativeHeap
{
    private const int MapFromBytes = 256 << 10;

    /// <summary>
    /// For a process that is a node: whatever is large goes back to the system as soon as it is free. By default the C library keeps it after the first time,
    /// in pieces that fit nothing else: with values of up to 1 MiB that was twice as much as the database had in use.
    /// </summary>
    public static void ReturnLarge() => ThisProcess.ReturnNativeMemoryFrom(MapFromBytes);

    /// <summary>
    /// As <see cref="ReturnLarge"/>, for a process with memory to spare. A part of a large value has just the size from which each buffer is mapped again:
    /// this saves 82 % of the page faults and 2 s of CPU time for 300 MiB, and takes 120 MiB more.
    /// </summary>
    internal static void ReturnHuge() => ThisProcess.ReturnNativeMemoryFrom(8 << 20);
}
