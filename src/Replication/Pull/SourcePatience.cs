using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>
/// How long a receiver waits for the source of an incomplete snapshot, before it starts again at another: only that source can resume it.
/// It waits for a restart, and about as long again as it would take to copy what it has. Not thread-safe.
/// </summary>
internal sealed class SourcePatience(TimeProvider time)
{
    private const double BytesPerSecond = 20e6;

    private static readonly TimeSpan Least = TimeSpan.FromSeconds(45);
    private static readonly TimeSpan Most = TimeSpan.FromMinutes(10);

    private (long Session, long Bytes, long Since) _awaited;

    /// <summary>Less than this on disk is copied again sooner than its source restarts.</summary>
    public long MinBytes { get; init; } = 8L << 20;

    /// <summary>
    /// What is left of the wait, which begins at the first call after the snapshot has grown. Zero or less if it is over. Throws
    /// <see cref="StorageException"/> (Io).
    /// </summary>
    public TimeSpan Left(IncomingSnapshot snapshot)
    {
        var bytes = snapshot.IsComplete ? 0 : snapshot.StoredBytes;
        if (bytes < MinBytes)
        {
            return TimeSpan.Zero;
        }

        if ((_awaited.Session, _awaited.Bytes) != (snapshot.Session, bytes))
        {
            _awaited = (snapshot.Session, bytes, time.GetTimestamp());
        }

        var patience = Least + TimeSpan.FromSeconds(bytes / BytesPerSecond);
        return (patience < Most ? patience : Most) - time.GetElapsedTime(_awaited.Since);
    }
}
