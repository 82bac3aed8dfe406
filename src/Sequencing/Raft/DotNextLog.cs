using DotNext.IO;
using DotNext.IO.Log;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// <see cref="RaftLog"/> as the consensus library sees it, in place of the library's own log
/// (docs/internals/design/raft-log.md). The library lets nobody else implement <see cref="IPersistentState"/>, but a class
/// that derives from its log may implement every member anew, and RaftCluster calls through the interface. Of the base nothing is used.
/// </summary>
internal sealed class DotNextLog : WriteAheadLog, IRaftLog, IPersistentState, IAuditTrail<IRaftLogEntry>, IAuditTrail
{
    private readonly RaftLog _log;

    /// <inheritdoc cref="RaftLogOptions.MaxRequestBytes"/>
    public long MaxRequestBytes { get; init; } = new RaftLogOptions().MaxRequestBytes;

    /// <summary>
    /// How long a request of the leader waits at most where this member applies too slowly. Half of the shortest election timeout, so that neither
    /// the leader nor this member gives the other up.
    /// </summary>
    public TimeSpan LongestHold { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>For <see cref="LongestHold"/>.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Saves the membership of a configuration entry when that is applied.</summary>
    public Action<RaftLogEntry> ApplyMembers { get; init; } = static _ => { };

    /// <summary>How far the library may commit.</summary>
    public Func<LogIndex> CommitLimit { get; set; } = static () => new(long.MaxValue);

    /// <summary>Whether this member may lead a term. The library's membership follows the log's with a delay, so its own count of votes is not enough.</summary>
    public Func<long, bool> HasWon { get; set; } = static _ => true;

    /// <summary>The member that asks for a vote now, in place of the one that the library names; null if that is the true one.</summary>
    public ClusterMemberId? Candidate { get; set; }

    /// <param name="shell">What the base insists on; it keeps files of its own there, which mean nothing.</param>
    /// <param name="store">The disk; disposed with this.</param>
    /// <param name="state">What entries are applied to.</param>
    /// <param name="machine">Applies entries, and hears of the first failure.</param>
    public DotNextLog(Options shell, IRaftLogStore store, NodeStore state, HubStateMachine machine)
        : base(shell, IStateMachine.CreateNoOp()) => _log = new(store, state, machine, SaveMembersAsync);

    /// <inheritdoc/>
    public Term LeadingTerm => _log.LeadingTerm;

    /// <inheritdoc/>
    public long? FlushUnderWay => _log.FlushUnderWay;

    /// <inheritdoc/>
    public LogIndex Applied => _log.Applied;

    public LogIndex Last => _log.Last;

    /// <inheritdoc cref="RaftLog.Committed"/>
    public LogIndex Committed => _log.Committed;

    /// <inheritdoc cref="RaftLog.LastConfiguration"/>
    public RaftLogEntry? LastConfiguration => _log.LastConfiguration;

    /// <inheritdoc/>
    public Term? TermOf(LogIndex index) => _log.TermAt(index) is var (term, floor) && term != default && (floor is null || floor.Value.Index == index) ? term : null;

    long IAuditTrail.LastEntryIndex => _log.Last.Value;

    long IAuditTrail.LastCommittedEntryIndex => _log.Committed.Value;

    bool IAuditTrail.IsLogEntryLengthAlwaysPresented => true;

    long IPersistentState.Term => _log.Votes.Term.Value;

    int IPersistentState.Version => HubStateMachine.ProtocolVersion;

    /// <summary>Reads and checks all of the log; once, before anything else. Throws <see cref="StorageException"/> (Corrupt).</summary>
    public void Load() => _log.Load();

    /// <summary>Completes when this member's disk has an entry.</summary>
    public ValueTask FlushedAsync(LogIndex index, CancellationToken cancellation) => _log.FlushedAsync(index, cancellation);

    Task IAuditTrail.InitializeAsync(CancellationToken token) => _log.StartAsync(token).AsTask();

    bool IPersistentState.IsVotedFor(in ClusterMemberId id) => _log.Votes.Candidate is not { } candidate || new ClusterMemberId(candidate.Span) == (Candidate ?? id);

    ValueTask<long> IPersistentState.IncrementTermAsync(ClusterMemberId member, CancellationToken token) =>
        new(_log.Vote(votes => new(new(votes.Term.Value + 1), BytesOf(member))).Term.Value);

    ValueTask IPersistentState.UpdateTermAsync(long term, bool resetLastVote, CancellationToken token)
    {
        _log.Vote(votes => new(new(term), resetLastVote ? null : votes.Candidate));
        return ValueTask.CompletedTask;
    }

    ValueTask IPersistentState.UpdateVotedForAsync(ClusterMemberId member, CancellationToken token)
    {
        _log.Vote(votes => votes with { Candidate = BytesOf(Candidate ?? member) });
        return ValueTask.CompletedTask;
    }

    /// <summary>How the votes name a member.</summary>
    public static ReadOnlyMemory<byte> BytesOf(in ClusterMemberId member)
    {
        var bytes = new byte[ClusterMemberId.Size];
        member.Format(bytes);
        return bytes;
    }

    /// <summary>Leader. Throws <see cref="StaleLeadershipException"/> where the leadership is over.</summary>
    async ValueTask<long> IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(TEntry entry, CancellationToken token)
    {
        RequireNoSnapshot(entry);
        var payload = entry.TryGetMemory(out var bytes) ? bytes.ToArray() : await entry.ToByteArrayAsync(null, token).ConfigureAwait(false);

        // An entry of no kind is the first of a leadership.
        var begins = entry is { CommandId: null, IsConfiguration: false };
        if (begins && entry.Term != LeadingTerm.Value && !HasWon(entry.Term))
        {
            throw new StaleLeadershipException(new(entry.Term));
        }

        return _log.AppendNext(new(entry.Term), entry.CommandId, entry.IsConfiguration, begins, payload).Value;
    }

    /// <summary>Leader. Throws <see cref="StaleLeadershipException"/> if its term is over.</summary>
    public LogIndex AppendConfiguration(Term term, ReadOnlyMemory<byte> membership) => _log.AppendNext(term, commandId: null, isConfiguration: true, begins: false, membership);

    /// <summary>Follower. A request is read whole before the log is touched: it may break off in the middle.</summary>
    async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(ILogEntryProducer<TEntry> entries, long startIndex, bool skipCommitted, CancellationToken token)
    {
        if (entries.RemainingCount > 0)
        {
            await _log.AwaitRoomAsync(LongestHold, Time, token).ConfigureAwait(false);
        }

        var request = new List<RaftLogEntry>((int)Math.Min(entries.RemainingCount, 1024));
        while (await entries.MoveNextAsync().ConfigureAwait(false))
        {
            request.Add(await ReadAsync(entries.Current, startIndex + request.Count, token).ConfigureAwait(false));
        }

        _log.Append(request, new(startIndex), skipCommitted);
    }

    /// <summary>The floor of a leader that has cut its log, or one entry at its place, for which RaftCluster does not ask.</summary>
    async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(TEntry entry, long startIndex, CancellationToken token)
    {
        if (entry.IsSnapshot)
        {
            _log.Install(new(new(startIndex), new(entry.Term)));
        }
        else
        {
            _log.Append([await ReadAsync(entry, startIndex, token).ConfigureAwait(false)], new(startIndex), skipCommitted: false);
        }
    }

    private static async ValueTask<RaftLogEntry> ReadAsync<TEntry>(TEntry entry, long index, CancellationToken token)
        where TEntry : IRaftLogEntry
    {
        RequireNoSnapshot(entry);
        var payload = entry is StoredEntry && entry.TryGetMemory(out var owned) ? owned : await entry.ToByteArrayAsync(null, token).ConfigureAwait(false);
        return new(new(index), new(entry.Term), entry.CommandId, entry.IsConfiguration, payload);
    }

    private static void RequireNoSnapshot<TEntry>(TEntry entry)
        where TEntry : IRaftLogEntry
    {
        if (entry.IsSnapshot)
        {
            throw new InvalidOperationException("A snapshot is not appended.");
        }
    }

    ValueTask<long> IAuditTrail.CommitAsync(long endIndex, CancellationToken token) =>
        endIndex == 0 ? new(0) : _log.CommitAsync(new(Math.Min(endIndex, CommitLimit().Value)), token);

    /// <summary>Commits entries that a majority has, or that a leader has reported as committed.</summary>
    public ValueTask<long> CommitUpToAsync(LogIndex index, CancellationToken cancellation) => _log.CommitAsync(index, cancellation);

    /// <inheritdoc cref="RaftLog.CommitIfPresent"/>
    public bool CommitIfPresent(RaftFloor entry) => _log.CommitIfPresent(entry);

    /// <summary>The entries of one request, or the floor if the log does not reach back to the first.</summary>
    public (RaftFloor? Floor, List<StoredEntry> Entries) ReadRequest(LogIndex first)
    {
        var (floor, entries) = _log.Read(first, _log.Last, MaxRequestBytes);
        _log.Load(entries);
        return (floor, entries);
    }

    ValueTask IAuditTrail.WaitForApplyAsync(long index, CancellationToken token) => _log.AppliedAsync(new(index), token);

    ValueTask IAuditTrail.WaitForApplyAsync(CancellationToken token) => _log.AppliedNextAsync(token);

    private ValueTask SaveMembersAsync(RaftLogEntry entry, CancellationToken cancellation)
    {
        ApplyMembers(entry);
        return ValueTask.CompletedTask;
    }

    /// <summary>
    /// Entries for a follower, about <see cref="MaxRequestBytes"/> of them, or terms. The library would send everything a follower lacks
    /// at once, and it answers nobody else while it takes that. And to one that is far away it would send what there was
    /// when the request began to wait for its turn, up to 16 round trips ago: it gets what there is now.
    /// </summary>
    ValueTask<TResult> IAuditTrail<IRaftLogEntry>.ReadAsync<TResult>(
        ILogEntryConsumer<IRaftLogEntry, TResult> reader, long startIndex, long endIndex, CancellationToken token)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(startIndex);
        if (!reader.LogEntryMetadataOnly)
        {
            endIndex = Math.Max(endIndex, _log.Last.Value);
        }

        if (startIndex > endIndex)
        {
            return reader.ReadAsync<StoredEntry, StoredEntry[]>([], null, token);
        }

        if (reader.LogEntryMetadataOnly && startIndex == endIndex)
        {
            // One term: asked for with each request to a follower.
            var (term, below) = _log.TermAt(new(startIndex));
            return reader.ReadAsync<TermEntry, TermEntry[]>([new(term)], below?.Index.Value, token);
        }

        var (floor, entries) = _log.Read(new(startIndex), new(endIndex), reader.LogEntryMetadataOnly ? long.MaxValue : MaxRequestBytes);
        if (!reader.LogEntryMetadataOnly)
        {
            _log.Load(entries);
        }

        return floor is { } cut
            ? reader.ReadAsync<IRaftLogEntry, List<IRaftLogEntry>>([new LogFloor(cut), .. entries], cut.Index.Value, token)
            : reader.ReadAsync<StoredEntry, List<StoredEntry>>(entries, null, token);
    }

    protected override async ValueTask DisposeAsyncCore()
    {
        await _log.DisposeAsync().ConfigureAwait(false);
        await base.DisposeAsyncCore().ConfigureAwait(false);
    }
}
