namespace Quicksilver.Core;

/// <summary>The places that the unit in infra/systemd names, and whether this machine can run it.</summary>
internal static class SystemdHost
{
    public const string StateDirectory = "/var/lib/quicksilver";
    public const string SettingsDirectory = "/etc/quicksilver";
    public const string UnitFile = "/etc/systemd/system/quicksilver@.service";

    public static bool IsLinuxRoot => OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess;

    /// <summary>The check of <c>sd_booted</c>.</summary>
    public static bool IsRunning => Directory.Exists("/run/systemd/system");

    public static string SettingsOf(string node) => $"{SettingsDirectory}/{node}.env";

    /// <summary>True for a file that the unit hides from its process, or that the service's user may not run.</summary>
    public static bool IsHiddenFromService(string path)
    {
        for (var part = path; part is not null && !OperatingSystem.IsWindows(); part = Path.GetDirectoryName(part))
        {
            if (part is "/home" or "/root" or "/tmp" or "/var/tmp" || !File.GetUnixFileMode(part).HasFlag(UnixFileMode.OtherExecute))
            {
                return true;
            }
        }

        return false;
    }
}
