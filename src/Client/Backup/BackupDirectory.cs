using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>A backup in a directory. Throws <see cref="IOException"/> and <see cref="UnauthorizedAccessException"/>.</summary>
internal sealed class BackupDirectory(string directory) : IBackupPlace
{
    private const int BufferBytes = 1 << 20;

    /// <summary>A run writes all the time, so a file that has not changed for this long is of none.</summary>
    private static readonly TimeSpan KeepPartial = TimeSpan.FromDays(1);

    public string Name => directory;

    public string NameOf(string file) => Path.Combine(directory, file);

    public void Prepare(DateTimeOffset now)
    {
        // With the names that only WriteAsync gives.
        foreach (var left in PrivateFiles.CreateDirectory(directory).EnumerateFiles("????????.???.partial", new EnumerationOptions()))
        {
            if (now - left.LastWriteTimeUtc > KeepPartial)
            {
                try
                {
                    left.Delete();
                }
                catch (Exception e) when (e is IOException or UnauthorizedAccessException)
                {
                    // Of another user. It only takes room, and this run does not need it.
                }
            }
        }
    }

    public IReadOnlyList<BackupFile> List(CancellationToken cancellation) => BackupFile.List(directory);

    public Stream Open(BackupFile file, CancellationToken cancellation) =>
        new FileStream(NameOf(file.Name), FileMode.Open, FileAccess.Read, FileShare.Read, BufferBytes, FileOptions.SequentialScan);

    public IReadOnlyList<string> Folders(CancellationToken cancellation) => [.. new DirectoryInfo(directory).EnumerateDirectories().Select(folder => folder.Name)];

    public IBackupPlace Below(string folder) => new BackupDirectory(NameOf(folder));

    public void Delete(BackupFile file, CancellationToken cancellation) => File.Delete(NameOf(file.Name));

    public async Task WriteAsync(string file, Func<Stream, Task> write, CancellationToken cancellation)
    {
        var partial = NameOf($"{Path.GetRandomFileName()}.partial");
        try
        {
            // On disk before it gets its name.
            var stream = PrivateFiles.Open(
                partial, new() { Mode = FileMode.CreateNew, Access = FileAccess.Write, Share = FileShare.None, BufferSize = BufferBytes, Options = FileOptions.WriteThrough });
            await using (stream.ConfigureAwait(false))
            {
                await write(stream).ConfigureAwait(false);
            }

            LocalDisk.Replace(partial, NameOf(file));
        }
        catch
        {
            File.Delete(partial);
            throw;
        }

        // Before older files are deleted for it. The directory itself may be new.
        DurableNames.Flush(directory);
        DurableNames.Flush(NameOf(".."));
    }
}
