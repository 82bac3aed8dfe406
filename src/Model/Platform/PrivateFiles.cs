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

    /// <summary>
    /// Writes a file whole or not at all, because nodes look at certificate files while they change. It keeps the owner and the mode of
    /// the file that it replaces, so that a node can still read what root has renewed. A secret that others could read becomes private.
    /// A symbolic link stays, and its target is replaced.
    /// </summary>
    public static void Replace(string path, string text, bool isSecret)
    {
        const int ReadOnlyFileSystem = 30;
        if (FindLinkTarget(path) is { } target)
        {
            try
            {
                ReplaceEntry(target, text, isSecret);
                return;
            }
            catch (Exception e) when (e is UnauthorizedAccessException or IOException { HResult: ReadOnlyFileSystem })
            {
                // A renewed certificate matters more than a link to a folder that this process may not change.
            }
        }

        ReplaceEntry(path, text, isSecret);
    }

    /// <summary>Null if there is no link to follow. A node's user must not be able to point root at the file of another user.</summary>
    private static string? FindLinkTarget(string path)
    {
        if (new FileInfo(path).LinkTarget is null || FileKind.IsSpecial(path))
        {
            return null;
        }

        var target = RunningPrograms.WithoutLinks(Path.GetFullPath(path));
        return !SystemdHost.IsLinuxRoot || (FindOwner(path) is { } owner && (owner == 0 || owner == FindOwner(target))) ? target : null;
    }

    /// <summary>The owner of a link itself, and not of its target.</summary>
    private static uint? FindOwner(string path)
    {
        const int CurrentDirectory = -100, NoFollow = 0x100, WantUser = 0x8, UserOffset = 20;
        var status = new byte[256];
        try
        {
            var isKnown = Libc.Status(CurrentDirectory, Libc.PathOf(path), NoFollow, WantUser, status) == 0;
            return isKnown ? BitConverter.ToUInt32(status, UserOffset) : null;
        }
        catch (EntryPointNotFoundException)
        {
            return null;
        }
    }

    private static void ReplaceEntry(string path, string text, bool isSecret)
    {
        var partial = $"{path}.partial";
        File.Delete(partial);
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, Options = FileOptions.WriteThrough };
        using (var file = Open(partial, options, isSecret))
        {
            CopyOwner(path, file.SafeFileHandle);
            if (!isSecret || !IsExposed(path))
            {
                CopyMode(path, file.SafeFileHandle);
            }

            file.Write(System.Text.Encoding.UTF8.GetBytes(text));
        }

        LocalDisk.Replace(partial, path);
        DurableNames.Flush(Path.GetDirectoryName(Path.GetFullPath(path))!);
    }

    /// <summary>Only root can give a file away. Another user can keep the group, if it is a member.</summary>
    private static void CopyOwner(string replaced, SafeFileHandle file)
    {
        const int CurrentDirectory = -100, WantOwners = 0x18, UserOffset = 20, GroupOffset = 24;
        var status = new byte[256];
        try
        {
            if (OperatingSystem.IsLinux() && Libc.Status(CurrentDirectory, Libc.PathOf(replaced), 0, WantOwners, status) == 0)
            {
                var user = Environment.IsPrivilegedProcess ? BitConverter.ToUInt32(status, UserOffset) : uint.MaxValue;
                _ = Libc.ChangeOwner((int)file.DangerousGetHandle(), user, BitConverter.ToUInt32(status, GroupOffset));
            }
        }
        catch (EntryPointNotFoundException)
        {
            // musl before 1.2.5 has no statx.
        }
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
