using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>The directories in a data directory that keep data which a node has replaced. Only an operator deletes them.</summary>
internal static class DataArchives
{
    /// <summary>Starts the name of the old data of a hub member.</summary>
    public const string SetAside = "set-aside-";

    /// <summary>Starts the name of the old database of a replica.</summary>
    public const string Quarantined = "quarantined-";

    /// <summary>The file that a running node locks in its data directory.</summary>
    public const string LockName = "node.lock";

    private static readonly EnumerationOptions s_withoutLinks = new()
    {
        RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint, IgnoreInaccessible = false,
    };

    /// <summary>The archives in a data directory, by name. A link is not an archive.</summary>
    public static IEnumerable<DirectoryInfo> In(string dataDirectory) => new DirectoryInfo(dataDirectory).EnumerateDirectories()
        .Where(found => found.Name.StartsWith(SetAside, StringComparison.Ordinal) || found.Name.StartsWith(Quarantined, StringComparison.Ordinal))
        .Where(found => found.LinkTarget is null)
        .OrderBy(found => found.Name, StringComparer.Ordinal);

    /// <summary>Whether a node runs on this data directory or archive now.</summary>
    public static bool IsHeld(string directory)
    {
        try
        {
            var file = Path.Combine(directory, LockName);
            ServiceUser.Use(file, () => File.Open(file, FileMode.Open, FileAccess.Read, FileShare.None)).Dispose();
            return false;
        }
        catch (IOException e)
        {
            return LocalDisk.IsLocked(e);
        }
    }

    /// <summary>The size of the files below a directory, without those behind links. Files and directories may come and go meanwhile.</summary>
    public static long BytesOf(DirectoryInfo directory, string pattern = "*")
    {
        try
        {
            return directory.Exists ? directory.EnumerateFiles(pattern, s_withoutLinks).Sum(file => file.Exists ? file.Length : 0) : 0;
        }
        catch (DirectoryNotFoundException)
        {
            return 0;
        }
    }
}
