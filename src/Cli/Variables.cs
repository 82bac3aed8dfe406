namespace Quicksilver.Cli;

/// <summary>The environment of the process.</summary>
internal static class Variables
{
    /// <summary>Null also for a variable that is empty: that is how scripts and manifests say that there is none.</summary>
    public static string? Find(string name) => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    /// <summary>A systemd service or a boot script has no HOME. The system still knows the home directory of its user.</summary>
    public static Func<string, string?> WithHome(Func<string, string?> variable) => name => variable(name)
        ?? (name == "HOME" && Environment.GetFolderPath(Environment.SpecialFolder.UserProfile) is { Length: > 0 } home ? home : null);
}
