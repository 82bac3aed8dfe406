using System.ComponentModel;
using System.Diagnostics;

namespace Quicksilver.Model;

/// <summary>How a process was started, as Linux tells it.</summary>
internal static class ProcessFacts
{
    /// <summary>With the program as its caller has named it. Empty on other systems.</summary>
    public static string[] ReadOwnCommandLine() => OperatingSystem.IsLinux() ? File.ReadAllText("/proc/self/cmdline").Split('\0') : [];

    /// <summary>A child of a service inherits the variable, which is DEVICE:INODE, even if its stream leads elsewhere.</summary>
    public static bool LeadsToJournal(int descriptor) =>
        OperatingSystem.IsLinux() && Environment.GetEnvironmentVariable("JOURNAL_STREAM")?.Split(':') is [_, var inode]
        && new FileInfo(FormattableString.Invariant($"/proc/self/fd/{descriptor}")).LinkTarget == $"socket:[{inode}]";

    /// <summary>The time in UTC, and the variables as NAME=VALUE. Null if the process has ended, or the system hides it.</summary>
    public static (DateTime Time, string[] Variables)? FindStart(int id)
    {
        try
        {
            using var process = Process.GetProcessById(id);
            return (process.StartTime.ToUniversalTime(), File.ReadAllText($"/proc/{id}/environ").Split('\0'));
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException or Win32Exception or IOException
            or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
