using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>A backup has only the hub's times. If they lie in the future, they were not the wall clock, and a time names no revision.</summary>
internal static class BackupClock
{
    /// <summary>
    /// The log time at a time of the wall clock. It is a range if the hub's time was corrected after that time, because nobody knows when it
    /// had jumped. Throws <see cref="InvalidDataException"/> if the backup ends later than now.
    /// </summary>
    public static (LogTime Earliest, LogTime Latest) ToLog(
        IBackupPlace backup, IReadOnlyList<BackupFile> files, DateTimeOffset time, DateTimeOffset now, CancellationToken cancellation)
    {
        var (end, corrections) = ReadNewest(backup, files, cancellation);
        if (ClockSkew.Of(corrections.ToWall(end), now) is { } skew && skew > ClockSkew.Tolerance)
        {
            throw new InvalidDataException(
                $"The hub's time at the end of the backup is {ClockSkew.Describe(skew)} the clock of this machine, so it is not "
                + "known which revision is meant. Name a revision instead of the time.");
        }

        var wall = new LogTime(Math.Max(0, time.ToUnixTimeMilliseconds()));
        return (corrections.ToEarliestLog(wall), corrections.ToLog(wall));
    }

    private static (LogTime End, TimeCorrections Corrections) ReadNewest(
        IBackupPlace backup, IReadOnlyList<BackupFile> files, CancellationToken cancellation)
    {
        foreach (var file in files.Reverse())
        {
            try
            {
                using var stream = backup.Open(file, cancellation);
                BackupStream.ReadStart(stream, out var corrections);
                return (BackupStream.ReadEnd(stream).LogTime, corrections);
            }
            catch (Exception e) when (e is MalformedDataException or ArchivedFileException)
            {
                // The search for the time reports it, if it needs that file.
            }
        }

        return (LogTime.None, TimeCorrections.None);
    }
}
