using System.Runtime.InteropServices;

namespace Quicksilver.Model;

/// <summary>
/// Appends to a file that another writer has open, on Linux only. The kernel finds the end of the file in the same step
/// as it writes, so nothing is overwritten. The runtime's append mode writes at the end that it found earlier.
/// </summary>
internal static class AtomicAppend
{
    private const int WriteOnlyAppendCloseOnExec = 0x1 | 0x400 | 0x80000;

    /// <summary>Appends some bytes several times, without a sync. Stops at the first failure, and creates no file.</summary>
    public static void TryRepeat(string path, ReadOnlySpan<byte> bytes, int times)
    {
        var descriptor = OperatingSystem.IsLinux() ? Libc.Open(Libc.PathOf(path), WriteOnlyAppendCloseOnExec) : -1;
        if (descriptor < 0)
        {
            return;
        }

        while (times > 0 && Libc.Write(descriptor, in MemoryMarshal.GetReference(bytes), (nuint)bytes.Length) == bytes.Length)
        {
            times--;
        }

        _ = Libc.Close(descriptor);
    }
}
