using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Raft over TCP with a durable log, for the life of a node. It takes no part while the member copies the state of another. Watch <see cref="Fault"/>: after it
/// completes this member must stop.
/// </summary>
internal sealed partial class RaftNode : IConsensusLog, IAsyncDisposable
{
    /// <summary>How long a leader that stops waits for its successor. It is not needed for that election, unless another member is down.</summary>
    private static readonly TimeSpan SuccessorLimit = TimeSpan.FromMilliseconds(500);

    private readonly NodeId _self;
    private readonly Func<Action, RaftSession> _open;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly TaskCompletionSource<Exception> _fault = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile RaftSession? _session;
    private volatile bool _hasCaughtUp;
    private long _lastTerm;
    private long _stoppedAt;

    /// <param name="open">Makes a session that calls its argument when the leader changes.</param>
    internal RaftNode(NodeId self, Func<Action, RaftSession> open, TimeProvider time, ILoggerFactory loggers)
    {
        (_self, _open, _time) = (self, open, time);
        _stoppedAt = time.GetTimestamp();
        _logger = loggers.CreateLogger<RaftNode>();
    }

    /// <summary>Completes with the first failure after which this member cannot continue.</summary>
    public Task<Exception> Fault => _fault.Task;

    /// <inheritdoc/>
    public Leadership Leadership => _session?.Leadership ?? new(false, new(Volatile.Read(ref _lastTerm)), null);

    /// <summary>Entries of this member's log.</summary>
    public long LogEntries => _session?.LogEntries ?? 0;

    /// <summary>The members that accept the entries of this leader, itself included; 0 if it does not lead.</summary>
    internal int AnsweringMembers =>
        _session is { Leadership.IsLeader: true } session ? session.Cluster.Members.Count(member => member.IsAnswering) : 0;

    /// <summary>For how long this member has had no leader, accurate to 250 ms; zero while it has one, or leads.</summary>
    public TimeSpan Leaderless => _session?.Watch.Leaderless ?? _time.GetElapsedTime(Volatile.Read(ref _stoppedAt));

    /// <summary>Null while this member takes no part.</summary>
    internal RaftSession? Session => _session;

    /// <summary>Is called when <see cref="Status"/> may have changed.</summary>
    internal Action Changed { get; set; } = static () => { };

    /// <inheritdoc cref="HubEngine.HasCaughtUp"/>
    internal bool HasCaughtUp => _hasCaughtUp;

    /// <inheritdoc cref="ApplyWatch.Lateness"/>
    internal TimeSpan Lateness => _session?.Watch.Lateness ?? TimeSpan.Zero;

    internal RaftStatus Status => _session is { Leadership: var leadership } session
        ? new(leadership.IsLeader, leadership.Leader is not null, Leaderless, _hasCaughtUp, MissingIn(session))
        : default;

    private static RaftFloor? MissingIn(RaftSession session) =>
        session.Fault is { IsCompletedSuccessfully: true, Result: NeedsRepairException { Missing: var floor } } ? floor : null;

    /// <summary>
    /// Replays the log, then takes part. Does not wait for peers. Throws if the log does not reach back to what the store has, or if the port is in use.
    /// </summary>
    public async Task StartAsync(CancellationToken cancellation)
    {
        if (_session is not null)
        {
            return;
        }

        var session = _session = _open(() => Changed());
        _ = ReportAsync(session);
        await session.StartAsync(cancellation).ConfigureAwait(false);
    }

    private async Task ReportAsync(RaftSession session)
    {
        var fault = await session.Fault.ConfigureAwait(false);
        if (MissingIn(session) is null)
        {
            LogFaulted(fault);
            _fault.TrySetResult(fault);
        }

        Changed();
    }

    /// <summary>Term of an entry of this member's log; null if that is not known, or not any more.</summary>
    public Term? TermOf(LogIndex index) => _session is { Fault.IsCompleted: false } session ? session.Log.TermOf(index) : null;

    /// <inheritdoc/>
    public ValueTask<ProposeResult> ProposeAsync(ReadOnlyMemory<byte> entry, CancellationToken cancellation) =>
        _session?.ProposeAsync(entry, cancellation) ?? new(ProposeResult.NotProposed);

    /// <inheritdoc/>
    public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellation) => _session is { } session ? new(session.ReadBarrierAsync(cancellation)) : new(false);

    /// <summary>One attempt to make <see cref="HasCaughtUp"/> true.</summary>
    internal async Task SynchronizeAsync(CancellationToken cancellation) =>
        _hasCaughtUp |= _session is { } session && await session.SynchronizeAsync(cancellation).ConfigureAwait(false);

    /// <inheritdoc cref="RaftWatch.RequestTransfer"/>
    internal void RequestTransfer() => _session?.Watch.RequestTransfer();

    /// <summary>Transfers the leadership, if this member has it and there is another one. Does not wait for the election.</summary>
    public Task ResignAsync(CancellationToken cancellation) => ResignAsync(successor: null, cancellation);

    /// <param name="successor">The member that must have the whole log first; null for any.</param>
    internal async Task ResignAsync(NodeId? successor, CancellationToken cancellation)
    {
        if (_session is not { Leadership.IsLeader: true, Cluster.Members.Count: > 1 } session)
        {
            return;
        }

        try
        {
            await session.Leader.PrepareSuccessorAsync(successor, cancellation).ConfigureAwait(false);
            await session.Cluster.StepDownAsync(cancellation).ConfigureAwait(false);
            session.Failover.Abstain(_self);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The others elect a leader all the same, a little later.
            LogResignFailed(e.Message);
        }
    }

    /// <summary>Before the node stops: transfers the leadership, waits briefly for the successor, and is never a candidate again. It still votes and follows.</summary>
    internal async Task RetireAsync(CancellationToken cancellation)
    {
        if (_session is not { Fault.IsCompleted: false, Cluster.Members.Count: > 1 } session)
        {
            return;
        }

        var leads = session.Leadership.IsLeader;
        await ResignAsync(cancellation).ConfigureAwait(false);
        await session.Failover.RetireAsync().WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (leads)
        {
            await session.Failover.AwaitSuccessorAsync(_self, SuccessorLimit, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Closes the log and the Raft port. <see cref="StartAsync"/> opens them again.</summary>
    internal async Task StopAsync()
    {
        if (_session is { } session)
        {
            Volatile.Write(ref _lastTerm, session.Leadership.Term.Value);
            Volatile.Write(ref _stoppedAt, _time.GetTimestamp());
            (_hasCaughtUp, _session) = (false, null);
            await session.DisposeAsync().ConfigureAwait(false);
        }
    }

    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    [LoggerMessage(2, LogLevel.Critical, "Fatal error in hub member; shutting down. See docs/troubleshooting.md#exit-codes")]
    private partial void LogFaulted(Exception e);

    [LoggerMessage(9, LogLevel.Warning, "Transferring leadership failed: {Why}. The other members elect a leader by themselves")]
    private partial void LogResignFailed(string why);
}
