using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>Whose writes a backup has, and up to which revision.</summary>
internal sealed record BackupEnd(ClusterUuid Cluster, HistoryId History, Revision Revision)
{
    /// <summary>Null if the place has no file that can be read.</summary>
    public static BackupEnd? Find(IBackupPlace place, CancellationToken cancellation)
    {
        var files = place.List(cancellation);
        var start = files.Reverse().Select(file => BackupEnds.Peek(place, file, BackupStream.ReadStart, cancellation))
            .FirstOrDefault(position => position is not null);
        return start is null ? null : new(start.Cluster, start.Position.History, files[^1].Last);
    }

    /// <summary>Says which writes of a node of this cluster the backup lacks; null for none.</summary>
    /// <param name="history">As text, in which the operator passes it to its job.</param>
    public string? FindLoss(string node, string history, Revision revision) =>
        history != History.ToString() ? $"{node} has data from before or after another restore, which the backup lacks."
        : revision > Revision ? $"{node} is at revision {revision}, and the backup ends at {Revision}."
        : null;
}
