using Microsoft.Win32.SafeHandles;

namespace Quicksilver.Model;

/// <summary>
/// Files and directories that only their owner can read: keys, data and backups. What exists keeps its mode. On Windows they inherit the rights of
/// their parent directory, and nothing is checked.
/// </summary>
internal static class PrivateFiles
{
    private const UnixFileMode ReadWrite = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    public static DirectoryInfo CreateDirectory(string path) =>
        OperatingSystem.IsWindows() ? Directory.CreateDirectory(path) : Directory.CreateDirectory(path, ReadWrite | UnixFileMode.UserExecute);

    /// <param name="isSecret">False for a file that others may read, but not write.</param>
    public static FileStream Open(string path, FileStreamOptions options, bool isSecret = true)
    {
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = isSecret ? ReadWrite : ReadWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead;
        }

        return new(path, options);
    }

    /// <summary>Writes a file whole or not at all: nodes look at certificate files while they change.</summary>
    public static void Replace(string path, string text, bool isSecret)
    {
        var partial = $"{path}.partial";
        File.Delete(partial);
        using (var writer = new StreamWriter(Open(partial, new() { Mode = FileMode.Create, Access = FileAccess.Write }, isSecret)))
        {
            writer.Write(text);
        }

        LocalDisk.Replace(partial, path);
    }

    /// <summary>Whether other users can read or write a file. Its group may read it: keys of other owners come so, such as the secrets of Kubernetes.</summary>
    public static bool IsExposed(string path) =>
        !OperatingSystem.IsWindows() && File.Exists(path) && (File.GetUnixFileMode(path) & (UnixFileMode.GroupWrite | UnixFileMode.OtherRead | UnixFileMode.OtherWrite)) != 0;

    /// <summary>Gives a new file the mode of the one that it will replace, if there is one.</summary>
    public static void CopyMode(string replaced, SafeFileHandle file)
    {
        if (!OperatingSystem.IsWindows() && File.Exists(replaced))
        {
            File.SetUnixFileMode(file, File.GetUnixFileMode(replaced));
        }
    }
}
