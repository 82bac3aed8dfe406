using Microsoft.Extensions.Logging;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Carries out what <see cref="MoveRules"/> decide, and tells the other members of all moves. It needs no leader, because a hub whose
/// members have moved has none. Owns one loop.
/// </summary>
internal sealed class MemberMover(RaftNodeOptions options, MemberStorage members, NodeStore store, TimeProvider time, ILogger logger)
    : IAsyncDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(3);

    /// <summary>For this long after a move the old address is told of it, so that a copy of the member that starts there stops voting.</summary>
    private static readonly TimeSpan OldAddressPeriod = TimeSpan.FromDays(30);

    private readonly BackgroundLoop _loop = new(LoopKind.Moves, Period, time, logger);

    // The members that have confirmed one list of moves, under one membership: a member that was repaired since has lost the list.
    private readonly HashSet<HubMember> _informed = [];
    private (IReadOnlyList<MemberMove>? Moves, HubConfiguration? Membership) _informedOf;

    public void Start() => _loop.Start(store.Loops, TimeSpan.Zero, StepAsync);

    /// <summary>Moves every member that answers to the address in its own settings. The moves are durable here on return.</summary>
    public async Task<MoveVerdict> MoveAsync(CancellationToken cancellation)
    {
        var (agreed, own) = (members.Agreed, store.Progress);
        var places = agreed.Members.Select(members.Addresses.Of).Union(options.Members.Where(member => agreed.Has(member.Node)));
        using var limit = new CancellationTokenSource(AskTimeout, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        var answers = await Task.WhenAll(places.Select(place => MemberCard.AskAsync(place, options.Transport, end.Token))).ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
        var cards = answers.Append(MemberCard.Of(options, store, time)).OfType<MemberCard>()
            .Where(card => card.Cluster == own.Cluster && card.History == own.Position.History);
        var verdict = MoveRules.Judge(agreed, members.Addresses, [.. cards]);
        members.Addresses.Record(verdict.Moves, time.GetUtcNow());
        _loop.Wake();
        return verdict;
    }

    private async ValueTask<TimeSpan> StepAsync(CancellationToken stop)
    {
        var (moves, agreed) = (members.Addresses.Moves, members.Agreed);
        if (moves.Count == 0)
        {
            return Period;
        }

        if (!ReferenceEquals(moves, _informedOf.Moves) || !ReferenceEquals(agreed, _informedOf.Membership))
        {
            _informed.Clear();
            _informedOf = (moves, agreed);
        }

        var current = agreed.Members.Concat(agreed.Invited).Select(members.Addresses.Of).ToList();
        var since = (time.GetUtcNow() - OldAddressPeriod).ToUnixTimeMilliseconds();
        var old = moves.Where(move => move.At > since).Select(move => move.From).Except(current);
        var places = current.Where(member => member.Node != options.Self).Except(_informed).Concat(old).ToList();

        var request = new MovesRequest(store.Progress.Cluster, store.Progress.Position.History, moves);
        var network = RaftNetwork.ForRequests(options, store, time, logger);
        var answers = await Task.WhenAll(places.Select(place => TellAsync(place, request, network, stop))).ConfigureAwait(false);
        _informed.UnionWith(places.Where((_, i) => answers[i]));
        return Period;
    }

    private static async Task<bool> TellAsync(HubMember place, MovesRequest request, RaftNetwork network, CancellationToken stop)
    {
        try
        {
            using var channel = new RaftChannel(place, network);
            return await channel.AskAsync(request, stop).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Nothing listens there now. The next step tries again.
            return false;
        }
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();
}
