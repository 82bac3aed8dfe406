using System.IO.Enumeration;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>A backup in a directory. Throws <see cref="IOException"/> and <see cref="UnauthorizedAccessException"/>.</summary>
internal sealed class BackupDirectory(string directory) : IBackupPlace
{
    private const int BufferBytes = 1 << 20;

    /// <summary>The names that only <see cref="UploadAsync"/> gives.</summary>
    private const string PartialNames = "????????.???.partial";

    /// <summary>A run writes all the time, so a file that has not changed for this long is of none.</summary>
    private static readonly TimeSpan KeepPartial = TimeSpan.FromDays(1);

    public string Name => directory;

    public string NameOf(string file) => Path.Combine(directory, file);

    public void Prepare(DateTimeOffset now)
    {
        // Missing parents are the sign of a volume that is not mounted. The backup would then be on the disk that it is to outlive.
        if (Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory))) is { } parent && !Directory.Exists(parent))
        {
            throw new DirectoryNotFoundException($"The directory '{parent}' does not exist, so nothing was backed up. Check that its volume is "
                + $"mounted. To start a new backup there, first run: mkdir -p {Shell.Word(parent)}");
        }

        foreach (var left in PrivateFiles.CreateDirectory(directory).EnumerateFiles(PartialNames, new EnumerationOptions()))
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

    public Task<IUpload> UploadAsync(string file, UploadMark? from, CancellationToken cancellation)
    {
        // On disk before it gets its name.
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew, Access = FileAccess.Write, Share = FileShare.None, BufferSize = BufferBytes, Options = FileOptions.WriteThrough,
        };
        if (from is null)
        {
            return Task.FromResult<IUpload>(new Upload(PrivateFiles.Open(NameOf($"{Path.GetRandomFileName()}.partial"), options), NameOf(file)));
        }

        var partial = new FileInfo(NameOf(Path.GetFileName(from.Id)));
        if (!FileSystemName.MatchesSimpleExpression(PartialNames, partial.Name) || !partial.Exists || partial.LinkTarget is not null
            || partial.Length < from.StoredBytes)
        {
            throw new IOException($"'{partial.FullName}' is not what an earlier run has written.");
        }

        options.Mode = FileMode.Open;
        var stream = new FileStream(partial.FullName, options);
        stream.SetLength(from.StoredBytes);
        stream.Position = from.StoredBytes;
        return Task.FromResult<IUpload>(new Upload(stream, NameOf(file)));
    }

    private sealed class Upload(FileStream partial, string path) : IUpload
    {
        public Stream Content => partial;

        public long StoredBytes => partial.Position;

        public UploadMark Mark() => new(Path.GetFileName(partial.Name), StoredBytes, [], default);

        public async Task CompleteAsync()
        {
            await partial.DisposeAsync().ConfigureAwait(false);
            LocalDisk.Replace(partial.Name, path);

            // Before older files are deleted for it. The directory itself may be new.
            var directory = Path.GetDirectoryName(partial.Name)!;
            DurableNames.Flush(directory);
            DurableNames.Flush(Path.Combine(directory, ".."));
        }

        public async Task DiscardAsync()
        {
            await DisposeAsync().ConfigureAwait(false);
            File.Delete(partial.Name);
        }

        /// <summary>What a full disk does not take of the buffer is not needed.</summary>
        public async ValueTask DisposeAsync() => await partial.DisposeAsync().AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
