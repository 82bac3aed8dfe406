using Microsoft.Extensions.Logging;
using Quicksilver.Replica;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>Opens and archives the data of a hub node. Before Raft starts, it asks the other members whether the hub was restored.</summary>
/// <param name="report">Is told what the node waits for.</param>
internal sealed partial class HubHome(NodeSettings settings, DataDirectory directory, HubLocator locator, Action<string> report, TimeProvider time, ILogger logger) : IMemberHome
{
    /// <summary>The store that is open, which the owner of this closes; null if there is none.</summary>
    public NodeStore? Store { get; private set; }

    /// <inheritdoc/>
    public bool HasOthers => locator.HasOthers;

    /// <inheritdoc/>
    public bool CanArchive => true;

    /// <inheritdoc/>
    public async Task<NodeStore> OpenAsync(CancellationToken cancellation)
    {
        var store = Store = NodeRuntime.OpenStore(settings.ToRuntime(), directory);
        locator.Store = store;
        if (!store.Progress.Cluster.IsNone && locator.HasOthers)
        {
            report("asking the other members whether the hub was restored");
            await locator.CheckHistoryAsync(cancellation);
        }

        return store;
    }

    /// <inheritdoc/>
    public void Archive(string why)
    {
        Store?.Dispose();
        (Store, locator.Store) = (null, null);
        LogArchived(why, directory.SetAside(time.GetUtcNow()) ?? "no directory (an incomplete snapshot, deleted)");
    }

    [LoggerMessage(1, LogLevel.Warning, "{Why} This node was removed from the hub. Its data was moved to {Path}; it rejoins empty once approved. Delete that directory after recovery")]
    private partial void LogArchived(string why, string path);
}
