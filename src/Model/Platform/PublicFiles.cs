using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Files of an installed program, which every user can read whatever the umask is.</summary>
internal static class PublicFiles
{
    private const UnixFileMode Readable = (UnixFileMode)0b110_100_100;
    private const UnixFileMode Executable = (UnixFileMode)0b111_101_101;

    /// <summary>Also creates its parents. What exists keeps its mode.</summary>
    public static void CreateDirectory(string path)
    {
        if (!Directory.Exists(path))
        {
            CreateDirectory(Path.GetDirectoryName(path)!);
            ServiceUser.Use(path, () => SetMode(Directory.CreateDirectory(path).FullName, Executable));
        }
    }

    /// <summary>Creates a file, whose content is durable on return. It gets the SELinux label of its directory.</summary>
    public static void Create(string path, byte[] content, bool isProgram)
    {
        CreateDirectory(Path.GetDirectoryName(path)!);
        using var file = PrivateFiles.Open(
            path, new() { Mode = FileMode.CreateNew, Access = FileAccess.Write, Options = FileOptions.WriteThrough });
        SetMode(path, isProgram ? Executable : Readable);
        file.Write(content);
    }

    public static bool IsProgram(string path) =>
        !OperatingSystem.IsWindows() && File.GetUnixFileMode(path).HasFlag(UnixFileMode.UserExecute);

    private static void SetMode(string path, UnixFileMode mode)
    {
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(path, mode);
        }
    }
}
