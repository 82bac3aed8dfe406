using System.Globalization;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// The backups of one cluster over its restores. A restored hub reuses revisions, so its files are in a folder of their own, <c>restored-TIME</c>, below the
/// place of the first backup.
/// </summary>
internal static class BackupHistories
{
    private const string FolderFormat = "'restored-'yyyyMMdd'T'HHmmss'Z'";

    /// <summary>The place itself, then its folders that have a backup, oldest first. <c>Since</c> is the time of the restore.</summary>
    public static IReadOnlyList<(IBackupPlace Place, DateTimeOffset Since)> List(IBackupPlace root, CancellationToken cancellation)
    {
        List<(IBackupPlace, DateTimeOffset)> found = [(root, DateTimeOffset.MinValue)];
        foreach (var folder in root.Folders(cancellation).Order(StringComparer.Ordinal))
        {
            if (DateTimeOffset.TryParseExact(folder, FolderFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var since)
                && root.Below(folder) is var place && place.List(cancellation).Count > 0)
            {
                found.Add((place, since));
            }
        }

        return found;
    }

    /// <summary>The backup that a run continues, and that a restore reads.</summary>
    public static IBackupPlace Newest(IBackupPlace root, CancellationToken cancellation) => List(root, cancellation)[^1].Place;

    /// <summary>The place for the backup of a node whose hub was restored after the backup that has <paramref name="end"/>; null for any other node.</summary>
    public static IBackupPlace? Successor(IBackupPlace root, BackupPosition end, ClusterUuid cluster, HistoryId history) =>
        cluster == end.Cluster && history.Replaces(end.Position.History)
            ? root.Below(DateTimeOffset.FromUnixTimeSeconds(history.RestoredAt).ToString(FolderFormat, CultureInfo.InvariantCulture))
            : null;
}
