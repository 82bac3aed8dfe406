using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>Copies the files of a backup into the data directory of a node. Resumes what an earlier run has copied.</summary>
internal static class RestoreCopy
{
    private const int BufferBytes = 1 << 20;

    /// <summary>Includes the position of a file, with its cluster, history and chain.</summary>
    private const int ComparedBytes = 4 << 10;

    private const int MaxNamedEntries = 5;

    /// <summary>Throws <see cref="InvalidDataException"/> if a data directory has more than an earlier run and a new file system leave there.</summary>
    public static void RequireEmpty(string data)
    {
        // A node that was started during a restore leaves these when it refuses to run.
        string[] left = Directory.Exists(Path.Combine(data, BackupReader.RestoreDirectory)) ? [DataArchives.LockName, "generation"] : [];
        List<string> others = Directory.Exists(data)
            ? [.. ServiceUser.Use(data, () => Directory.GetFileSystemEntries(data)).Select(entry => Path.GetFileName(entry))
                .Where(name => name is not (BackupReader.RestoreDirectory or "lost+found")).Except(left).Order(StringComparer.Ordinal)]
            : [];
        if (others.Count > 0)
        {
            var more = others.Count > MaxNamedEntries ? $" and {others.Count - MaxNamedEntries} more" : "";
            throw new InvalidDataException(
                $"'{data}' is not empty: it has {string.Join(", ", others.Take(MaxNamedEntries))}{more}. A hub is restored into an empty data directory.");
        }
    }

    /// <summary>Creates the directory for the copies, and deletes everything in it except copies of the files that are needed.</summary>
    public static void Prepare(string data, IReadOnlyList<BackupFile> needed)
    {
        PrivateFiles.CreateDirectory(data);
        var restore = PrivateFiles.CreateDirectory(Path.Combine(data, BackupReader.RestoreDirectory));

        // First: without it no node starts with what is here.
        ServiceUser.Delete(Path.Combine(restore.FullName, BackupReader.PlanFile));
        DurableNames.Flush(restore.FullName);
        var names = needed.Select(file => file.Name).ToHashSet();
        foreach (var entry in ServiceUser.Use(restore.FullName, restore.GetFileSystemInfos))
        {
            if (entry is DirectoryInfo directory)
            {
                ServiceUser.Use(directory.FullName, () => directory.Delete(recursive: true));
            }
            else if (!names.Contains(entry.Name))
            {
                ServiceUser.Delete(entry.FullName);
            }
        }
    }

    /// <summary>Completes the copy of a file, and returns what <paramref name="check"/> returns for it.</summary>
    /// <param name="check">Reads the copy, which is what the node reads. Throws <see cref="MalformedDataException"/>.</param>
    public static BackupPosition Fetch(
        IBackupPlace backup, BackupFile file, string restore, Func<Stream, BackupPosition> check, CancellationToken cancellation,
        BackupProgress? progress = null)
    {
        using var from = backup.Open(file, cancellation);
        using var copy = PrivateFiles.Open(
            Path.Combine(restore, file.Name), new() { Mode = FileMode.OpenOrCreate, Access = FileAccess.ReadWrite, Share = FileShare.None, Options = FileOptions.WriteThrough });
        var onBytes = progress?.Of($"copying {file.Name}", from.Length);
        if (StartsAlike(from, copy))
        {
            try
            {
                Append(from, copy, onBytes, cancellation);
                return check(copy);
            }
            catch (MalformedDataException)
            {
                // The earlier run may have ended with its machine, or the file was replaced since. Only a new copy tells whether the backup is corrupted.
            }
        }

        copy.SetLength(0);
        Append(from, copy, onBytes, cancellation);
        return check(copy);
    }

    /// <summary>False for the copy of another backup, whose files may have the same names.</summary>
    private static bool StartsAlike(Stream from, Stream copy)
    {
        if (copy.Length == 0 || copy.Length > from.Length)
        {
            return false;
        }

        var length = (int)Math.Min(copy.Length, ComparedBytes);
        var (original, copied) = (new byte[length], new byte[length]);
        from.ReadExactly(original);
        copy.ReadExactly(copied);
        return original.AsSpan().SequenceEqual(copied);
    }

    /// <summary>Leaves the copy at its start.</summary>
    private static void Append(Stream from, Stream copy, Action<long>? onBytes, CancellationToken cancellation)
    {
        from.Position = copy.Seek(0, SeekOrigin.End);
        for (var buffer = new byte[BufferBytes]; from.Read(buffer) is > 0 and var count;)
        {
            cancellation.ThrowIfCancellationRequested();
            copy.Write(buffer.AsSpan(0, count));
            onBytes?.Invoke(copy.Position);
        }

        copy.Position = 0;
    }
}
