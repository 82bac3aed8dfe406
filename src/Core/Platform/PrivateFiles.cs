using Microsoft.Win32.SafeHandles;

namespace Quicksilver.Core;

/// <summary>
/// Files and directories that only their owner can read: keys, data and backups. What exists keeps its mode. On Windows they inherit the rights of
/// their parent directory, and nothing is checked. In a folder of the <see cref="ServiceUser"/>, root has only the rights of that user.
/// </summary>
internal static class PrivateFiles
{
    private const UnixFileMode ReadWrite = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const string StagedSuffix = ".partial";

    public static DirectoryInfo CreateDirectory(string path) => ServiceUser.Use(path, () =>
        OperatingSystem.IsWindows() ? Directory.CreateDirectory(path) : Directory.CreateDirectory(path, ReadWrite | UnixFileMode.UserExecute));

    /// <param name="isSecret">False for a file that others may read, but not write.</param>
    public static FileStream Open(string path, FileStreamOptions options, bool isSecret = true)
    {
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = isSecret ? ReadWrite : ReadWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead;
        }

        return ServiceUser.Use(path, () => new FileStream(path, options));
    }

    /// <summary>
    /// Writes a file whole or not at all, because nodes look at certificate files while they change. It keeps the owner and the mode of
    /// the file that it replaces, so that a node can still read what root has renewed. A secret that others could read becomes private.
    /// A symbolic link stays, and its target is replaced.
    /// </summary>
    public static void Replace(string path, string text, bool isSecret) => Commit(path, Stage(path, text, isSecret));

    /// <summary>The first half of <see cref="Replace"/>. Returns the path for <see cref="Commit"/>.</summary>
    public static string Stage(string path, string text, bool isSecret) => ServiceUser.Use(path, () => StageAtTarget(path, text, isSecret));

    private static string StageAtTarget(string path, string text, bool isSecret)
    {
        const int ReadOnlyFileSystem = 30;
        var target = LinkTargets.ToWrite(path);
        try
        {
            return StageBeside(target, text, isSecret);
        }
        catch (Exception e) when (target != path && e is UnauthorizedAccessException or IOException { HResult: ReadOnlyFileSystem })
        {
            // The systemd unit makes most directories read-only. It is better to lose the link than to let a certificate expire.
            return StageBeside(path, text, isSecret);
        }
    }

    public static void Commit(string path, string staged)
    {
        ServiceUser.Use(path, () => LocalDisk.Replace(staged, staged[..^StagedSuffix.Length]));
        DurableNames.Flush(Path.GetDirectoryName(Path.GetFullPath(staged))!);
    }

    /// <summary>What <see cref="Stage"/> has left for a file, which may be incomplete.</summary>
    public static string? FindStaged(string path) =>
        Array.Find([LinkTargets.ToWrite(path) + StagedSuffix, path + StagedSuffix], File.Exists);

    private static string StageBeside(string path, string text, bool isSecret)
    {
        var partial = path + StagedSuffix;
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

        return partial;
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
