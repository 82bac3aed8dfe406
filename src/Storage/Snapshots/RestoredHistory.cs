using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>Lets a replica that has exactly the state of a restored hub continue without a snapshot.</summary>
internal static class RestoredHistory
{
    /// <summary>
    /// False while the node enforces removals of access that it has heard of in its own history, and has not applied. They would not count
    /// in the new one, until the node has pulled what the restore has kept of them. A snapshot has that at once.
    /// </summary>
    public static bool MayAdopt(this NodeStore store) =>
        store.Access.Upstream.AheadOf(store.Progress)?.Version.Position.History != store.Progress.Position.History;

    /// <summary>
    /// The store's rows and change log are of that history from now on. For the thread that applies, between two batches. Durable on return.
    /// Throws <see cref="StorageException"/>.
    /// </summary>
    public static void Adopt(this NodeStore store, HistoryId history)
    {
        lock (store.Writing)
        {
            store.ThrowIfFailed();

            // As a restore sets the floor. A node that copies this one tells by it whether it has writes that were dropped.
            var progress = store.Progress;
            store.WriteAndPublish(new(), progress with { Position = progress.Position with { History = history }, OperationsFloor = progress.LogTime });
        }

        store.Sync();
    }
}
