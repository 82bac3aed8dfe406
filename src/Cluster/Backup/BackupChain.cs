using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// The files that a restore of the end of a backup needs: its newest state and the changes after it. Every run checks them, so the
/// check reads whole files only as far as that is cheap, and otherwise their start and end.
/// </summary>
/// <param name="Ends">The positions from which a run can add changes, the best one first.</param>
/// <param name="Defect">Why the end of the backup cannot be restored; null if it can be, or if there is no backup.</param>
internal sealed record BackupChain(IReadOnlyList<BackupPosition> Ends, string? Defect)
{
    /// <summary>A file of this size takes one request to blob storage, however much of it is read.</summary>
    private const int SmallFileBytes = 64 << 10;

    /// <summary>This much of a directory is read and checked in about a second.</summary>
    private const long DirectoryBytes = 128L << 20;

    private const int FilesAtOnce = 8;

    public static readonly BackupChain None = new([], null);

    /// <summary>The highest revision that a file names. A restore selects it by default, even if that file is corrupted.</summary>
    public Revision Last { get; init; }

    /// <summary>A position that tells the cluster and the history of the backup; null if no file tells them.</summary>
    public BackupPosition? Origin { get; init; }

    /// <summary>Throws <see cref="InvalidDataException"/> if the files are of two clusters, and what the place throws.</summary>
    public static async Task<BackupChain> CheckAsync(IBackupPlace place, CancellationToken cancellation)
    {
        var files = place.List(cancellation);
        if (files.Count == 0)
        {
            return None;
        }

        var last = files[^1].Last;
        var needed = files.LastOrDefault(file => file.IsState) is { } state ? BackupFile.Follow(files, state, last) : [];
        var results = new (BackupPosition? End, string? Defect)[needed.Count];
        var spent = 0L;
        bool IsCheap(long bytes) =>
            bytes <= SmallFileBytes || (place is BackupDirectory && bytes <= DirectoryBytes && Interlocked.Add(ref spent, bytes) <= DirectoryBytes);
        var options = new ParallelOptions { MaxDegreeOfParallelism = FilesAtOnce, CancellationToken = cancellation };
        await Parallel.ForAsync(0, needed.Count, options, (i, stop) =>
        {
            results[i] = Check(place, needed[i], IsCheap, stop);
            return ValueTask.CompletedTask;
        }).ConfigureAwait(false);

        var whole = results.Select(result => result.End).TakeWhile(end => end is not null).OfType<BackupPosition>().ToList();
        if (whole.FindIndex(end => !end.MayShareLog(whole[0])) is >= 0 and var foreign)
        {
            throw BackupEnds.Foreign(place, needed[foreign], needed[0]);
        }

        var ends = BackupEnds.Find(place, files, cancellation);
        if (whole.Count > 0)
        {
            BackupReader.RequireOneLog(place, files, needed[0], cancellation);
        }

        var defect = needed.Count == 0 ? "It has no state."
            : whole.Count < needed.Count ? results[whole.Count].Defect
            : needed[^1].Last < last ? $"The changes after revision {needed[^1].Last} are missing."
            : null;
        if (defect is not null && whole is [.., var intact])
        {
            // The node may still have the changes that the backup has lost.
            ends = [intact, .. ends.Where(end => end.Position.Revision > intact.Position.Revision)];
        }

        var origin = ends.Count > 0
            ? ends[^1]
            : files.Reverse().Select(file => BackupEnds.Peek(place, file, BackupStream.ReadStart, cancellation))
                .FirstOrDefault(start => start is not null);
        return new(ends, defect) { Last = last, Origin = origin };
    }

    private static (BackupPosition? End, string? Defect) Check(
        IBackupPlace place, BackupFile file, Func<long, bool> isCheap, CancellationToken cancellation)
    {
        try
        {
            using var stream = place.Open(file, cancellation);
            if (isCheap(stream.Length))
            {
                BackupReader.Read(file, stream, file.Last, cancellation);
            }
            else
            {
                BackupStream.ReadStart(stream);
            }

            var end = BackupStream.ReadEnd(stream);
            return end.Position.Revision == file.Last ? (end, null) : (null, $"{file.Name} ends at revision {end.Position.Revision}.");
        }
        catch (MalformedDataException e)
        {
            return (null, $"{file.Name} is corrupted. {e.Message}");
        }
        catch (ArchivedFileException)
        {
            return (null, $"{file.Name} is in an archive tier.");
        }
    }
}
