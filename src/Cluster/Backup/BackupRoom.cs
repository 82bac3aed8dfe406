using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>Lets a backup continue on a volume that is full of files which are no longer needed.</summary>
internal static class BackupRoom
{
    /// <summary>Writes a backup. If the volume is full, it deletes what has expired, and tries once more.</summary>
    /// <param name="prune">Returns how many files it has deleted.</param>
    public static async Task<(BackupRun Done, int Deleted)> WriteAsync(Func<Task<BackupRun>> write, Func<int> prune)
    {
        try
        {
            return (await write().ConfigureAwait(false), 0);
        }
        catch (IOException e) when (e.GetBaseException() is IOException cause && LocalDisk.IsFull(cause))
        {
            var deleted = prune();
            if (deleted == 0)
            {
                throw;
            }

            return (await write().ConfigureAwait(false), deleted);
        }
    }
}
