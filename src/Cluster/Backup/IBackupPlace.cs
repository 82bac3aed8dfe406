using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>Where the files of a backup are: a directory, or a part of a blob storage. Throws <see cref="IOException"/> and <see cref="UnauthorizedAccessException"/>.</summary>
internal interface IBackupPlace
{
    /// <summary>As messages name it: without credentials.</summary>
    string Name { get; }

    /// <summary>The same for a file.</summary>
    string NameOf(string file);

    /// <summary>Before a run: makes the place where it is missing and can be made, and deletes what earlier runs left that were killed.</summary>
    void Prepare(DateTimeOffset now)
    {
    }

    /// <summary>The files of the backup, in the order in which they were written.</summary>
    IReadOnlyList<BackupFile> List(CancellationToken cancellation);

    /// <summary>A stream that reads from any position, and fetches only what is read.</summary>
    Stream Open(BackupFile file, CancellationToken cancellation);

    /// <summary>Names of the folders directly in this place.</summary>
    IReadOnlyList<string> Folders(CancellationToken cancellation);

    /// <summary>The place in a folder, which need not exist.</summary>
    IBackupPlace Below(string folder);

    /// <summary>Deletes a file, if it exists.</summary>
    void Delete(BackupFile file, CancellationToken cancellation);

    /// <summary>Begins to write a file.</summary>
    /// <param name="from">Of an earlier upload of the same file, which is then resumed; null for a new one.</param>
    Task<IUpload> UploadAsync(string file, UploadMark? from, CancellationToken cancellation);
}

/// <summary>The storage has moved a file to an archive tier, from which it cannot be read.</summary>
internal sealed class ArchivedFileException(string file, Exception? inner = null)
    : IOException($"'{file}' is in an archive tier. Bring it back with the tools of the storage, then run the command again.", inner);
