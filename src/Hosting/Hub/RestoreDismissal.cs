using Quicksilver.Cluster;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// Declares a restore a mistake at one hub member. This is not a Raft entry, because a fenced member takes no part in Raft: the fence
/// has it on disk, and other nodes learn it from the member's card and from its answers to replicas.
/// </summary>
internal sealed class RestoreDismissal(NodeStore store, HubLocator locator)
{
    /// <inheritdoc cref="IHubGrain.DismissRestore"/>
    public async Task<HubChangeAnswer> DismissAsync(HistoryId history, bool isDryRun)
    {
        var (node, own) = (store.Options.Node, store.Progress);
        if (!history.Replaces(own.Position.History))
        {
            return Refuse($"{history} is not a restore after the data of '{node}'. Use a gateway of the hub that is to continue.");
        }

        if (await locator.FindHistoryAsync(own.Cluster, history, CancellationToken.None) is { } running)
        {
            return Refuse(
                $"The restored hub runs: '{node}' reaches {running.Node} at {running.Gateway}. Stop it and delete its data first.");
        }

        try
        {
            if (!isDryRun)
            {
                await Task.Run(() => store.Fence.Dismiss(history));
            }

            return new(HubAnswerStatus.Ok, null);
        }
        catch (StorageException e)
        {
            return Refuse($"'{node}' cannot record the dismissal. {e.Message}");
        }
    }

    private static HubChangeAnswer Refuse(string why) => new(HubAnswerStatus.Refused, why);
}
