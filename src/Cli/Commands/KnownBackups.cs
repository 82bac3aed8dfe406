using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>
/// Remembers the directories in which this user has made backups. The mount point of a missing volume is an empty directory, which
/// nothing else tells from the place of a first backup.
/// </summary>
/// <param name="loginPath">The list is a file beside it. Null for no list.</param>
internal sealed class KnownBackups(string? loginPath, IBackupPlace place)
{
    public const string OptionName = "--start-over";

    /// <summary>A job may use a new directory for each run.</summary>
    private const int MaxEntries = 200;

    private string? ListFile => loginPath is not null && place is BackupDirectory
        ? Path.Combine(Path.GetDirectoryName(loginPath) ?? "", "backup-directories")
        : null;

    private string Ending => $" {Shell.Word(Path.TrimEndingDirectorySeparator(Path.GetFullPath(place.Name)))}";

    /// <summary>Throws <see cref="IOException"/> if the directory has had a backup of the writer's cluster, and has no backup now.</summary>
    public async Task RequireKeptAsync(BackupWriter writer, CancellationToken cancellation)
    {
        var entries = Read();
        if (entries.Exists(entry => entry.EndsWith(Ending, StringComparison.Ordinal))
            && (!Directory.Exists(place.Name) || BackupHistories.Newest(place, cancellation).List(cancellation).Count == 0)
            && entries.Contains(EntryOf((await writer.DescribeAsync(cancellation)).Cluster)))
        {
            throw new IOException($"The earlier backup in '{place.Name}' is gone, so nothing was backed up. Check that its volume is mounted. "
                + $"To start a new backup there, add {OptionName}");
        }
    }

    /// <summary>Does not fail: the home directory may be read-only, as in the pod of a job, whose volumes are always mounted.</summary>
    public void Remember(ClusterUuid cluster)
    {
        var entries = Read();
        if (ListFile is not { } file || entries.Contains(EntryOf(cluster)))
        {
            return;
        }

        try
        {
            PrivateFiles.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(file))!);
            PrivateFiles.Replace(file, string.Join('\n', entries.Append(EntryOf(cluster)).TakeLast(MaxEntries)) + '\n', isSecret: false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The next run tries again.
        }
    }

    private string EntryOf(ClusterUuid cluster) => $"{cluster}{Ending}";

    private List<string> Read() => File.Exists(ListFile) ? [.. File.ReadLines(ListFile)] : [];
}
