using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Hosting.Membership;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// Finds the gateways of the other hub members, and learns from them whether the hub was restored. Members are asked at their Raft ports. Only those of version
/// 0.1 are found in the membership table. Safe for concurrent use.
/// </summary>
/// <param name="table">Null without a membership store.</param>
internal sealed class HubLocator(NodeSettings settings, DataDirectory directory, NodeRegistration? table, TimeProvider time)
{
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long a start waits for the first read of the table.</summary>
    private static readonly TimeSpan TableTimeout = TimeSpan.FromSeconds(1.5);

    /// <summary>For a link, which may be the first of this process.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The store that is open. Its fence hears the history of every member that is asked.</summary>
    public NodeStore? Store { get; set; }

    public HistoryFence? Fence => Store?.Fence;

    /// <summary>The other nodes that the table lists as running, of whatever cluster.</summary>
    public IEnumerable<TableNode> Listed => table?.View?.Running.Where(node => node.Node != settings.NodeId) ?? [];

    /// <summary>True if there may be another member to ask.</summary>
    public bool HasOthers => table is not null || Others().Count > 0;

    /// <summary>True if there is a membership store, and it has not answered yet.</summary>
    public bool IsTableUnread => table is { View: null };

    /// <summary>Waits a moment for the first read of the table.</summary>
    public async Task AwaitTableAsync(CancellationToken cancellation)
    {
        await ((Task?)table?.FirstAttempt ?? Task.CompletedTask).WaitAsync(TableTimeout, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
    }

    /// <summary>The gateways of the members that run. Leaves out those whose history was dismissed, or replaced by another one.</summary>
    public async Task<IReadOnlyList<(NodeId Node, string Gateway)>> FindAllAsync(CancellationToken cancellation)
    {
        var cards = (await AskAllAsync(cancellation)).FindAll(card => Fence?.IsDismissed(card.History) != true);
        return
        [
            .. from card in cards
               where !cards.Exists(other => other.Cluster == card.Cluster && other.History.Replaces(card.History))
               select (card.Node, card.Gateway),
            .. from node in Listed
               where node.Label is null && !cards.Exists(card => card.Node == node.Node)
               select (node.Node, node.Gateway),
        ];
    }

    /// <summary>Null if the member does not answer, or runs version 0.1.</summary>
    public async Task<MemberCard?> AskAsync(HubMember member, CancellationToken cancellation)
    {
        if (!OlderNodes.MayBeDialled(table, member.Node))
        {
            return null;
        }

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
    public async Task CheckHistoryAsync(NodeStore store, CancellationToken cancellation)
    {
        await AwaitTableAsync(cancellation);
        await AskAllAsync(cancellation);
        await CheckTableAsync(store, cancellation);
    }

    /// <summary>
    /// A hub that was restored on other machines is only known from the table. Its row is not believed, because the store has no certificate of the cluster:
    /// the node is asked.
    /// </summary>
    public async Task CheckTableAsync(NodeStore store, CancellationToken cancellation)
    {
        var (fence, newest) = (store.Fence, store.Fence.Newest);
        bool IsNews(HistoryId history) => history.Replaces(newest) && !fence.IsDismissed(history);
        if (!fence.IsReplaced && await AskListedAsync(store.Progress.Cluster, IsNews, cancellation) is { } card)
        {
            fence.Hear(card.Cluster, card.History, $"hub node {card.Node} of the membership table", card.Gateway);
        }
    }

    /// <summary>A running hub node that has the data of a history, among the members and in the table; null if none answers.</summary>
    public async Task<MemberCard?> FindHistoryAsync(ClusterUuid cluster, HistoryId history, CancellationToken cancellation)
    {
        List<MemberCard?> cards = [.. await AskAllAsync(cancellation)];
        cards.Add(await AskListedAsync(cluster, listed => listed == history, cancellation));
        return cards.Find(card => card?.Cluster == cluster && card.History == history);
    }

    /// <summary>What one of the nodes says of itself whose rows have a wanted history; null if none answers.</summary>
    private async Task<MemberCard?> AskListedAsync(ClusterUuid cluster, Func<HistoryId, bool> isWanted, CancellationToken cancellation)
    {
        var gateways = table?.View?.Running.Where(node => node.Label?.Cluster == cluster && isWanted(node.Label.History))
            .Select(node => node.Gateway).ToList();
        if (gateways is not { Count: > 0 })
        {
            return null;
        }

        try
        {
            await using var link = new GatewayLink(new() { Gateways = gateways, Transport = settings.Transport }, time, NullLoggerFactory.Instance);
            link.Start();
            var session = await link.ConnectAsync(ConnectTimeout, cancellation);
            var answer = await session.Node.PingAsync().AsTask().WaitOrAbandonAsync(session, ConnectTimeout, time, cancellation);
            return new(session.Hello.Node, answer.Cluster, answer.Position.History, session.Gateway);
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            // It is asked again for as long as its row says that it runs.
            return null;
        }
    }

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
