using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>
/// Keeps the <see cref="AccessCopy"/> of a node over restarts. It is a file beside the database, because that may be short of
/// disk space, or be replaced by a snapshot. One caller changes it; any thread may read.
/// </summary>
internal sealed class AccessCopyFile(string directory, HistoryFence fence)
{
    public const string FileName = "access";

    private readonly string _path = Path.Combine(directory, FileName);
    private volatile AccessCopy? _copy;

    /// <summary>Null if there is none. The store may have caught up with it.</summary>
    public AccessCopy? Copy => _copy;

    /// <summary>False while the file is not what is in memory.</summary>
    public bool IsSaved { get; private set; } = true;

    /// <summary>The copy, if it is newer than this state of the store.</summary>
    public AccessCopy? AheadOf(StoreProgress progress) => _copy is { } copy && IsAhead(copy, progress) ? copy : null;

    /// <summary>As <see cref="AccessCopy.IsAheadOf"/>. Any other history is newer than that of a dismissed restore.</summary>
    public bool IsAhead(AccessCopy copy, StoreProgress progress) => copy.IsAheadOf(progress)
        || (copy.Version.Cluster == progress.Cluster && copy.Version.Position.History != progress.Position.History
            && fence.IsDismissed(progress.Position.History));

    /// <summary>Throws <see cref="StorageException"/>: to go on without the file would accept removed credentials again.</summary>
    public void Load()
    {
        try
        {
            if (File.Exists(_path))
            {
                _copy = new FileInfo(_path).Length <= 2L * AccessRowBlock.MaxBytes
                    ? AccessCopy.FromFile(File.ReadAllBytes(_path))
                    : throw new MalformedDataException("It is too long.");
            }
        }
        catch (MalformedDataException e)
        {
            throw new StorageException(
                StorageFault.Corrupt,
                $"The file '{_path}' is corrupted. {e.Message} Delete it; the node gets it again from its upstream.", e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StorageException(StorageFault.Io, $"Cannot read the file '{_path}': {e.Message}", e);
        }
    }

    /// <summary>In force on return, and durable after <see cref="Save"/>.</summary>
    public void Set(AccessCopy? copy) => (_copy, IsSaved) = (copy, false);

    /// <summary>
    /// Durable on return. It uses the space that <see cref="DiskSpace.MinFreeBytes"/> keeps free. Throws <see cref="IOException"/> and
    /// <see cref="UnauthorizedAccessException"/>; the file is then as before.
    /// </summary>
    public void Save()
    {
        if (_copy is { } copy)
        {
            DurableFile.Replace(_path, copy.ToFile().Span);
        }
        else
        {
            File.Delete(_path);
        }

        IsSaved = true;
    }
}
