using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>Where the changes of a backup can go on.</summary>
internal static class BackupEnds
{
    /// <summary>
    /// Best first; the last one is the end of the backup. Corrupted and archived files are left out: <see cref="BackupChain"/> finds out whether a
    /// restore needs them. Throws <see cref="InvalidDataException"/> where a file is of another cluster, and what the place throws.
    /// </summary>
    public static IReadOnlyList<BackupPosition> Find(IBackupPlace place, IReadOnlyList<BackupFile> files, CancellationToken cancellation)
    {
        // No changes reach a state yet where the run that wrote it was broken off: they go on from before it, if the node still has them. So none is missing.
        var first = files.Count - 1;
        while (first > 0 && files[first].IsState)
        {
            first--;
        }

        // A state comes before the changes that end at its revision.
        first -= first > 0 && files[first - 1] is { IsState: true } state && state.Last == files[first].Last ? 1 : 0;
        var ends = new List<BackupPosition>();
        foreach (var file in files.Skip(first))
        {
            if (Peek(place, file, BackupStream.ReadEnd, cancellation) is not { } end || ends.Contains(end))
            {
                continue;
            }

            if (ends.Count > 0 && !end.MayShareLog(ends[0]))
            {
                throw Foreign(place, file, files[first]);
            }

            ends.Add(end);
        }

        return ends;
    }

    /// <summary>The start or end of a file; null if it is corrupted there or archived.</summary>
    public static BackupPosition? Peek(IBackupPlace place, BackupFile file, Func<Stream, BackupPosition> read, CancellationToken cancellation)
    {
        try
        {
            using var stream = place.Open(file, cancellation);
            return read(stream);
        }
        catch (Exception e) when (e is MalformedDataException or ArchivedFileException)
        {
            return null;
        }
    }

    public static BackupPosition Read(IBackupPlace place, BackupFile file, CancellationToken cancellation)
    {
        try
        {
            using var stream = place.Open(file, cancellation);
            return BackupStream.ReadEnd(stream);
        }
        catch (MalformedDataException e)
        {
            throw Damaged(place, file, e, "Delete it, or use another directory.");
        }
    }

    public static InvalidDataException Damaged(IBackupPlace place, BackupFile file, MalformedDataException e, string help = "") =>
        new($"'{place.NameOf(file.Name)}' is damaged: {e.Message} {help}".TrimEnd(), e);

    public static InvalidDataException OtherCluster(IBackupPlace place) => new(
        $"'{place.Name}' has the backup of another cluster, or of another history of this one. Use another directory. "
        + "Only if this hub was restored without --copy, 'qs backup --follow-restore' continues in the same one.");

    public static InvalidDataException Foreign(IBackupPlace place, BackupFile file, BackupFile other) =>
        new($"'{place.NameOf(file.Name)}' does not go with '{other.Name}': they are of two clusters, or one is from before a restore. Move away what does not belong to this backup.");
}
