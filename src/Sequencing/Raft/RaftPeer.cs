using System.Collections.Immutable;
using System.Net;
using DotNext.IO;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// A member as the library calls it, this one included. All answers pass through here, so <see cref="HubCluster"/> can count votes and acknowledgements itself.
/// </summary>
internal sealed class RaftPeer(HubMember member, HubCluster cluster, RaftNetwork network) : IRaftClusterMember, IDisposable
{
    private const int Version = HubStateMachine.ProtocolVersion;

    /// <summary>Many heartbeats, and longer than the largest entry takes.</summary>
    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(10);

    private readonly RaftChannel _channel = new(member, network);
    private IRaftClusterMember.ReplicationState _state;
    private volatile Acknowledgement? _acknowledged;

    // The last entry that the member was told is committed.
    private long _told;

    private sealed record Acknowledgement(long Term, LogIndex Index, long At);

    public HubMember Member => member;

    public EndPoint EndPoint { get; } = member.Address;

    public ClusterMemberId Id { get; } = ClusterMemberId.FromEndPoint(member.Address);

    public bool IsRemote => Id != cluster.Id;

    public bool IsLeader => cluster.Leader == this;

    /// <summary>The last entry that this member has acknowledged to the leader of a term (the paper's matchIndex).</summary>
    public LogIndex MatchIn(long term) => _acknowledged is { } known && known.Term == term ? known.Index : LogIndex.None;

    /// <summary>On the leader: true for itself, and for a member that has recently accepted entries or a heartbeat.</summary>
    public bool IsAnswering => !IsRemote || (_acknowledged is { } known && cluster.Time.GetElapsedTime(known.At) < MaxSilence);

    ref IRaftClusterMember.ReplicationState IRaftClusterMember.State => ref _state;

    ClusterMemberStatus IClusterMember.Status => ClusterMemberStatus.Unknown;

    event Action<ClusterMemberStatusChangedEventArgs> IClusterMember.MemberStatusChanged
    {
        add { }
        remove { }
    }

    public async Task<Result<PreVoteResult>> PreVoteAsync(long term, long lastLogIndex, long lastLogTerm, CancellationToken token)
    {
        var answer = await AskForVoteAsync(new(IsPreVote: true, cluster.Id, term, new(new(lastLogIndex), new(lastLogTerm)), Version), token).ConfigureAwait(false);
        return new() { Term = answer.Term, Value = (PreVoteResult)answer.Value };
    }

    public async Task<Result<bool>> VoteAsync(long term, long lastLogIndex, long lastLogTerm, CancellationToken token)
    {
        var answer = await AskForVoteAsync(new(IsPreVote: false, cluster.Id, term, new(new(lastLogIndex), new(lastLogTerm)), Version), token).ConfigureAwait(false);
        return new() { Term = answer.Term, Value = answer.Value == Ballot.Granted };
    }

    /// <summary>The library waits for every answer. Once a majority has granted its votes, a silent member is reported as unavailable instead.</summary>
    private async Task<Result<byte>> AskForVoteAsync(VoteRequest request, CancellationToken cancellation)
    {
        var ballot = cluster.Ballots.Join(request, member, cluster.Latest);
        try
        {
            var counting = CountAsync();
            await Task.WhenAny(counting, ballot.Won).WaitAsync(cancellation).ConfigureAwait(false);
            var answer = counting.IsCompleted || ballot.HasVoteOf(member) ? await counting.ConfigureAwait(false) : null;
            return answer ?? throw new MemberUnavailableException(this);
        }
        finally
        {
            cluster.Ballots.Leave();
        }

        async Task<Result<byte>?> CountAsync()
        {
            try
            {
                // Not cancelled with the election: that would close a connection that the new leader needs. The network limits the time.
                var answer = IsRemote ? await AskAsync(request, CancellationToken.None).ConfigureAwait(false) : new() { Term = request.Term, Value = Ballot.Granted };
                ballot.Count(member, answer.Value);
                if (request.IsPreVote && answer.Value != Ballot.Granted && answer.Term > request.Term)
                {
                    // A member that is two terms ahead grants no pre-vote. If its log is too short to win itself, no term would ever change again.
                    await cluster.AdoptTermAsync(answer.Term).ConfigureAwait(false);
                }

                return answer;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // No answer; or this member stops, or its log has failed, which its session reports.
                return null;
            }
        }
    }

    async Task<Result<ReplicationStatus>> IRaftClusterMember.AppendEntriesAsync<TEntry, TList>(
        long term, TList entries, long prevLogIndex, long prevLogTerm, long commitIndex, CancellationToken token)
    {
        // Invariant: a member does not get the entry that removes it before that is committed. With it, the member could neither be elected nor vote for a
        // candidate that lacks it. The entries were read before this check.
        if (!cluster.Latest.Members.Contains(member))
        {
            throw new MemberUnavailableException(this);
        }

        var list = entries as IReadOnlyList<IRaftLogEntry> ?? [.. entries.Cast<IRaftLogEntry>()];
        var answer = await SendAsync(term, new(new(prevLogIndex), new(prevLogTerm)), list, new(commitIndex), token).ConfigureAwait(false);
        if (HubCluster.IsAccepted(answer.Value.Result))
        {
            TryRaiseTold(Math.Min(commitIndex, prevLogIndex + entries.Count));
            _acknowledged = new(term, new(prevLogIndex + entries.Count), cluster.Time.GetTimestamp());
            await cluster.OnAcknowledgedAsync(term, token).ConfigureAwait(false);
        }

        return answer;
    }

    /// <summary>Tells the member once that an entry of this leader is committed, if it has acknowledged the entry.</summary>
    public void NotifyCommitted(RaftFloor entry)
    {
        if (MatchIn(entry.Term.Value) >= entry.Index && TryRaiseTold(entry.Index.Value))
        {
            _ = _channel.NotifyAsync(entry);
        }
    }

    private bool TryRaiseTold(long index)
    {
        for (var told = Volatile.Read(ref _told); told < index; told = Volatile.Read(ref _told))
        {
            if (Interlocked.CompareExchange(ref _told, index, told) == told)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>AppendEntries, whose answer counts for no commit.</summary>
    public Task<Result<ReplicationStatus>> SendAsync(long term, RaftFloor previous, IReadOnlyList<IRaftLogEntry> entries, LogIndex committed, CancellationToken cancellation) =>
        AskAsync(new AppendRequest(new(cluster.Id, term, previous, committed, entries.Count, Version), entries), cancellation);

    Task<Result<HeartbeatResult>> IRaftClusterMember.InstallSnapshotAsync(
        long term, IRaftLogEntry snapshot, long snapshotIndex, IDataTransferObject configuration, long configurationVersion, CancellationToken token) =>
        SendFloorAsync(term, new(new(snapshotIndex), new(snapshot.Term)), token);

    public async Task<Result<HeartbeatResult>> SendFloorAsync(long term, RaftFloor floor, CancellationToken cancellation)
    {
        var answer = await AskAsync(new FloorRequest(cluster.Id, term, floor, cluster.Applied, Version), cancellation).ConfigureAwait(false);
        return new() { Term = answer.Term, Value = (HeartbeatResult)answer.Value };
    }

    public Task<long?> SynchronizeAsync(long commitIndex, CancellationToken token) =>
        IsRemote ? AskAsync(new SynchronizeRequest(commitIndex), token) : Task.FromResult<long?>(null);

    /// <summary>Whether the member leads; null if it does not answer.</summary>
    public async Task<bool?> ProbeAsync(CancellationToken cancellation)
    {
        // Twice, because the first attempt may find a connection of the member's previous process.
        for (var attempt = 0; attempt < 2; attempt++)
        {
            try
            {
                return await SynchronizeAsync(long.MaxValue, cancellation).ConfigureAwait(false) is not null;
            }
            catch (Exception e) when (e is MemberUnavailableException or OperationCanceledException)
            {
                // No answer.
            }
        }

        return null;
    }

    /// <summary>Throws only the two exceptions that the library expects.</summary>
    private async Task<TAnswer> AskAsync<TAnswer>(IRaftRequest<TAnswer> request, CancellationToken cancellation)
    {
        try
        {
            return await _channel.AskAsync(request, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new MemberUnavailableException(this, e.Message, e);
        }
    }

    /// <summary>The library calls this when a leadership ends. The closed connection starts the <see cref="Failover"/> of the other member.</summary>
    public ValueTask CancelPendingRequestsAsync()
    {
        _channel.Close();
        return ValueTask.CompletedTask;
    }

    ValueTask<IReadOnlyDictionary<string, string>> IClusterMember.GetMetadataAsync(bool refresh, CancellationToken token) => new(ImmutableDictionary<string, string>.Empty);

    Task<bool> IClusterMember.ResignAsync(CancellationToken token) => Task.FromResult(false);

    public void Dispose() => _channel.Dispose();
}
