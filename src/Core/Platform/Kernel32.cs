using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;

namespace Quicksilver.Core;

/// <summary>The calls into Windows. A caller checks the system first.</summary>
[SuppressMessage("Interoperability", "SYSLIB1054", Justification = "Generated calls need unsafe code, which this package does not allow.")]
internal static class Kernel32
{
    public const int StandardOutput = -11;

    public const int SharingViolation = 32;
    public const int LockViolation = 33;
    public const int HandleDiskFull = 39;
    public const int BrokenPipe = 109;
    public const int DiskFull = 112;
    public const int PipeClosing = 232;
    public const int PipeNotConnected = 233;
    public const int DeviceError = 1117;

    /// <summary>The error of Windows behind an exception of the runtime.</summary>
    public static int ErrorOf(IOException e) => e.HResult & 0xFFFF;

    [DllImport("kernel32")]
    public static extern nint GetStdHandle(int which);

    [DllImport("kernel32", SetLastError = true)]
    public static extern bool WriteFile(nint file, in byte first, int count, out int written, nint overlapped);

    [DllImport("kernel32", EntryPoint = "CreateHardLinkW", CharSet = CharSet.Unicode)]
    public static extern bool CreateHardLink(string name, string existing, nint security);

    [DllImport("kernel32", EntryPoint = "GetDiskFreeSpaceExW", CharSet = CharSet.Unicode, SetLastError = true)]
    public static extern bool GetDiskFreeSpace(string directory, out long available, out long total, out long free);
}
