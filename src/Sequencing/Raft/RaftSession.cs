using System.Diagnostics.CodeAnalysis;
using DotNext.Net.Cluster.Consensus.Raft;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// One period in which a member takes part in Raft: its log, the library and the Raft port. It ends with the node, or when the member must copy the state of
/// another. The library neither stops nor steps down if the log fails, so the owner must watch <see cref="Fault"/>.
/// </summary>
internal sealed partial class RaftSession : IAsyncDisposable
{
    private readonly RaftNodeOptions _options;
    private readonly MemberStorage _members;
    private readonly NodeStore _store;
    private readonly RaftFloor _knownCommitted;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly HubStateMachine _machine;
    private readonly DotNextLog _log;
    private readonly RaftNetwork _network;
    private readonly HubCluster _cluster;
    private readonly RaftServer _server;
    private readonly SingleFlight<bool> _barrier;
    private readonly TaskCompletionSource<Exception> _fault = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [SuppressMessage("Usage", "CA2213:Disposable fields should be disposed", Justification = "Callers may still hold this session, and it has no timer.")]
    private readonly CancellationTokenSource _ended = new();
    private Task _watching = Task.CompletedTask;

    /// <summary>Opens and checks the log. Throws <see cref="StorageException"/>.</summary>
    /// <param name="knownCommitted">An entry that is committed, and that the log may lack.</param>
    /// <param name="onLeaderChanged">Is called under a lock of the library.</param>
    public RaftSession(
        RaftNodeOptions options, RaftLogOptions logOptions, MemberStorage members, NodeStore store, HubStateMachine machine, RaftFloor knownCommitted,
        Action onLeaderChanged, TimeProvider time, ILoggerFactory loggers)
    {
        (_options, _members, _store, _machine, _knownCommitted, _time) = (options, members, store, machine, knownCommitted, time);
        _logger = loggers.CreateLogger<RaftNode>();
        _barrier = new(BarrierAsync);
        _log = OpenLog(logOptions);
        _network = new(options.ElectionTimeout, options.Transport, time, loggers.CreateLogger<RaftNetwork>())
        {
            Lookup = options.Lookup, Link = options.Link, History = () => store.Progress.Position.History,
            AnswerNewcomer = question => options.AnswerNewcomer(question, IsBlank),
            Card = () => MemberCard.Of(options, store, time), AddressOf = members.Addresses.Of,
        };
        var untilFault = new StartupLoggerFilter(machine.Fault, loggers);
        _cluster = new(Self, _log, members, knownCommitted, _network, options.ElectionTimeout, time, untilFault.CreateLogger<RaftCluster>());
        Failover = new(_cluster, _network, time, untilFault.CreateLogger<RaftNode>());
        Watch = new(options.Self, _cluster, _log, Failover, store, options.ElectionTimeout, time, _logger);
        Leader = new(_cluster, _log, _network, options.ElectionTimeout, time);
        _server = new(
            _cluster, _network, Failover.OnLeaderClosed, moves => moves.ApplyTo(members.Addresses, store.Progress),
            untilFault.CreateLogger<RaftNetwork>());
        Address = members.Addresses.Of(Self);
        _cluster.LeaderChanged += (_, leader) =>
        {
            LogLeaderChanged(leader?.Member.Node.Value ?? "none", Term.Value);
            Failover.OnLeaderChanged(isElected: leader is { IsRemote: false });
            onLeaderChanged();
        };
    }

    /// <summary>The address of this member when the session began.</summary>
    public HubMember Address { get; }

    public Failover Failover { get; }

    public RaftWatch Watch { get; }

    public RaftLeader Leader { get; }

    public UnreachedMembers Unreached => _network.Unreached;

    public HubCluster Cluster => _cluster;

    public DotNextLog Log => _log;

    /// <summary>Completes with the first failure, after which this session takes no part.</summary>
    public Task<Exception> Fault => _fault.Task;

    public Leadership Leadership => new(!_cluster.Leading.IsCancellationRequested && !_ended.IsCancellationRequested, Term, _cluster.Leader?.Member.Node);

    /// <summary>Entries of the log.</summary>
    public long LogEntries => _log.Last.Value - _machine.FloorIndex.Value;

    private Term Term => new(_cluster.AuditTrail.Term);

    private HubMember Self => _members.Find(_options.Self)!;

    /// <summary>True if this member has never voted, been a candidate or heard from a leader.</summary>
    private bool IsBlank => Term == default && _log.Last == LogIndex.None && _store.Progress.Cluster.IsNone;

    private DotNextLog OpenLog(RaftLogOptions logOptions)
    {
        var directory = Directory.CreateDirectory(_options.LogDirectory).FullName;
        var log = new DotNextLog(new() { Location = Path.Combine(directory, "library") }, _options.Disk(RaftLogStore.Open(_store, directory)), _store, _machine)
        {
            LongestHold = _options.ElectionTimeout / 2,
            MaxRequestBytes = logOptions.MaxRequestBytes,
            Time = _time,
            ApplyMembers = entry => _members.AdoptNewer(MembershipText.Parse(entry.Payload.Span, entry.Index)),
        };
        try
        {
            log.Load();
            return log;
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    /// <summary>Replays the log, then takes part. Does not wait for peers. Throws if the log does not reach the store's state, or if the port is in use.</summary>
    public async Task StartAsync(CancellationToken cancellation)
    {
        // The log is on disk before an entry is applied. Only a node that began to join under version 0.1 has state and no log yet.
        if (_members.Contains(_options.Self) && _log.Last < _store.Progress.AppliedIndex)
        {
            throw NeedsRepairException.LogLost(_store.Progress.AppliedIndex, _log.Last);
        }

        // A hub of one leads at once, in the term it has. In the previous one it may have sent a learner entries that its own disk never got.
        var leadsAlone = _cluster.Latest.Members is [var only] && only.Node == _options.Self;
        if (VotingRules.FirstTerm(Term, _knownCommitted, leadsAlone) is var term && term != Term)
        {
            await _cluster.AuditTrail.UpdateTermAsync(term.Value, resetLastVote: true, cancellation).ConfigureAwait(false);
        }

        _watching = WatchAsync();
        await _cluster.StartAsync(cancellation).ConfigureAwait(false);
        var listening = leadsAlone && _options is { MayMove: true, Members: [var configured] } ? configured : Address;
        await _server.StartAsync(_options.ListenAt(listening), cancellation).ConfigureAwait(false);
        _cluster.Follow();
    }

    /// <inheritdoc cref="IConsensusLog.ProposeAsync"/>
    public async ValueTask<ProposeResult> ProposeAsync(ReadOnlyMemory<byte> entry, CancellationToken cancellation)
    {
        // The term in which this member began to lead, not the one it knows of: a leader that was deposed a moment ago would stamp its
        // entry with the term of the new leader, whose entry at the same place is another.
        var leadership = _cluster.Leading;
        var term = _log.LeadingTerm.Value;
        if (leadership.IsCancellationRequested || _ended.IsCancellationRequested)
        {
            return ProposeResult.NotProposed;
        }

        using var linked = CancellationTokenSource.CreateLinkedTokenSource(leadership, _ended.Token, cancellation);
        try
        {
            await _cluster.ReplicateAsync(
                new BinaryLogEntry { Content = entry, Term = term, CommandId = HubStateMachine.CommandKind }, linked.Token).ConfigureAwait(false);
            return ProposeResult.Applied;
        }
        catch (StaleLeadershipException)
        {
            return ProposeResult.NotProposed;
        }
        catch (Exception e) when (e is NotLeaderException or OperationCanceledException)
        {
            return ProposeResult.Unknown;
        }
    }

    /// <inheritdoc cref="IConsensusLog.ReadBarrierAsync"/>
    public Task<bool> ReadBarrierAsync(CancellationToken cancellation) => _barrier.RunAsync().WaitAsync(cancellation);

    private async Task<bool> BarrierAsync()
    {
        var leadership = _cluster.Leading;
        if (leadership.IsCancellationRequested || _ended.IsCancellationRequested)
        {
            return false;
        }

        using var linked = CancellationTokenSource.CreateLinkedTokenSource(leadership, _ended.Token);
        try
        {
            // Linearizable only on the leader; a follower would be told a commit index without asking a majority.
            await _cluster.ApplyReadBarrierAsync(ReadBarrierType.Strong, linked.Token).ConfigureAwait(false);
            return !leadership.IsCancellationRequested;
        }
        catch (Exception e) when (e is NotLeaderException or QuorumUnreachableException or OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>
    /// True when this member has applied all that was committed when the leader was asked; false if no leader answers. A follower's own commit index would not do:
    /// it may be that of before a restart.
    /// </summary>
    public async Task<bool> SynchronizeAsync(CancellationToken cancellation)
    {
        try
        {
            if (Leadership.IsLeader)
            {
                return await ReadBarrierAsync(cancellation).ConfigureAwait(false);
            }

            if (_cluster.Leader is not { } leader || await leader.SynchronizeAsync(_log.Committed.Value, cancellation).ConfigureAwait(false) is not { } committed)
            {
                return false;
            }

            await _cluster.AuditTrail.WaitForApplyAsync(committed, cancellation).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Another member may lead now. A fault of the log is found by WatchAsync.
            return false;
        }
    }

    /// <summary>Apply reports its failures itself. Those of the library show only if it is asked.</summary>
    private async Task WatchAsync()
    {
        using var timer = new PeriodicTimer(RaftWatch.Period, _time);
        try
        {
            while (true)
            {
                var tick = timer.WaitForNextTickAsync(_ended.Token).AsTask();
                await Task.WhenAny(_machine.Fault, tick).ConfigureAwait(false);
                if (_machine.Fault.IsCompletedSuccessfully)
                {
                    await FailAsync(await _machine.Fault.ConfigureAwait(false)).ConfigureAwait(false);
                    return;
                }

                await tick.ConfigureAwait(false);

                // Throws if a change of role failed, for example because the term could not be written. The library then answers for ever and takes no part.
                _ = _cluster.LeadershipToken;
                Watch.Check();
                await _cluster.AuditTrail.WaitForApplyAsync(0L, CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // Stopped.
        }
        catch (Exception e)
        {
            await FailAsync(e).ConfigureAwait(false);
        }
    }

    private async Task FailAsync(Exception e)
    {
        await _ended.CancelAsync().ConfigureAwait(false);
        _fault.TrySetResult(e);
    }

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync().ConfigureAwait(false);
        await _watching.ConfigureAwait(false);
        await _server.DisposeAsync().ConfigureAwait(false);
        await Failover.DisposeAsync().ConfigureAwait(false);
        await _cluster.StopAsync(CancellationToken.None).ConfigureAwait(false);
        await _cluster.DisposeAsync().ConfigureAwait(false);
        await _log.DisposeAsync().ConfigureAwait(false);
    }

    [LoggerMessage(1, LogLevel.Information, "Hub leader is {Leader} (term {Term})")]
    private partial void LogLeaderChanged(string leader, long term);
}
