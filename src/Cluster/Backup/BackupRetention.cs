using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>Decides when a backup needs a new state, and deletes the files that are too old. The age of a state is that of its last change.</summary>
internal static class BackupRetention
{
    /// <summary>True if the newest state cannot be read, or is at least <paramref name="period"/> old and has changes after it.</summary>
    public static bool IsFullDue(
        IBackupPlace place, TimeSpan period, DateTimeOffset now, TimeCorrections times, CancellationToken cancellation)
    {
        var files = place.List(cancellation);
        try
        {
            return files.LastOrDefault(file => file.IsState) is not { } state
                || (now - TimeOf(place, state, times, cancellation) >= period && files[^1].Last > state.Last);
        }
        catch (Exception e) when (e is MalformedDataException or ArchivedFileException)
        {
            return true;
        }
    }

    /// <summary>
    /// Deletes the files that no restore to a time within <paramref name="keep"/> needs, and returns their number. Throws <see cref="InvalidDataException"/> if
    /// the state that would become the oldest is corrupted or of another cluster, and what the place throws.
    /// </summary>
    public static int Prune(IBackupPlace root, TimeSpan keep, DateTimeOffset now, TimeCorrections times, CancellationToken cancellation)
    {
        var histories = BackupHistories.List(root, cancellation);
        var place = histories[^1].Place;
        var files = place.List(cancellation);
        var states = files.Where(file => file.IsState).ToList();
        if (states.Count == 0)
        {
            return 0;
        }

        var oldest = states[0];
        try
        {
            // From the newest, so that old files are not opened. The first state stays whatever its age.
            for (var i = states.Count - 1; i >= 0; i--)
            {
                // A state that was cut short cannot replace earlier files. It is deleted with them, when a later state does.
                if (i > 0 && BackupEnds.Peek(place, states[i], BackupStream.ReadEnd, cancellation) is { } at && now - TimeOf(at, times) >= keep)
                {
                    oldest = states[i];
                    break;
                }
            }

            // A history is needed until the restore that ended it is too old, and its last change too: the old hub of a trial restore continues.
            var ended = histories.Zip(histories.Skip(1)).Where(pair => now - pair.Second.Since >= keep)
                .Select(pair => (pair.First.Place, Files: pair.First.Place.List(cancellation)))
                .Where(old => old.Files.Count > 0
                    && !(BackupEnds.Peek(old.Place, old.Files[^1], BackupStream.ReadEnd, cancellation) is { } end && now - TimeOf(end, times) < keep))
                .SelectMany(old => old.Files.Select(file => (old.Place, File: file))).ToList();
            var replaced = files.Where(file => file != oldest && file.Last <= oldest.Last).Select(file => (Place: place, File: file)).ToList();
            if (ended.Count + replaced.Count == 0)
            {
                return 0;
            }

            // Invariant: only files that a run wrote for this cluster are deleted. The last file is the one that the node has just continued.
            var own = BackupEnds.Find(place, files, cancellation)[^1];
            BackupPosition? StartOf((IBackupPlace Place, BackupFile File) old) =>
                old.File.Name == (old.File.IsState ? BackupFile.StateName(old.File.Last) : BackupFile.ChangesName(old.File.First, old.File.Last))
                    ? BackupEnds.Peek(old.Place, old.File, BackupStream.ReadStart, cancellation)
                    : null;
            List<(IBackupPlace Place, BackupFile File)> expired =
                [.. ended.Where(old => StartOf(old)?.Cluster == own.Cluster), .. replaced.Where(old => StartOf(old)?.MayShareLog(own) == true)];
            if (expired.Count == 0)
            {
                return 0;
            }

            // Invariant: nothing is deleted before the state that replaces it was read to its end.
            using (var stream = place.Open(oldest, cancellation))
            {
                if (!BackupReader.Read(oldest, stream, oldest.Last, cancellation).MayShareLog(own))
                {
                    throw BackupEnds.Foreign(place, oldest, files[^1]);
                }
            }

            // Newest first: an interrupted run leaves no changes without their state.
            foreach (var (from, file) in Enumerable.Reverse(expired))
            {
                from.Delete(file, cancellation);
            }

            return expired.Count;
        }
        catch (MalformedDataException e)
        {
            throw BackupEnds.Damaged(place, oldest, e, "Move it away: older files are kept until then.");
        }
    }

    private static DateTimeOffset TimeOf(IBackupPlace place, BackupFile state, TimeCorrections times, CancellationToken cancellation)
    {
        using var stream = place.Open(state, cancellation);
        return TimeOf(BackupStream.ReadStart(stream), times);
    }

    private static DateTimeOffset TimeOf(BackupPosition position, TimeCorrections times) =>
        DateTimeOffset.FromUnixTimeMilliseconds(times.ToLatestWall(position.LogTime).Value);
}
