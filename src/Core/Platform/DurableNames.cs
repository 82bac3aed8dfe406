using System.Runtime.InteropServices;

namespace Quicksilver.Core;

/// <summary>Makes the names in a directory survive a power cut, on Linux only. The runtime has no call for this.</summary>
internal static class DurableNames
{
    private const int ReadOnlyCloseOnExec = 0x80000;

    /// <summary>Does nothing if the file system cannot do it, as some network shares. Throws <see cref="IOException"/> if the disk fails.</summary>
    public static void Flush(string directory)
    {
        if (TryFlush(directory) is ("sync", Libc.InputOutputError))
        {
            throw new IOException($"Cannot sync the directory '{directory}': {Marshal.GetPInvokeErrorMessage(Libc.InputOutputError)}. Check its disk.");
        }
    }

    /// <summary>For the data of a node. Throws <see cref="IOException"/> for every failure.</summary>
    public static void FlushStrictly(string directory)
    {
        if (TryFlush(directory) is var (step, error))
        {
            throw new IOException($"Cannot {step} the directory '{directory}': {Marshal.GetPInvokeErrorMessage(error)}");
        }
    }

    /// <summary>What failed, or null.</summary>
    private static (string Step, int Error)? TryFlush(string directory)
    {
        if (!OperatingSystem.IsLinux())
        {
            return null;
        }

        var descriptor = Libc.Open(Libc.PathOf(directory), ReadOnlyCloseOnExec);
        if (descriptor < 0)
        {
            return ("open", Marshal.GetLastPInvokeError());
        }

        var error = Libc.FSync(descriptor) == 0 ? 0 : Marshal.GetLastPInvokeError();
        _ = Libc.Close(descriptor);
        return error == 0 ? null : ("sync", error);
    }
}
