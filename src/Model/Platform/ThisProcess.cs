using System.Text.Unicode;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>What only some systems tell a process, or let it set.</summary>
internal static class ThisProcess
{
    // M_MMAP_THRESHOLD of malloc.h.
    private const int MapThreshold = -3;

    /// <summary>Runs a command line by the shell of the system.</summary>
    public static System.Diagnostics.ProcessStartInfo InShell(string line) =>
        OperatingSystem.IsWindows() ? new("cmd.exe", $"/d /s /c \"{line}\"") : new("/bin/sh", ["-c", line]);

    /// <summary>How the shell of the system starts qs in a clone of the repository.</summary>
    public static string QsOfClone => OperatingSystem.IsWindows() ? "dotnet run --project src/Cli --" : "./qs";

    /// <summary>
    /// True if a person has typed the command. An interactive shell makes each command the leader of the terminal's foreground process
    /// group, and a script does not. Windows does not tell the two apart, so there it is false.
    /// </summary>
    public static bool WasTyped => !OperatingSystem.IsWindows() && Libc.ForegroundGroup(0) == Environment.ProcessId;

    /// <summary>False on Linux without a graphical session, where no browser can be opened.</summary>
    public static bool HasDesktop =>
        !OperatingSystem.IsLinux() || Environment.GetEnvironmentVariable("DISPLAY") is { Length: > 0 } || Environment.GetEnvironmentVariable("WAYLAND_DISPLAY") is { Length: > 0 };

    /// <summary>Whether the runtime has put a replacement character in the place of a byte of an argument that is not UTF-8. Known on Linux only.</summary>
    public static bool HasLostBytes(string[] args) =>
        OperatingSystem.IsLinux() && args.Any(word => word.Contains('\uFFFD')) && !Utf8.IsValid(File.ReadAllBytes("/proc/self/cmdline"));

    /// <summary>Makes glibc return native buffers from this size on to the system as soon as they are free. Other allocators do not keep them.</summary>
    public static void ReturnNativeMemoryFrom(int bytes) => CallGlibc(() => Libc.SetMallocOption(MapThreshold, bytes));

    /// <summary>Makes glibc return the free pages of all its arenas to the system.</summary>
    public static void ReturnFreeNativeMemory() => CallGlibc(() => Libc.TrimMalloc(0));

    private static void CallGlibc(Func<int> call)
    {
        try
        {
            if (OperatingSystem.IsLinux())
            {
                _ = call();
            }
        }
        catch (EntryPointNotFoundException)
        {
            // Not glibc.
        }
    }
}
