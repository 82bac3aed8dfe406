using System.Diagnostics;
using System.Net;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.Membership;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>Where a member of version 0.1 kept its Raft log. It is always in the database now, and one in files is moved there.</summary>
public enum RaftLogKind
{
    /// <summary>In its database.</summary>
    Database = 0,

    /// <summary>In files of the consensus library.</summary>
    Files = 1,
}

/// <summary>What a Raft member needs to start.</summary>
public sealed record RaftNodeOptions
{
    public required NodeId Self { get; init; }

    /// <summary>
    /// All members a new hub is formed of, this one included: one, or three. Afterwards only names for endpoints; who votes is what
    /// Raft agreed on (<see cref="MemberStorage"/>).
    /// </summary>
    public required IReadOnlyList<HubMember> Members { get; init; }

    /// <summary>Where this member listens, as the hub knows it. By default at its endpoint.</summary>
    internal Func<HubMember, IPEndPoint> ListenAt { get; init; } = static self => self.Endpoint;

    /// <summary>Is told what a member does, or waits for, until it takes part: for people.</summary>
    internal Action<string> Report { get; init; } = static _ => { };

    /// <summary>Finds the addresses of a member that has a name.</summary>
    internal HostLookup Lookup { get; init; } = Dns.GetHostAddressesAsync;

    /// <summary>For a test: the disk of the log, before the real one.</summary>
    internal Func<IRaftLogStore, IRaftLogStore> Disk { get; init; } = static disk => disk;

    /// <summary>As <see cref="RaftNetwork.AnswerNewcomer"/>.</summary>
    internal Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> AnswerNewcomer { get; init; } = static _ => default;

    /// <summary>At which the other members reach this member's gateway, for its <see cref="MemberCard"/>; null if it has none.</summary>
    internal string? Gateway { get; init; }

    /// <summary>Directory of the Raft log. No other process may use it: the owner holds <see cref="DataDirectory"/>.</summary>
    public required string LogDirectory { get; init; }

    /// <summary>
    /// A follower that hears nothing for between this and twice this starts an election. Default 500 ms: a disk that stalls for
    /// longer costs the leadership. Also decides the heartbeat (0.3 of it), and how long a request between members may stand still.
    /// </summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Members show certificates to each other; null for a hub without.</summary>
    internal PeerTransport? Transport { get; init; }

    /// <summary>Has no effect: the log is in the database.</summary>
    public RaftLogKind Log { get; init; } = RaftLogKind.Database;

    /// <summary>Size of one file of a log that is moved out of files: bytes, a power of two. Default 16 MiB, as of all nodes.</summary>
    public int ChunkBytes { get; init; } = 16 << 20;
}

/// <summary>
/// The DotNext adapter: Raft over TCP with a durable log. Watch <see cref="Fault"/>: after it completes this member must stop,
/// because the library itself neither stops nor gives up a leadership when its log or apply fails.
/// </summary>
public sealed partial class RaftNode : IConsensusLog, IAsyncDisposable
{
    private static readonly TimeSpan ProbePeriod = TimeSpan.FromMilliseconds(250);

    /// <summary>Between two times that a leader gives way to a member that may be better off.</summary>
    private static readonly TimeSpan GiveWayPeriod = TimeSpan.FromMinutes(1);

    /// <summary>The same where its disk stalls. Shorter, because nothing is committed meanwhile; but the disks of all may be as slow.</summary>
    private static readonly TimeSpan StallPeriod = TimeSpan.FromSeconds(10);

    /// <summary>Election timeouts that a leader may be late in applying: to hand over costs two or three.</summary>
    private const int LongestArrears = 10;

    /// <summary>Members that are no further apart are told of each commit at once.</summary>
    private static readonly TimeSpan Near = TimeSpan.FromMilliseconds(5);

    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// Requests that a new member may need before it counts. The library's default of 10 is too few: each carries about 1 MiB. Bounded
    /// by the time that the caller waits.
    /// </summary>
    private const int WarmupRounds = 1_000;

    private readonly RaftNodeOptions _options;
    private readonly MemberStorage _members;
    private readonly NodeStore _store;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly HubStateMachine _machine;
    private readonly IRaftLog _log;
    private readonly RaftNetwork _network;
    private readonly RaftCluster _cluster;
    private readonly TaskCompletionSource<Exception> _fault = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _faulted = new();
    private readonly CancellationTokenSource _stop = new();
    private Task _watch = Task.CompletedTask;
    private Task _telling = Task.CompletedTask;

    // The flush that was under way when somebody last looked, and since when.
    private (long Number, long SeenAt) _flush;
    private readonly ApplyWatch _applying;
    private Task _changingRole = Task.CompletedTask;

    private bool _lacksRoom;
    private long? _gaveWayAt;
    private long? _stalledAt;
    private volatile bool _isToGiveWay;
    private readonly SingleFlight<bool> _barrier;
    private long _proposals;

    /// <param name="onApplied">Called for every entry this member applies, in order, on the thread that applies.</param>
    internal RaftNode(
        RaftNodeOptions options, MemberStorage members, NodeStore store, EntryApplier applier, RaftLogOptions logOptions, Action<AppliedEntry> onApplied,
        TimeProvider time, ILoggerFactory loggers)
    {
        _options = options;
        _members = members;
        _store = store;
        _time = time;
        _hadLeaderAt = time.GetTimestamp();
        _applying = new(time);
        _logger = loggers.CreateLogger<RaftNode>();
        _barrier = new(BarrierAsync);
        _machine = new(store, applier, logOptions, onApplied);
        _log = OpenLog(options, store, _machine, time);
        _network = new(options.ElectionTimeout, options.Transport, time, loggers.CreateLogger<RaftNetwork>())
        {
            Lookup = options.Lookup, History = () => store.Progress.Position.History, AnswerNewcomer = options.AnswerNewcomer,
            Card = () => options.Gateway is { } gateway && store.Progress is var own ? new(options.Self, own.Cluster, own.Position.History, gateway) : null,
        };
        _cluster = new(Configuration(options, members, _network, new StartupLoggerFilter(_machine.Fault, loggers))) { AuditTrail = _log };
        _cluster.LeaderChanged += (_, leader) => LogLeaderChanged(members.NameOf(leader?.EndPoint)?.Value ?? "none", _cluster.Term);
    }

    /// <summary>Completes with the first failure after which this member cannot go on.</summary>
    public Task<Exception> Fault => _fault.Task;

    /// <inheritdoc/>
    public Leadership Leadership => new(
        !LeadershipToken.IsCancellationRequested && !_faulted.IsCancellationRequested, new(_cluster.Term), _members.NameOf(_cluster.Leader?.EndPoint));

    private CancellationToken LeadershipToken
    {
        get
        {
            try
            {
                return _cluster.LeadershipToken;
            }
            catch (UnreachableException)
            {
                // A failed change of role left the library in no role at all.
                return new(canceled: true);
            }
        }
    }

    private static DotNextLog OpenLog(RaftNodeOptions options, NodeStore store, HubStateMachine machine, TimeProvider time)
    {
        var directory = Directory.CreateDirectory(options.LogDirectory).FullName;
        var log = new DotNextLog(new() { Location = Path.Combine(directory, "library") }, options.Disk(RaftLogStore.Open(store, directory)), store, machine)
        {
            LongestHold = options.ElectionTimeout / 2,
            Time = time,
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

    private static RaftCluster.CustomTransportConfiguration Configuration(RaftNodeOptions options, MemberStorage members, RaftNetwork network, ILoggerFactory loggers)
    {
        var self = members.Find(options.Self)!;
        var election = (int)options.ElectionTimeout.TotalMilliseconds;
        return new(options.ListenAt(self), network, network)
        {
            PublicEndPoint = self.Address,
            ConfigurationStorage = members,
            ColdStart = false,
            LoggerFactory = loggers,
            LowerElectionTimeout = election,
            UpperElectionTimeout = 2 * election,
            HeartbeatThreshold = 0.3,

            // The network has limits of its own, which follow what moves.
            RequestTimeout = RaftNetwork.RequestLimit,
            ConnectTimeout = RaftNetwork.RequestLimit,
            AggressiveLeaderStickiness = true,
            IsLeaderLeaseEnabled = true,
            WarmupRounds = WarmupRounds,
        };
    }

    /// <summary>
    /// Replays the log, then takes part. Does not wait for peers. Throws where the log does not reach back to what the store has, or where the port is in use.
    /// </summary>
    public async Task StartAsync(CancellationToken cancellation)
    {
        // The log is on disk before an entry is applied, so that of a member never ends before the store. One that joins has got its
        // state first, and gets the end of the log before it becomes a member.
        if (_members.Contains(_options.Self) && _log.LastEntryIndex < _store.Progress.AppliedIndex.Value)
        {
            throw NeedsRepairException.LogLost(_store.Progress.AppliedIndex, new(_log.LastEntryIndex));
        }

        if (_members.Members is { Count: 1 } && _members.Contains(_options.Self))
        {
            // It leads at once, in the term it has. In the one before it may have sent a joining node entries that its own disk never
            // got, and would give their places to others now.
            await _log.UpdateTermAsync(_log.Term + 1, resetLastVote: true, cancellation).ConfigureAwait(false);
        }

        _watch = WatchAsync();
        await _cluster.StartAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Entries of this member's log.</summary>
    public long LogEntries => _log.LastEntryIndex - _machine.FloorIndex.Value;

    /// <summary>Term of an entry of this member's log; null where that is not known, or not any more.</summary>
    public Term? TermOf(LogIndex index) => _log.TermOf(index);

    /// <inheritdoc/>
    public async ValueTask<ProposeResult> ProposeAsync(ReadOnlyMemory<byte> entry, CancellationToken cancellation)
    {
        // The term in which this member began to lead, not the one it knows of: a leader that was deposed a moment ago would stamp its
        // entry with the term of the new leader, whose entry at the same place is another.
        var leadership = LeadershipToken;
        var term = _log.LeadingTerm.Value;
        if (leadership.IsCancellationRequested || _faulted.IsCancellationRequested)
        {
            return ProposeResult.NotProposed;
        }

        var proposal = Interlocked.Increment(ref _proposals);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(leadership, _faulted.Token, cancellation);
        try
        {
            await _cluster.ReplicateAsync(
                new BinaryLogEntry { Content = entry, Term = term, CommandId = HubStateMachine.CommandKind }, linked.Token).ConfigureAwait(false);
            if (_members.Members is { Count: > 1 })
            {
                _telling = TellFollowersAsync(proposal, leadership);
            }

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

    /// <summary>
    /// Followers learn what is committed with the next request. Where none is on its way they are told, or they would know, and serve, it
    /// only at the next heartbeat. At once: to wait for a next request first, by a timer of one millisecond, made what regions see of a
    /// follower four milliseconds older, and gained nothing that could be measured.
    /// </summary>
    private async Task TellFollowersAsync(long proposal, CancellationToken leadership)
    {
        try
        {
            // The sequencer goes first: what has been waiting is proposed now.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);

            // Over a distance it costs more: a write that comes while they are told waits for their answers, a round trip. Who writes one
            // after the other has the next one here by then.
            if (_network.RoundTrip is var roundTrip && roundTrip > Near)
            {
                await Task.Delay(TimeSpan.FromTicks(Math.Min(roundTrip.Ticks / 4, LongestPause.Ticks)), _time, leadership).ConfigureAwait(false);
            }

            if (Interlocked.Read(ref _proposals) == proposal)
            {
                await _cluster.ForceReplicationAsync(leadership).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Another leads now, and tells them; or they hear of it with the next heartbeat. A fault of the log is found by WatchAsync.
        }
    }

    /// <inheritdoc/>
    public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellation) => new(_barrier.RunAsync().WaitAsync(cancellation));

    private async Task<bool> BarrierAsync()
    {
        var leadership = LeadershipToken;
        if (leadership.IsCancellationRequested || _faulted.IsCancellationRequested)
        {
            return false;
        }

        using var linked = CancellationTokenSource.CreateLinkedTokenSource(leadership, _faulted.Token, _stop.Token);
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
    /// Apply reports its failures itself; those of the log's own background work show only when somebody asks, so it is asked.
    /// </summary>
    private async Task WatchAsync()
    {
        using var timer = new PeriodicTimer(ProbePeriod, _time);
        try
        {
            while (true)
            {
                var tick = timer.WaitForNextTickAsync(_stop.Token).AsTask();
                await Task.WhenAny(_machine.Fault, tick).ConfigureAwait(false);
                if (_machine.Fault.IsCompletedSuccessfully)
                {
                    await FailAsync(await _machine.Fault.ConfigureAwait(false)).ConfigureAwait(false);
                    return;
                }

                await tick.ConfigureAwait(false);

                // A change of role that failed, for example because the term could not be written, leaves the library in no role:
                // it answers for ever and takes no part.
                _ = _cluster.LeadershipToken;
                LookAtDisk();
                LookAtElection();
                await _log.WaitForApplyAsync(0L, CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // Stopped in order.
        }
        catch (Exception e)
        {
            await FailAsync(e).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// A leader whose disk stalls would hold up every commit, and the library lets it: the others hear from it. So it gives the
    /// leadership to one whose disk works.
    /// </summary>
    private void LookAtDisk()
    {
        var (now, flush) = (_time.GetTimestamp(), _log.FlushUnderWay ?? 0);
        if (flush == 0 || flush != _flush.Number)
        {
            _flush = (flush, now);
        }

        var stalled = _time.GetElapsedTime(_flush.SeenAt, now);
        _applying.Look(new(_log.LastCommittedEntryIndex), _log.Applied, isStalled: stalled > TimeSpan.Zero);
        if (stalled >= 2 * _options.ElectionTimeout && GiveWay(now, ref _stalledAt, StallPeriod))
        {
            LogStalls(stalled.TotalSeconds);
        }

        // Nobody can write before it has applied what was committed. A member that was slow as a follower has a log that is good enough to be elected.
        if (Lateness is var late && late >= LongestArrears * _options.ElectionTimeout && GiveWay(now))
        {
            LogLate(late.TotalSeconds);
        }

        if (_isToGiveWay)
        {
            _isToGiveWay = false;
            GiveWay(now);
        }

        LookAtRoom(now);
    }

    /// <summary>A leader without room for new data refuses it, and another member may have room.</summary>
    private void LookAtRoom(long now)
    {
        var problem = _store.Disk.Problem;
        if (problem is not null != _lacksRoom)
        {
            _lacksRoom = problem is not null;
            if (problem is not null)
            {
                LogNoRoom(problem, _store.Path);
            }
            else
            {
                LogRoom();
            }
        }

        if (problem is not null)
        {
            GiveWay(now);
        }
    }

    private async Task HandOverAsync()
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            await ResignAsync(_stop.Token).ConfigureAwait(false);
            await StandAsideAsync(_options.Self, _stop.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            LogResignFailed(e.Message);
        }
    }

    private async Task FailAsync(Exception e)
    {
        LogFaulted(e);
        await _faulted.CancelAsync().ConfigureAwait(false);
        _fault.TrySetResult(e);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _watch.ConfigureAwait(false);
        await _changingRole.ConfigureAwait(false);
        await _cluster.StopAsync(CancellationToken.None).ConfigureAwait(false);
        await _telling.ConfigureAwait(false);
        await _cluster.DisposeAsync().ConfigureAwait(false);
        await _log.DisposeAsync().ConfigureAwait(false);
        _stop.Dispose();
        _faulted.Dispose();
    }

    [LoggerMessage(1, LogLevel.Information, "Hub leader is {Leader} (term {Term})")]
    private partial void LogLeaderChanged(string leader, long term);

    [LoggerMessage(4, LogLevel.Warning, "fsync blocked for {Seconds:0.0} s; transferring leadership")]
    private partial void LogStalls(double seconds);

    [LoggerMessage(8, LogLevel.Warning, "Committed writes were not applied for {Seconds:0.0} s; transferring leadership")]
    private partial void LogLate(double seconds);

    [LoggerMessage(5, LogLevel.Error, "{Problem}. Its data directory is {Path}; reads and deletes continue")]
    private partial void LogNoRoom(string problem, string path);

    [LoggerMessage(6, LogLevel.Information, "The disk has free space again; taking new data")]
    private partial void LogRoom();

    [LoggerMessage(2, LogLevel.Critical, "Fatal error in hub member; shutting down")]
    private partial void LogFaulted(Exception e);
}
