using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using System.Text;

namespace Quicksilver.Client;

/// <summary>Makes the names in a directory survive a power cut. The runtime has no call for this.</summary>
[SuppressMessage("Interoperability", "SYSLIB1054", Justification = "Generated calls need unsafe code, which this package does not allow.")]
internal static class DurableNames
{
    private const int ReadOnlyCloseOnExec = 0x80000;
    private const int InputOutputError = 5;

    /// <summary>Does nothing if the system or file system cannot do it, as some network shares. Throws <see cref="IOException"/> if the disk fails.</summary>
    public static void Flush(string directory)
    {
        if (OperatingSystem.IsLinux() && Open(Encoding.UTF8.GetBytes(directory + '\0'), ReadOnlyCloseOnExec) is >= 0 and var descriptor)
        {
            var error = FSync(descriptor) == 0 ? 0 : Marshal.GetLastPInvokeError();
            _ = Close(descriptor);
            if (error == InputOutputError)
            {
                throw new IOException($"Cannot sync the directory '{directory}': {Marshal.GetPInvokeErrorMessage(error)}. Check its disk.");
            }
        }
    }

    [DllImport("libc", EntryPoint = "open")]
    private static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static extern int FSync(int descriptor);

    [DllImport("libc", EntryPoint = "close")]
    private static extern int Close(int descriptor);
}
