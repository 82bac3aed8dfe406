using Quicksilver.Model;

namespace Quicksilver.Cluster.Tests.Backup;

/// <summary>A backup directory on a volume that becomes full, or whose writer is killed.</summary>
/// <param name="limitOf">The number of bytes after which the run fails, when it writes the file of that name.</param>
internal sealed class FailingPlace(BackupDirectory directory, Func<string, long> limitOf) : IBackupPlace
{
    private const int NoSpace = 28;

    private long _written;

    /// <summary>A killed run cleans nothing up: its partial file stays.</summary>
    public bool IsKilled { get; init; }

    public bool HasFailed { get; private set; }

    public string Name => directory.Name;

    public string NameOf(string file) => directory.NameOf(file);

    public IReadOnlyList<BackupFile> List(CancellationToken cancellation) => directory.List(cancellation);

    public IReadOnlyList<string> Folders(CancellationToken cancellation) => directory.Folders(cancellation);

    public IBackupPlace Below(string folder) => directory.Below(folder);

    public void Delete(BackupFile file, CancellationToken cancellation) => directory.Delete(file, cancellation);

    public Stream Open(BackupFile file, CancellationToken cancellation) => directory.Open(file, cancellation);

    public async Task<IUpload> UploadAsync(string file, UploadMark? from, CancellationToken cancellation) =>
        new Upload(this, await directory.UploadAsync(file, from, cancellation), limitOf(file));

    private sealed class Upload(FailingPlace place, IUpload inner, long limit) : IUpload
    {
        public Stream Content => inner.Content;

        public long StoredBytes => inner.StoredBytes;

        public UploadMark Mark() => inner.Mark();

        public Task CompleteAsync()
        {
            place.HasFailed |= (place._written += inner.StoredBytes) > limit;
            return place.HasFailed ? throw new IOException("No space left on device", place.IsKilled ? 0 : NoSpace) : inner.CompleteAsync();
        }

        public Task DiscardAsync() => place.IsKilled ? inner.DisposeAsync().AsTask() : inner.DiscardAsync();

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
