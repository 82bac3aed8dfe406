using System.Runtime.InteropServices;

namespace Quicksilver.Core;

/// <summary>Tells a regular file from a pipe, a device or a socket, which the runtime does not.</summary>
internal static class FileKind
{
    private const int CurrentDirectory = -100;
    private const uint WantType = 1;
    private const int ModeOffset = 28;
    private const int TypeBits = 0xF000;
    private const int Regular = 0x8000;

    /// <summary>Whether something is there, behind all links, that is neither a regular file nor a directory.</summary>
    public static bool IsSpecial(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            // The full path of NUL, CON and named pipes.
            return Path.GetFullPath(path).StartsWith(@"\\.\", StringComparison.Ordinal);
        }

        try
        {
            if (OperatingSystem.IsLinux())
            {
                // struct statx is the same on every architecture; struct stat is not.
                var status = new byte[256];
                return Libc.Status(CurrentDirectory, Libc.PathOf(path), 0, WantType, status) == 0
                    && (BitConverter.ToUInt16(status, ModeOffset) & TypeBits) != Regular
                    && !Directory.Exists(path);
            }
        }
        catch (EntryPointNotFoundException)
        {
            // musl before 1.2.5.
        }

        return path.StartsWith("/dev/", StringComparison.Ordinal);
    }

    /// <summary>Whether a descriptor of Linux or macOS is that of a regular file.</summary>
    public static bool IsRegular(int descriptor)
    {
        const int EmptyPath = 0x1000;
        var status = new byte[256];
        bool HasRegularModeAt(int offset) => (BitConverter.ToUInt16(status, offset) & TypeBits) == Regular;
        if (!OperatingSystem.IsLinux())
        {
            // On x64 this entry point fills the older struct stat, which has the inode before the mode.
            return Libc.StatusOfDescriptor(descriptor, status) == 0 && HasRegularModeAt(RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 8 : 4);
        }

        try
        {
            return Libc.Status(descriptor, Libc.PathOf(""), EmptyPath, WantType, status) == 0 && HasRegularModeAt(ModeOffset);
        }
        catch (EntryPointNotFoundException)
        {
            // musl before 1.2.5. The link of a pipe or a socket is not a path.
            return new FileInfo($"/proc/self/fd/{descriptor}").LinkTarget is ['/', ..] target && !IsSpecial(target);
        }
    }

    /// <summary>Whether this is standard output by another name.</summary>
    public static bool IsStandardOutput(string path) => path is "/dev/stdout" or "/dev/fd/1" or "/proc/self/fd/1";

    /// <summary>Whether this names a descriptor that a shell has opened.</summary>
    public static bool IsDescriptor(string path) =>
        path == "/dev/stderr" || path.StartsWith("/dev/fd/", StringComparison.Ordinal) || path.StartsWith("/proc/self/fd/", StringComparison.Ordinal);
}
