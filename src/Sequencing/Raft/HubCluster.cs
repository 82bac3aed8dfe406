using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using DotNext.Diagnostics;
using DotNext.IO.Log;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// DotNext's Raft, with the <see cref="VotingRules"/> of the hub: which membership counts, whom a member votes for, and when an entry is committed
/// (docs/internals/design/hub-membership.md). The library keeps the roles, terms, timers and replication rounds.
/// </summary>
internal sealed class HubCluster : RaftCluster<RaftPeer>
{
    private readonly DotNextLog _log;
    private readonly MemberStorage _members;
    private readonly RaftNetwork _network;
    private readonly RaftFloor _knownCommitted;
    private readonly TimeSpan _shortestTimeout;

    [SuppressMessage("Usage", "CA2213:Disposable fields should be disposed", Justification = "Requests may still wait for it, and it has no handle.")]
    private readonly SemaphoreSlim _voting = new(1);
    private readonly Lock _parsing = new();
    private HubConfiguration? _parsed;
    private RaftLogEntry? _parsedEntry;
    private volatile HubConfiguration? _installed;
    private long _appends;

    /// <param name="knownCommitted">An entry that is committed, and that the log of this member may lack.</param>
    [SetsRequiredMembers]
    public HubCluster(
        HubMember self, DotNextLog log, MemberStorage members, RaftFloor knownCommitted, RaftNetwork network, TimeSpan electionTimeout, TimeProvider time, ILogger logger)
        : base(new Settings(electionTimeout))
    {
        (_log, _members, _knownCommitted, _network, _shortestTimeout) = (log, members, knownCommitted, network, electionTimeout);
        (AuditTrail, Logger, Time) = (log, logger, time);
        Id = ClusterMemberId.FromEndPoint(self.Address);
        Ballots = new(time);
        log.CommitLimit = () => HeldByMajority(AuditTrail.Term);
        log.HasWon = Ballots.HasWon;
    }

    public ClusterMemberId Id { get; }

    public TimeProvider Time { get; }

    public Ballots Ballots { get; }

    /// <summary>The membership that this member has applied.</summary>
    public HubConfiguration Applied => _members.Agreed;

    /// <summary>The membership that counts for votes and commits.</summary>
    public HubConfiguration Latest => VotingRules.Latest(_log.LastConfiguration is { } entry ? Parse(entry) : null, Applied);

    /// <summary>How many requests of leaders this member has received.</summary>
    public long LeaderRequests => Interlocked.Read(ref _appends);

    /// <summary>Cancelled unless this member leads and has committed an entry of its term.</summary>
    public CancellationToken Leading => Guarded(static cluster => cluster.LeadershipToken);

    public bool HasLeader => Leader is not null && !Guarded(static cluster => cluster.ConsensusToken).IsCancellationRequested;

    protected override ILogger Logger { get; }

    private CancellationToken Guarded(Func<HubCluster, CancellationToken> read)
    {
        try
        {
            return read(this);
        }
        catch (UnreachableException)
        {
            // A failed change of role left the library in no role at all.
            return new(canceled: true);
        }
    }

    private HubConfiguration Parse(RaftLogEntry entry)
    {
        lock (_parsing)
        {
            if (!ReferenceEquals(entry, _parsedEntry))
            {
                (_parsed, _parsedEntry) = (MembershipText.Parse(entry.Payload.Span, entry.Index), entry);
            }

            return _parsed!;
        }
    }

    public static bool IsAccepted(HeartbeatResult result) => result is HeartbeatResult.Replicated or HeartbeatResult.ReplicatedWithLeaderTerm;

    /// <summary>Replays the log. <see cref="Follow"/> starts the timers.</summary>
    public override async Task StartAsync(CancellationToken token = default)
    {
        await InstallMembersAsync(token).ConfigureAwait(false);
        await base.StartAsync(token).ConfigureAwait(false);
    }

    public void Follow() => StartFollowing();

    /// <summary>Gives the library the <see cref="Latest"/> membership. A member that is not in it follows, and is never a candidate.</summary>
    public async ValueTask InstallMembersAsync(CancellationToken cancellation)
    {
        if (ReferenceEquals(_installed, Latest))
        {
            return;
        }

        var scope = await ChangeConfigurationAsync(cancellation).ConfigureAwait(false);
        await using (scope.ConfigureAwait(false))
        {
            var latest = _installed = Latest;
            var peers = scope.Members.Values.ToList();
            peers.FindAll(peer => !latest.Members.Contains(peer.Member)).ForEach(scope.MarkAsRemoved);
            foreach (var member in latest.Members.Where(member => !peers.Exists(peer => peer.Member == member)))
            {
                scope.MarkAsAdded(new(member, this, _network));
            }
        }
    }

    /// <summary>Leader: a follower has acknowledged entries.</summary>
    public async ValueTask OnAcknowledgedAsync(long term, CancellationToken cancellation)
    {
        if (HeldByMajority(term) is var held && held.Value > AuditTrail.LastCommittedEntryIndex)
        {
            await _log.CommitUpToAsync(held, cancellation).ConfigureAwait(false);
        }

        // Also if this answer has committed nothing: its sender may be the slower follower.
        NotifyFollowers();
    }

    /// <summary>
    /// Tells the followers that have the last entry that it is committed, so that they apply it while
    /// this member does. An earlier entry needs no notice: the request with the next one has the commit index.
    /// </summary>
    private void NotifyFollowers()
    {
        var committed = _log.Committed;
        if (committed == _log.Last && _log.TermOf(committed) is { } term)
        {
            foreach (var peer in Members)
            {
                peer.NotifyCommitted(new(committed, term));
            }
        }
    }

    /// <summary>
    /// The last entry that a majority has acknowledged to this member as the leader of a term. The library's own figure is the median of the answers that it has
    /// so far, which with four or five members can be an entry that only two have.
    /// </summary>
    private LogIndex HeldByMajority(long term)
    {
        var last = AuditTrail.LastEntryIndex;
        if (term != _log.LeadingTerm.Value || term != AuditTrail.Term)
        {
            return LogIndex.None;
        }

        // Read after the end of the log, so that it is the membership of all entries up to there, or a later one.
        var voters = Latest.Members;
        Span<long> matches = stackalloc long[voters.Count];
        foreach (var peer in Members)
        {
            for (var i = 0; i < voters.Count; i++)
            {
                if (voters[i] == peer.Member)
                {
                    matches[i] = peer.IsRemote ? Math.Min(peer.MatchIn(term).Value, last) : last;
                }
            }
        }

        // An entry of an earlier term can still be replaced, however many have it (Raft paper, figure 8). A hub of one has no other leader.
        var held = VotingRules.HeldByMajority(matches);
        return voters.Count == 1 || _log.TermOf(held)?.Value == term ? held : LogIndex.None;
    }

    public async ValueTask<Result<ReplicationStatus>> OnAppendAsync(AppendHeader request, IncomingEntries entries, CancellationToken cancellation)
    {
        await ResignBeforeAsync(request.Term, cancellation).ConfigureAwait(false);

        // The library gets no commit index: whatever it commits is limited as for a leader.
        var answer = await AppendEntriesAsync(
            request.Leader, request.Term, entries, request.Previous.Index.Value, request.Previous.Term.Value, commitIndex: 0, request.Version, cancellation).ConfigureAwait(false);
        if (answer.Term <= request.Term)
        {
            Interlocked.Increment(ref _appends);
        }

        if (IsAccepted(answer.Value.Result))
        {
            await _log.CommitUpToAsync(new(Math.Min(request.Committed.Value, answer.Value.LastIndex)), cancellation).ConfigureAwait(false);
            await InstallMembersAsync(LifecycleToken).ConfigureAwait(false);
        }

        return answer;
    }

    public async ValueTask<Result<HeartbeatResult>> OnFloorAsync(FloorRequest request, CancellationToken cancellation)
    {
        // First, because the entries that changed the membership may be among those that the floor replaces.
        if (request.Term >= AuditTrail.Term && request.Members.Members.Count > 0)
        {
            _members.AdoptNewer(request.Members);
        }

        var answer = await InstallSnapshotAsync(
            request.Leader, request.Term, new LogFloor(request.Floor), request.Floor.Index.Value, request.Version, cancellation).ConfigureAwait(false);
        await InstallMembersAsync(LifecycleToken).ConfigureAwait(false);
        return answer;
    }

    /// <summary>
    /// A member votes also for a candidate that it does not know, and also if it is not a voter itself: the candidate may have a newer membership. The library
    /// rejects unknown candidates, so it is shown a member that it knows, and the log records the true one.
    /// </summary>
    public async ValueTask<Result<byte>> OnVoteAsync(VoteRequest request, CancellationToken cancellation)
    {
        if (!VotingRules.MayLead(request.Last, _knownCommitted, Applied) || Members.FirstOrDefault() is not { Id: var known })
        {
            return new() { Term = AuditTrail.Term };
        }

        // The library refuses votes for its own random timeout after a heartbeat. An election would then wait for the slowest member.
        if (Internals<RaftPeer>.LastHeartbeat(this).Elapsed >= _shortestTimeout)
        {
            ForgetLeader();
            await ResignBeforeAsync(request.IsPreVote ? 0 : request.Term, cancellation).ConfigureAwait(false);
        }

        var answer = await AnswerVoteAsync(request, known, cancellation).ConfigureAwait(false);
        if (answer.Value == Ballot.Granted)
        {
            Ballots.NoteGranted();
        }

        return answer;
    }

    private async ValueTask<Result<byte>> AnswerVoteAsync(VoteRequest request, ClusterMemberId known, CancellationToken cancellation)
    {
        var (index, term) = (request.Last.Index.Value, request.Last.Term.Value);
        if (request.IsPreVote)
        {
            var preVote = await PreVoteAsync(known, request.Term + 1, index, term, request.Version, cancellation).ConfigureAwait(false);
            return new() { Term = preVote.Term, Value = (byte)preVote.Value };
        }

        await _voting.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            _log.Candidate = request.Candidate;
            var vote = await VoteAsync(known, request.Term, index, term, request.Version, cancellation).ConfigureAwait(false);
            return new() { Term = vote.Term, Value = vote.Value ? Ballot.Granted : (byte)0 };
        }
        finally
        {
            _log.Candidate = null;
            _voting.Release();
        }
    }

    public ValueTask<long?> OnSynchronizeAsync(long committed, CancellationToken cancellation) => SynchronizeAsync(committed, cancellation);

    /// <inheritdoc cref="RaftLog.CommitIfPresent"/>
    public bool OnCommitted(RaftFloor entry) => _log.CommitIfPresent(entry);

    /// <summary>Another node has a higher term, in an answer that the library does not look at. This member takes the term as a follower.</summary>
    public async Task AdoptTermAsync(long term)
    {
        if (term > AuditTrail.Term)
        {
            // A request of that term that fits no log. It counts as a heartbeat, which it is not.
            await AppendEntriesAsync(
                default, term, ILogEntryProducer<StoredEntry>.Empty, prevLogIndex: long.MaxValue, 0, 0, HubStateMachine.ProtocolVersion, LifecycleToken).ConfigureAwait(false);
            ForgetLeader();
        }
    }

    /// <summary>The library stores a higher term before it steps down. If the disk stalls, this member would hold its callers as a leader for as long.</summary>
    private async ValueTask ResignBeforeAsync(long term, CancellationToken cancellation)
    {
        if (term > AuditTrail.Term)
        {
            await StepDownAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Stops leading. False if this member does not lead.</summary>
    public async ValueTask<bool> StepDownAsync(CancellationToken cancellation)
    {
        var hasLed = await ResignAsync(cancellation).ConfigureAwait(false);
        if (hasLed)
        {
            ForgetLeader();
        }

        return hasLed;
    }

    /// <summary>Grants votes at once, although the last heartbeat was recent. That is safe because no read relies on a lease.</summary>
    public void ForgetLeader() => Internals<RaftPeer>.LastHeartbeat(this) = default;

    /// <summary>Leaves standby mode as a follower whose election timeout is over, like the dissertation's TimeoutNow.</summary>
    public async Task ResumeAsCandidateAsync(CancellationToken cancellation)
    {
        // The follower state reads the timeout once, when it starts.
        var usual = Interlocked.Exchange(ref Internals<RaftPeer>.TimeoutMilliseconds(this), 1);
        try
        {
            await RevertToNormalModeAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            Volatile.Write(ref Internals<RaftPeer>.TimeoutMilliseconds(this), usual);
        }
    }

    /// <summary>Two private fields of the library, which has no API to start an election early. Its version is pinned.</summary>
    private static class Internals<TMember>
        where TMember : class, IRaftClusterMember, IDisposable
    {
        [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "lastUpdated")]
        public static extern ref Timestamp LastHeartbeat(RaftCluster<TMember> cluster);

        [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "electionTimeout")]
        public static extern ref int TimeoutMilliseconds(RaftCluster<TMember> cluster);
    }

    private sealed class Settings(TimeSpan electionTimeout) : IClusterMemberConfiguration
    {
        public double HeartbeatThreshold => 0.3;

        public ElectionTimeout ElectionTimeout => new() { LowerValue = (int)electionTimeout.TotalMilliseconds, UpperValue = 2 * (int)electionTimeout.TotalMilliseconds };

        public bool Standby => false;

        public bool AggressiveLeaderStickiness => true;

        public bool IsLeaderLeaseEnabled => false;
    }
}
