using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster.Tests.Backup;

/// <summary>A backup in a directory that behaves like blob storage: it counts what is read, has an archive tier, and can fail in the middle of a file.</summary>
internal sealed class WatchedPlace(string path) : IBackupPlace
{
    private readonly BackupDirectory _directory = new(path);

    public HashSet<string> Opened { get; } = [];

    public HashSet<string> Archived { get; } = [];

    public long ReadBytes { get; set; }

    /// <summary>Reads fail once <see cref="ReadBytes"/> has reached this.</summary>
    public long MaxBytes { get; set; } = long.MaxValue;

    public string Name => _directory.Name;

    public string NameOf(string file) => _directory.NameOf(file);

    public IReadOnlyList<BackupFile> List(CancellationToken cancellation) => _directory.List(cancellation);

    public IReadOnlyList<string> Folders(CancellationToken cancellation) => _directory.Folders(cancellation);

    public IBackupPlace Below(string folder) => _directory.Below(folder);

    public void Delete(BackupFile file, CancellationToken cancellation) => _directory.Delete(file, cancellation);

    public Task<IUpload> UploadAsync(string file, UploadMark? from, CancellationToken cancellation) => _directory.UploadAsync(file, from, cancellation);

    public Stream Open(BackupFile file, CancellationToken cancellation)
    {
        lock (Opened)
        {
            Opened.Add(file.Name);
        }

        return new WatchedStream(this, file.Name);
    }

    /// <summary>A derived memory stream reads spans through this overload too.</summary>
    private sealed class WatchedStream(WatchedPlace place, string file) : MemoryStream(File.ReadAllBytes(place.NameOf(file)))
    {
        public override int Read(byte[] buffer, int offset, int count)
        {
            if (place.Archived.Contains(file))
            {
                throw new ArchivedFileException(file);
            }

            var read = place.ReadBytes < place.MaxBytes ? base.Read(buffer, offset, Math.Min(count, 1_000)) : throw new IOException("The connection was cut.");
            place.ReadBytes += read;
            return read;
        }
    }
}
