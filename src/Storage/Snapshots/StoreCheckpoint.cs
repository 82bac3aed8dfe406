using System.Globalization;
using Quicksilver.Core;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// The state of a store at one moment, which outlives the process: hard links to its table files, in <c>outgoing/NUMBER</c> of the data
/// directory. A snapshot that is sent from one can be resumed after a restart. It takes disk space as compactions replace those files.
/// </summary>
/// <remarks>Crash safety: the file <c>session</c> is written last and deleted first. A directory without it is deleted at the next start.</remarks>
internal sealed class StoreCheckpoint
{
    private const string DirectoryName = "outgoing";
    private const long CacheBytes = 16L << 20;

    /// <summary>Beyond the node's minimum of free space: what compactions can replace between two checks.</summary>
    private const long SpareBytes = 512L << 20;

    private readonly string _directory;
    private volatile bool _isDiscarded;

    private StoreCheckpoint(NodeStore store, long number)
    {
        Number = number;
        _directory = Path.Combine(store.Path, DirectoryName, number.ToString(CultureInfo.InvariantCulture));
    }

    public long Number { get; }

    private string DatabasePath => Path.Combine(_directory, "db");

    private string SessionPath => Path.Combine(_directory, "session");

    /// <summary>False if the node needs the disk space that checkpoints hold, or will once they hold so many bytes more.</summary>
    public static bool HasRoom(NodeStore store, long bytes = 0) => store.Disk.LastFreeBytes - bytes >= store.Disk.MinFreeBytes + SpareBytes;

    /// <summary>Blocks while the memtables are flushed. Null if the file system has no hard links, or fails.</summary>
    /// <param name="current">A View of the store, which keeps its database open.</param>
    public static StoreCheckpoint? TryCreate(NodeStore store, View current, long number)
    {
        var checkpoint = new StoreCheckpoint(store, number);
        try
        {
            Directory.CreateDirectory(checkpoint._directory);

            // Without links RocksDB would copy all files.
            var probe = Path.Combine(checkpoint._directory, "link");
            if (LocalDisk.TryLink(Path.Combine(current.Database.Path, "CURRENT"), probe))
            {
                File.Delete(probe);
                Write(current.Database, checkpoint.DatabasePath);
                return checkpoint;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or StorageException)
        {
            // The snapshot is sent from the View then.
        }

        checkpoint.Delete();
        return null;
    }

    private static void Write(Database database, string path)
    {
        const string Failure = "Cannot create a checkpoint";
        var handle = NativeCall.Api.rocksdb_checkpoint_object_create(database.Handle, out var error);
        NativeCall.Check(error, Failure);
        using var name = new NativePaths(path);
        NativeCall.Api.rocksdb_checkpoint_create(handle, name.Pointers[0], 0, out error);
        NativeCall.Api.rocksdb_checkpoint_object_destroy(handle);
        NativeCall.Check(error, Failure);
    }

    /// <summary>Those that an earlier process has left, complete or not.</summary>
    public static List<StoreCheckpoint> List(NodeStore store)
    {
        List<StoreCheckpoint> found = [];
        SnapshotInstaller.Quietly(() => found.AddRange(
            from directory in new DirectoryInfo(store.Path).EnumerateDirectories(DirectoryName).SelectMany(all => all.EnumerateDirectories())
            let number = long.TryParse(directory.Name, NumberStyles.None, CultureInfo.InvariantCulture, out var parsed) ? parsed : 0
            where number > 0
            select new StoreCheckpoint(store, number)));
        return found;
    }

    /// <summary>At most once. The checkpoint closes with its View. Throws <see cref="StorageException"/> and <see cref="MalformedDataException"/>.</summary>
    public View Open(NodeStore store)
    {
        var database = Database.Open(DatabasePath, store.Options with { BlockCacheBytes = CacheBytes, HotRows = 0 }, isReadOnly: true);
        try
        {
            database.OnClosed(() =>
            {
                if (_isDiscarded)
                {
                    Delete();
                }
            });
            using var view = new View(database, NodeStore.ReadProgress(database));
            database.KeepsRows = KeptRows.Since(view) is not null;
            view.TryAcquire();
            return view;
        }
        finally
        {
            database.ReleaseReference();
        }
    }

    /// <summary>Completes the checkpoint with what its user needs after a restart. Durable on return. Throws <see cref="IOException"/>.</summary>
    public void WriteSession(ReadOnlySpan<byte> session)
    {
        DurableFile.Replace(SessionPath, session);
        DirectorySync.Flush(Path.GetDirectoryName(_directory)!);
    }

    /// <summary>Throws <see cref="IOException"/>, also if the checkpoint is not complete.</summary>
    public byte[] ReadSession() => File.ReadAllBytes(SessionPath);

    /// <summary>For one that is open: it is not resumed, and is deleted when its View closes.</summary>
    public void Discard()
    {
        _isDiscarded = true;
        SnapshotInstaller.Quietly(() => File.Delete(SessionPath));
    }

    /// <summary>For one that is not open.</summary>
    public void Delete()
    {
        Discard();
        SnapshotInstaller.Quietly(() => Directory.Delete(_directory, recursive: true));
    }
}
