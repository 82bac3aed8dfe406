using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// Finds the gateways of the other hub members, and learns from them whether the hub was restored. Members are asked at their Raft ports.
/// Safe for concurrent use.
/// </summary>
internal sealed class HubLocator(NodeSettings settings, DataDirectory directory, TimeProvider time)
{
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The store that is open. Its fence hears the history of every member that is asked.</summary>
    public NodeStore? Store { get; set; }

    public HistoryFence? Fence => Store?.Fence;

    /// <summary>True if there may be another member to ask.</summary>
    public bool HasOthers => Others().Count > 0;

    /// <summary>The gateways of the members that run. Leaves out those whose history was dismissed, or replaced by another one.</summary>
    public async Task<IReadOnlyList<(NodeId Node, string Gateway)>> FindAllAsync(CancellationToken cancellation)
    {
        var cards = (await AskAllAsync(cancellation)).FindAll(card => Fence?.IsDismissed(card.History) != true);
        return
        [
            .. from card in cards
               where !cards.Exists(other => other.Cluster == card.Cluster && other.History.Replaces(card.History))
               select (card.Node, card.Gateway),
        ];
    }

    /// <summary>Null if the member does not answer.</summary>
    public async Task<MemberCard?> AskAsync(HubMember member, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(AskTimeout, time);
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, limit.Token);
        var card = await MemberCard.AskAsync(member, settings.Transport, bound.Token);
        cancellation.ThrowIfCancellationRequested();
        return card is not null && GatewayAddress.TryParse(card.Gateway, out _) ? card : null;
    }

    /// <summary>
    /// Before a member with data takes part in Raft: asks all that can be reached within a few seconds whether the hub was restored. Two members from before a
    /// restore would otherwise elect a leader, and take writes until they hear of it.
    /// </summary>
    public Task CheckHistoryAsync(CancellationToken cancellation) => AskAllAsync(cancellation);

    /// <summary>A running member that has the data of a history; null if none answers.</summary>
    public async Task<MemberCard?> FindHistoryAsync(ClusterUuid cluster, HistoryId history, CancellationToken cancellation) =>
        (await AskAllAsync(cancellation)).Find(card => card.Cluster == cluster && card.History == history);

    private async Task<List<MemberCard>> AskAllAsync(CancellationToken cancellation)
    {
        List<MemberCard> cards = [.. (await Task.WhenAll(Others().Select(member => AskAsync(member, cancellation)))).OfType<MemberCard>()];
        cards.ForEach(Hear);
        return cards;
    }

    /// <summary>Learns of restores and dismissals from another member.</summary>
    public void Hear(MemberCard card)
    {
        if (Store is { } store)
        {
            // A hub does not give up its own history on the word of the hub that it has replaced.
            store.Fence.HearDismissed(card.Cluster, [.. card.Dismissed.Where(history => history != store.Progress.Position.History)]);
            store.Fence.Hear(card.Cluster, card.History, $"hub node {card.Node}", card.Gateway);
        }
    }

    /// <summary>The members that Raft agreed on, and the configured ones: either may be outdated on a node that was down for long.</summary>
    public List<HubMember> Others()
    {
        IReadOnlyList<HubMember> agreed;
        try
        {
            agreed = new MemberStorage(directory.RaftPath, settings.NodeId, settings.HubMembers).Located;
        }
        catch (Exception e) when (e is StorageException or MalformedDataException or IOException)
        {
            // The engine reports that when it reads the file.
            agreed = [];
        }

        return [.. agreed.Union(settings.HubMembers).Where(member => member.Node != settings.NodeId)];
    }
}
