using System.Buffers;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// A client with an embedded replica: it answers reads from the application's own process, without a network. Sessions, consistency, limits and errors
/// are those of <see cref="IQuicksilverClient"/>. Writes and linearizable reads go to the hub, and so do reads for which the replica lags too far.
/// Thread-safe.
/// </summary>
public interface IQuicksilverReplica : IQuicksilverClient
{
    /// <inheritdoc cref="IQuicksilverClient.Keyspace"/>
    new ILocalKeyspace Keyspace(string name);

    /// <summary>Revision, lag and state of the replica; null before its start and after it was disposed.</summary>
    ReplicaStatus? Status { get; }

    /// <summary>
    /// Why the application should get no traffic, or null: the replica has not started, has no data, lags, is corrupted, or has diverged. An unreachable
    /// hub is not a reason, because the replica serves what it has.
    /// </summary>
    string? NotReady { get; }
}

/// <summary>A keyspace of an embedded replica. Thread-safe.</summary>
public interface ILocalKeyspace : IKeyspace
{
    /// <summary>
    /// Appends the value of a key to <paramref name="value"/>, without allocation. It waits for nothing but the disk, if the value is not in memory.
    /// Returns false, and appends nothing, if the key does not exist.
    /// This is an eventual read: it returns the newest revision that the replica has, which may not include the application's last writes. Consecutive
    /// calls never go back in time. For a session read, or for metadata and revision, use <see cref="IKeyspace.GetAsync"/>.
    /// The first read of a staged keyspace also waits up to 2 s for the first report, and the first one in another ring allocates.
    /// Any number of threads may call it, each with its own buffer, even while the replica installs a snapshot or is disposed.
    /// </summary>
    /// <param name="key">1 to 1,024 bytes (<see cref="Limits.MaxKeyBytes"/>).</param>
    /// <param name="value">The buffer to append to. It allocates if it has to grow.</param>
    /// <exception cref="ArgumentException">The key is empty or too long, or <paramref name="value"/> is null.</exception>
    /// <exception cref="QuicksilverException">
    /// KeyspaceNotFound: the keyspace does not exist, or has not arrived yet; KeyspaceNotHeld: the replica does not replicate it; Damaged: the row is
    /// corrupted on disk; Unavailable: the replica has not started, has no data yet, or has diverged. Nothing was appended to <paramref name="value"/>.
    /// </exception>
    /// <exception cref="ObjectDisposedException">The replica was disposed.</exception>
    bool TryGet(ReadOnlySpan<byte> key, IBufferWriter<byte> value);

    /// <summary>As <see cref="IKeyspace.Reject"/>, for a value from <see cref="TryGet"/>.</summary>
    void Reject(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, string reason) =>
        Reject(Key.From(key), new Entry(value.ToArray(), default, default), reason);
}
