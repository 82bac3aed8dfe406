using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>A backup has only the hub's times. If they lie in the future, they were not the wall clock, and a time names no revision.</summary>
internal static class BackupClock
{
    /// <summary>Throws <see cref="InvalidDataException"/> if the backup ends later than now.</summary>
    public static void RequireWallClock(IBackupPlace backup, BackupFile newest, DateTimeOffset now, CancellationToken cancellation)
    {
        LogTime end;
        try
        {
            using var stream = backup.Open(newest, cancellation);
            BackupStream.ReadStart(stream);
            end = BackupStream.ReadEnd(stream).LogTime;
        }
        catch (Exception e) when (e is MalformedDataException or ArchivedFileException)
        {
            // The search for the time reports it, if it needs that file.
            return;
        }

        if (ClockSkew.Of(end, now) is { } skew && skew > ClockSkew.Tolerance)
        {
            throw new InvalidDataException(
                $"The hub's time at the end of the backup is {ClockSkew.Describe(skew)} the clock of this machine, so it is not known which "
                + "revision is meant. Name a revision instead of the time.");
        }
    }
}
