using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>
/// Reads and writes a Quicksilver cluster. Thread-safe; one client per process is enough. All its calls are one session: reads
/// include the client's own writes and never go back in time, whichever node answers.
/// Throws <see cref="QuicksilverException"/> for errors that a caller can only report or retry, <see cref="ArgumentException"/> for invalid
/// arguments, before anything is sent, <see cref="OperationCanceledException"/> if the caller cancels, and <see cref="ObjectDisposedException"/>
/// after the client was disposed. Methods that return a sequence throw when it is enumerated.
/// </summary>
public interface IQuicksilverClient
{
    /// <summary>
    /// Returns a keyspace by name, without a network call: whether it exists is checked by the first operation. Throws
    /// <see cref="ArgumentException"/> for an invalid name.
    /// </summary>
    IKeyspace Keyspace(string name);

    /// <summary>Creates, deletes and lists keyspaces.</summary>
    ICatalog Catalog { get; }

    /// <summary>
    /// What the session has seen, to continue it in another process; null before the first answer. Set it to continue another session. After a
    /// token of another cluster the next read fails with ForeignPosition; after one with a revision that does not exist, with NotYet.
    /// A session from before a restore of the hub continues in the restored one.
    /// </summary>
    SessionToken? Session { get; set; }
}
