using DotNext.Net.Cluster.Consensus.Raft;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// What a leader does in Raft to change the membership or to transfer its leadership. The calls throw if this member does not lead, or stops leading.
/// </summary>
internal sealed class RaftLeader(HubCluster cluster, DotNextLog log, RaftNetwork network, TimeSpan electionTimeout, TimeProvider time)
{
    /// <summary>The voters that answer now, with this member.</summary>
    public async Task<IReadOnlySet<NodeId>> FindRespondingAsync(CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(2 * electionTimeout, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        var peers = cluster.Members.ToList();
        var answers = await Task.WhenAll(peers.Select(peer => peer.ProbeAsync(end.Token))).ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
        return peers.Where((_, i) => answers[i] is not null).Select(peer => peer.Member.Node).ToHashSet();
    }

    /// <summary>
    /// Appends a membership, which counts from that moment, and waits until it is applied. The caller has passed a read barrier and runs no other change.
    /// </summary>
    /// <param name="term">In which the caller judged the change.</param>
    public async Task AppendAsync(HubConfiguration next, Term term, CancellationToken cancellation)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cluster.Leading, cancellation);
        var before = cluster.Latest;
        if (!before.Members.ToHashSet().SetEquals(next.Members))
        {
            // A member that has this entry knows that the previous change is committed.
            await cluster.ReplicateAsync(new EmptyLogEntry { Term = term.Value }, end.Token).ConfigureAwait(false);
        }

        var index = log.AppendConfiguration(term, MembershipText.Encode(next));

        // Not cancelled: the entry is in the log, and the library must replicate it to the new members.
        await cluster.InstallMembersAsync(CancellationToken.None).ConfigureAwait(false);
        await cluster.ForceReplicationAsync(end.Token).ConfigureAwait(false);
        await cluster.AuditTrail.WaitForApplyAsync(index.Value, end.Token).ConfigureAwait(false);
        if (log.TermOf(index) != term)
        {
            throw new NotLeaderException();
        }
    }

    /// <summary>
    /// Replicates the log to a node that is not a voter, until it has all that was committed when its last request was sent (dissertation, 4.2.1). False if it
    /// rejects the log.
    /// </summary>
    public async Task<bool> CatchUpAsync(HubMember node, CancellationToken cancellation)
    {
        var term = log.LeadingTerm.Value;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cluster.Leading, cancellation);
        using var peer = new RaftPeer(node, cluster, network);
        for (var next = log.Last.Next; ;)
        {
            var (committed, previous) = (log.Committed, new LogIndex(next.Value - 1));
            var previousTerm = log.TermOf(previous) ?? default;
            var (floor, entries) = log.ReadRequest(next);

            // After the read: the log of a member that no longer leads may have entries of another leader.
            end.Token.ThrowIfCancellationRequested();
            var answer = floor is { } truncated
                ? await SendFloorAsync(peer, term, truncated, end.Token).ConfigureAwait(false)
                : await peer.SendAsync(term, new(previous, previousTerm), entries, committed, end.Token).ConfigureAwait(false);
            if (answer.Term > term)
            {
                await cluster.AdoptTermAsync(answer.Term).ConfigureAwait(false);
                return false;
            }

            if (HubCluster.IsAccepted(answer.Value.Result))
            {
                next = new(answer.Value.LastIndex + 1);
                if (floor is null && next > committed)
                {
                    return true;
                }
            }
            else if (floor is null && previous > LogIndex.None && answer.Value.Result == HeartbeatResult.Rejected)
            {
                next = new(Math.Min(previous.Value, answer.Value.LastIndex + 1));
            }
            else
            {
                return false;
            }
        }
    }

    private static async Task<Result<ReplicationStatus>> SendFloorAsync(RaftPeer peer, long term, RaftFloor floor, CancellationToken cancellation)
    {
        var answer = await peer.SendFloorAsync(term, floor, cancellation).ConfigureAwait(false);
        return new() { Term = answer.Term, Value = new() { Result = answer.Value, LastIndex = floor.Index.Value } };
    }

    /// <summary>
    /// Before a transfer, when nothing is appended any more: replicates until a successor has the whole log, for an election timeout at most. A member that lacks
    /// entries cannot win.
    /// </summary>
    /// <param name="successor">Null for any member.</param>
    public async Task PrepareSuccessorAsync(NodeId? successor, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(electionTimeout, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cluster.Leading, cancellation);
        var heirs = cluster.Members.Where(peer => peer.IsRemote && (successor is null || peer.Member.Node == successor)).ToList();
        try
        {
            do
            {
                await cluster.ForceReplicationAsync(end.Token).ConfigureAwait(false);
            }
            while (!heirs.Exists(heir => heir.MatchIn(log.LeadingTerm.Value) == log.Last));
        }
        catch (Exception e) when (e is OperationCanceledException or NotLeaderException)
        {
            // The election selects a member that has all committed entries in any case.
        }
    }
}
