using System.Runtime.InteropServices;

namespace Quicksilver.Core;

/// <summary>What file systems do differently: free space, error codes, and the replacement of a file that is open.</summary>
internal static class LocalDisk
{
    private const int ReplaceAttempts = 40;
    private static readonly TimeSpan ReplacePause = TimeSpan.FromMilliseconds(50);

    /// <summary>Bytes that this user can still write to the disk of a directory. Throws <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>.</summary>
    public static long FreeBytes(string directory) => OperatingSystem.IsWindows() ? MeasureOnWindows(directory).Free : new DriveInfo(directory).AvailableFreeSpace;

    /// <summary>Size of the disk of a directory. Throws as <see cref="FreeBytes"/> does.</summary>
    public static long TotalBytes(string directory) => OperatingSystem.IsWindows() ? MeasureOnWindows(directory).Total : new DriveInfo(directory).TotalSize;

    /// <summary>There <see cref="DriveInfo"/> knows drive letters only: it throws for a network path, and measures the wrong disk below a mount point.</summary>
    private static (long Free, long Total) MeasureOnWindows(string directory) =>
        Kernel32.GetDiskFreeSpace(Path.TrimEndingDirectorySeparator(directory) + '\\', out var free, out var total, out _)
            ? (free, total)
            : throw new IOException($"Cannot measure the disk of '{directory}': {Marshal.GetLastPInvokeErrorMessage()}");

    /// <summary>Gives a file a second name. False if the file system has no hard links, or fails.</summary>
    public static bool TryLink(string existing, string name) =>
        OperatingSystem.IsWindows() ? Kernel32.CreateHardLink(name, existing, 0) : Libc.Link(Libc.PathOf(existing), Libc.PathOf(name)) == 0;

    /// <summary>Whether a file could not be opened because another process has locked it.</summary>
    public static bool IsLocked(IOException e) => OperatingSystem.IsWindows()
        ? Kernel32.ErrorOf(e) is Kernel32.SharingViolation or Kernel32.LockViolation
        : e.GetType() == typeof(IOException) && e.HResult == Libc.WouldBlock;

    public static bool IsFull(IOException e) => OperatingSystem.IsWindows()
        ? Kernel32.ErrorOf(e) is Kernel32.DiskFull or Kernel32.HandleDiskFull
        : e.HResult == Libc.NoSpace || e.HResult == Libc.NoQuota;

    /// <summary>Whether the disk is full or broken, as opposed to a wrong path.</summary>
    public static bool IsFullOrBroken(IOException e) => OperatingSystem.IsWindows()
        ? Kernel32.ErrorOf(e) is Kernel32.DiskFull or Kernel32.HandleDiskFull or Kernel32.DeviceError
        : e.HResult is Libc.InputOutputError or Libc.NoSpace || e.HResult == Libc.NoQuota;

    /// <summary>
    /// Renames a file over another one, in one step. Windows rejects that while a reader or a virus scanner has either of them open, so there it
    /// blocks and retries for 2 s.
    /// </summary>
    public static void Replace(string source, string target)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                ServiceUser.Use(target, () => File.Move(source, target, overwrite: true));
                return;
            }
            catch (Exception e) when (OperatingSystem.IsWindows() && attempt < ReplaceAttempts && (e is UnauthorizedAccessException || (e is IOException io && IsLocked(io))))
            {
                Task.Delay(ReplacePause, TimeProvider.System).Wait();
            }
        }
    }
}
