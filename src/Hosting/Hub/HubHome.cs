using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>Opens and archives the data of a hub node. Before Raft starts, it checks what only the other nodes can tell: a restore, or a hub that runs already.</summary>
/// <param name="report">Is told what the node waits for.</param>
internal sealed partial class HubHome(NodeSettings settings, DataDirectory directory, HubLocator locator, Action<string> report, TimeProvider time, ILogger logger) : IMemberHome
{
    private static readonly TimeSpan AcceptTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan TablePause = TimeSpan.FromSeconds(1);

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
            await locator.CheckHistoryAsync(store, cancellation);
        }

        if (settings.HubMembers is [var alone] && store.Progress.Cluster.IsNone && await FindRunningAsync(cancellation) is { } other)
        {
            // It would form a second hub, and clients that prefer its gateway would write there.
            throw new ConfigurationException(
                KnownSettings.HubMembers.Name, alone.ToString(),
                $"the membership table has another node of this hub, at {other}. List all members of the hub, with this one; or remove Quicksilver:Membership if this is another cluster.");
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

    /// <summary>The gateway of another hub node that runs; null where there is none, or no membership store. Waits until the store answers.</summary>
    private async Task<string?> FindRunningAsync(CancellationToken cancellation)
    {
        while (locator.IsTableUnread)
        {
            report("it has no data, and waits for its membership store to say whether the hub exists already");
            await Task.Delay(TablePause, time, cancellation);
        }

        // A killed node may still be in the table as one that runs.
        var gateways = locator.Listed.Select(node => node.Gateway).ToList();
        var answers = await Task.WhenAll(gateways.Select(gateway => AcceptsAsync(IPEndPoint.Parse(gateway), cancellation)));
        return gateways.Where((_, i) => answers[i]).FirstOrDefault();
    }

    private async Task<bool> AcceptsAsync(IPEndPoint gateway, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(AcceptTimeout, time);
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, limit.Token);
        try
        {
            using var client = new TcpClient(gateway.AddressFamily);
            await client.ConnectAsync(gateway, bound.Token);
            return true;
        }
        catch (Exception e) when (e is SocketException || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            return false;
        }
    }

    [LoggerMessage(1, LogLevel.Warning, "{Why} This node was removed from the hub. Its data was moved to {Path}; it rejoins empty once approved. Delete that directory after recovery")]
    private partial void LogArchived(string why, string path);
}
