using System.Globalization;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>A file of a backup that was read.</summary>
/// <param name="Name">Of the file, without its directory.</param>
/// <param name="Revision">Last revision in it.</param>
/// <param name="Time">Of that revision.</param>
/// <param name="Problem">Why it cannot be used; null where it is whole.</param>
internal sealed record CheckedBackupFile(
    string Name,
    Revision Revision,
    DateTimeOffset Time,
    long Bytes,
    string? Problem);

/// <summary>Reads backups that <see cref="BackupWriter"/> made.</summary>
internal static class BackupReader
{
    /// <summary>Directory, within the data directory of a node, with what its hub is to be made of.</summary>
    internal const string RestoreDirectory = "restore";

    /// <summary>File there that says up to which revision. It is written last.</summary>
    internal const string PlanFile = "revision";

    /// <summary>Reads every file of a backup and checks every row block and record. Throws <see cref="IOException"/>.</summary>
    public static IEnumerable<CheckedBackupFile> Check(string directory, CancellationToken cancellation) =>
        Check(BackupHistories.Newest(new BackupDirectory(directory), cancellation), cancellation);

    /// <summary>The same at any place.</summary>
    internal static IEnumerable<CheckedBackupFile> Check(IBackupPlace place, CancellationToken cancellation, BackupProgress? progress = null)
    {
        (BackupFile File, BackupPosition End)? before = null;
        foreach (var file in place.List(cancellation))
        {
            using var stream = place.Open(file, cancellation);
            var (end, problem, times) = (default(BackupPosition), default(string), TimeCorrections.None);
            try
            {
                end = Read(file, stream, file.Last, until: null, out times, cancellation, progress);
                problem = before is { } last ? ProblemAfter(last.File, last.End, file, end) : file.IsState ? null : "no state before it can be used";
                before = problem is null ? (file, end) : before;

                // A restore to a time needs the end mark. The files after this one can be used without it.
                BackupStream.ReadEnd(stream);
            }
            catch (Exception e) when (e is MalformedDataException or ArchivedFileException)
            {
                problem = e.Message;
            }

            yield return new(file.Name, file.Last, times.ToDate(end?.LogTime ?? LogTime.None), stream.Length, problem);
        }
    }

    /// <summary>Why a whole file is of no use after another one, or null.</summary>
    private static string? ProblemAfter(BackupFile before, BackupPosition last, BackupFile file, BackupPosition end) =>
        !end.MayShareLog(last) ? $"it does not go with {before.Name}: they are of two clusters, or one is from before a restore"
        : !file.IsState && last.Position.Revision.Next < file.First ? $"revisions {last.Position.Revision.Next} to {file.First.Value - 1} are missing before it"
        : null;

    /// <summary>Reads a file up to a revision and returns where it stands there. Throws <see cref="MalformedDataException"/> where it is damaged.</summary>
    /// <param name="until">Ends before the first change that is later; null for none.</param>
    internal static BackupPosition Read(
        BackupFile file, Stream stream, Revision upTo, CancellationToken cancellation, LogTime? until = null) =>
        Read(file, stream, upTo, until, out _, cancellation);

    private static BackupPosition Read(
        BackupFile file, Stream stream, Revision upTo, LogTime? until, out TimeCorrections times, CancellationToken cancellation,
        BackupProgress? progress = null)
    {
        var onBytes = progress?.Of($"checking {file.Name}", stream.Length);
        var at = BackupStream.ReadStart(stream, out times);
        var (section, after, isHeader) = (SnapshotSection.Rows, Array.Empty<byte>(), true);
        foreach (var part in BackupStream.ReadParts(stream))
        {
            cancellation.ThrowIfCancellationRequested();
            onBytes?.Invoke(stream.Position);
            if (!file.IsState)
            {
                if (!at.TryFollow(part.Span, upTo, until, out at))
                {
                    return at;
                }
            }
            else if (isHeader)
            {
                isHeader = BackupPosition.OfSnapshot(part.Span) != at ? throw new MalformedDataException("It is not the state that it should be.") : false;
            }
            else
            {
                var (last, isLast) = SnapshotBlockReader.Read(part.Span, section, after);
                (section, after) = isLast ? (section + 1, []) : (section, last!);
            }
        }

        return file.IsState && section != SnapshotSection.Records
            ? throw new MalformedDataException("It lacks a part of the state.")
            : at.Position.Revision == file.Last ? at : throw new MalformedDataException($"It ends at revision {at.Position.Revision}, and not where its name says.");
    }

    /// <summary>
    /// Prepares the data directory of a hub node that is to begin with a backup; the node does the rest when it is started. What is copied is checked.
    /// A call that was interrupted is resumed by the next one.
    /// Throws <see cref="InvalidDataException"/> where the backup does not have that revision or is damaged, and where the directory has data;
    /// <see cref="IOException"/>.
    /// </summary>
    /// <param name="backup">Directory with the backup.</param>
    /// <param name="data">Data directory of the node, empty or not there yet.</param>
    /// <param name="at">The revision to restore; null for the last one.</param>
    /// <param name="time">Restore what there was at this time; null where <paramref name="at"/> says it.</param>
    /// <returns>The revision that the hub will begin with, and its time.</returns>
    public static (Revision Revision, DateTimeOffset Time) PrepareRestore(string backup, string data, Revision? at, DateTimeOffset? time, CancellationToken cancellation) =>
        PrepareRestore(BackupHistories.Newest(new BackupDirectory(backup), cancellation), data, at, time, cancellation);

    /// <summary>The same from any place.</summary>
    internal static (Revision Revision, DateTimeOffset Time) PrepareRestore(
        IBackupPlace backup, string data, Revision? at, DateTimeOffset? time, CancellationToken cancellation, RestoredAccess? access = null,
        BackupProgress? progress = null)
    {
        var restore = Path.Combine(data, RestoreDirectory);
        RestoreCopy.RequireEmpty(data);
        var files = backup.List(cancellation);
        var (wanted, chosen) = Choose(backup, files, at, time, cancellation);
        RestoreCopy.Prepare(data, chosen);
        var times = TimeCorrections.None;
        var end = ReadChosen(backup, files, chosen, wanted, file => RestoreCopy.Fetch(
            backup, file, restore, copy => Read(file, copy, wanted, until: null, out times, cancellation, progress), cancellation, progress));
        (access ?? new()).Prepare(backup, files, chosen, wanted, restore, cancellation);
        if (access?.IsCopy != true)
        {
            BackupRoster.Copy(backup, end.Cluster, restore, progress?.OnWait, cancellation);
        }

        var plan = Path.Combine(restore, PlanFile);
        using (var partial = PrivateFiles.Open(plan + ".partial", new() { Mode = FileMode.Create, Access = FileAccess.Write, Options = FileOptions.WriteThrough }))
        {
            partial.Write(Encoding.ASCII.GetBytes(new RestorePlan(wanted, access?.IsCopy == true).ToString()));
        }

        // Invariant: also after a power cut, there is no plan without its files and revocations.
        DurableNames.Flush(restore);
        File.Move(plan + ".partial", plan);
        DurableNames.Flush(restore);
        return (wanted, times.ToDate(end.LogTime));
    }

    /// <summary>Checks the files that a restore would copy, and throws as that would. Each result ends where the restore would.</summary>
    internal static List<CheckedBackupFile> CheckRestore(
        IBackupPlace backup, Revision? at, DateTimeOffset? time, CancellationToken cancellation, BackupProgress? progress = null)
    {
        var files = backup.List(cancellation);
        List<CheckedBackupFile> whole = [];
        if (files.Count > 0)
        {
            var (wanted, chosen) = Choose(backup, files, at, time, cancellation);
            ReadChosen(backup, files, chosen, wanted, file =>
            {
                using var stream = backup.Open(file, cancellation);
                var end = Read(file, stream, wanted, until: null, out var times, cancellation, progress);
                whole.Add(new(file.Name, end.Position.Revision, times.ToDate(end.LogTime), stream.Length, null));
                return end;
            });
        }

        return whole;
    }

    private static (Revision Wanted, IReadOnlyList<BackupFile> Chosen) Choose(
        IBackupPlace backup, IReadOnlyList<BackupFile> files, Revision? at, DateTimeOffset? time, CancellationToken cancellation)
    {
        if (files.Count == 0)
        {
            throw new InvalidDataException($"'{backup.Name}' has no backup.");
        }

        if (files.FirstOrDefault(file => file.IsState) is not { } first)
        {
            throw new InvalidDataException(
                $"'{backup.Name}' has only changes. A restore also needs the full backup before them, whose name begins with 'state-'.");
        }

        var revision = time is { } moment ? FindRevision(backup, files, moment, cancellation) : at ?? files[^1].Last;
        if (revision is not { } wanted || BackupFile.Select(files, wanted) is not { } chosen)
        {
            throw new InvalidDataException(
                $"The backup does not have {(time is { } then ? $"the state of {Text(then)}" : $"revision {revision}")}. It begins at revision {first.Last} and ends at {files[^1].Last}"
                    + $"{(revision >= first.Last && revision <= files[^1].Last ? ", but a file in between is missing" : "")}; 'qs backup verify' shows what is in it.");
        }

        RequireOneLog(backup, files, chosen[0], cancellation);
        return (wanted, chosen);
    }

    /// <param name="read">Checks a file up to the wanted revision.</param>
    private static BackupPosition ReadChosen(
        IBackupPlace backup, IReadOnlyList<BackupFile> files, IReadOnlyList<BackupFile> chosen, Revision wanted,
        Func<BackupFile, BackupPosition> read)
    {
        BackupPosition? end = null;
        foreach (var file in chosen)
        {
            var before = end;
            try
            {
                end = read(file);
            }
            catch (MalformedDataException e)
            {
                var others = files.Where(other => other != file).ToList();
                throw BackupEnds.Damaged(backup, file, e, BackupFile.Select(others, wanted) is null ? "" : $"Move it away: the other files have revision {wanted}, too.");
            }

            if (before?.MayShareLog(end) == false)
            {
                throw BackupEnds.Foreign(backup, file, chosen[0]);
            }
        }

        return end!;
    }

    /// <summary>
    /// A state of another cluster would be restored without notice if it is the latest one. So its start is compared with that of the first state and of its
    /// neighbours. The restore does not need these: one that cannot be read is skipped.
    /// </summary>
    internal static void RequireOneLog(IBackupPlace backup, IReadOnlyList<BackupFile> files, BackupFile chosen, CancellationToken cancellation)
    {
        BackupPosition? StartOf(BackupFile file)
        {
            try
            {
                using var stream = backup.Open(file, cancellation);
                return BackupStream.ReadStart(stream);
            }
            catch (Exception e) when (file != chosen && e is MalformedDataException or IOException or UnauthorizedAccessException)
            {
                return null;
            }
            catch (MalformedDataException e)
            {
                throw BackupEnds.Damaged(backup, file, e);
            }
        }

        var start = StartOf(chosen);
        var states = files.Where(file => file.IsState).ToList();
        var own = states.IndexOf(chosen);
        if (states.Where((_, i) => i != own && (i == 0 || Math.Abs(i - own) == 1)).FirstOrDefault(file => StartOf(file)?.MayShareLog(start!) == false) is { } other)
        {
            throw BackupEnds.Foreign(backup, chosen, other);
        }
    }

    /// <summary>
    /// The last revision that there was at a time; null where the backup begins later. Throws <see cref="InvalidDataException"/> where what would tell it is
    /// missing or damaged.
    /// </summary>
    private static Revision? FindRevision(IBackupPlace backup, IReadOnlyList<BackupFile> files, DateTimeOffset time, CancellationToken cancellation)
    {
        var (earliest, latest) = BackupClock.ToLog(backup, files, time, TimeProvider.System.GetUtcNow(), cancellation);
        var first = FindRevision(backup, files, time, earliest, cancellation);
        var last = latest == earliest ? first : FindRevision(backup, files, time, latest, cancellation);
        return first == last ? first : throw new InvalidDataException(
            $"The hub's time has been corrected since {Text(time)}. If it had not jumped yet, that time "
            + $"{(first is null ? "is before the backup" : $"has revision {first}")}; if it had, revision {last}. Name a revision instead of the time.");
    }

    private static Revision? FindRevision(
        IBackupPlace backup, IReadOnlyList<BackupFile> files, DateTimeOffset time, LogTime until, CancellationToken cancellation)
    {
        // Invariant: found is not later than the time, and later is.
        var (found, later) = (default(Revision?), default(Revision?));
        var damaged = new List<(BackupFile File, Exception Why)>();

        // States from the newest back, then the changes after the first one that is old enough: files before it are not opened.
        foreach (var file in files.Where(file => file.IsState).Reverse().Concat(files.Where(file => !file.IsState)))
        {
            if (file.Last <= found || file.First > later)
            {
                continue;
            }

            using var stream = backup.Open(file, cancellation);
            try
            {
                var start = BackupStream.ReadStart(stream);
                if (start.LogTime > until)
                {
                    later = later < start.Position.Revision ? later : start.Position.Revision;
                    continue;
                }

                // Whole files are not read.
                var end = BackupStream.ReadEnd(stream);
                if (end.LogTime > until)
                {
                    stream.Position = 0;
                    end = Read(file, stream, file.Last, cancellation, until);
                    later = later < end.Position.Revision.Next ? later : end.Position.Revision.Next;
                }

                found = found > end.Position.Revision ? found : end.Position.Revision;
            }
            catch (Exception e) when (e is MalformedDataException or ArchivedFileException)
            {
                damaged.Add((file, e));
            }
        }

        // Between the two there is nothing, or nobody knows when it was.
        var next = found?.Next ?? Revision.None;
        if (next >= later)
        {
            return found;
        }

        if (damaged.Find(broken => broken.File.Last >= next && !(broken.File.First >= later)) is { File: { } needed, Why: var why })
        {
            var help = $"It may have the state of {Text(time)}. To use another file, say a revision in place of the time.";
            throw why is MalformedDataException malformed ? BackupEnds.Damaged(backup, needed, malformed, help) : new InvalidDataException($"{why.Message} {help}", why);
        }

        return found is null || later is null
            ? found
            : throw new InvalidDataException(
                $"The backup lacks revisions {next} to {later.Value.Value - 1}, and so the state of {Text(time)}. Before them it has revision {found}, and after them {later}.");
    }

    private static string Text(DateTimeOffset time) => string.Create(CultureInfo.InvariantCulture, $"{time:u}");
}
