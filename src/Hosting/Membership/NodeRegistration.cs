using Microsoft.Extensions.Logging;
using Orleans.Runtime;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Hosting.Membership;

/// <summary>The node whose row a <see cref="NodeRegistration"/> writes.</summary>
internal interface IRegisteredNode
{
    /// <summary>A new copy of the row as it should be now; null while the node is not to be listed.</summary>
    MembershipEntry? NewRow();

    /// <summary>Gives the node's silo a new address. Silos of version 0.1 never talk again to one that they have declared dead.</summary>
    Task RejoinAsync(CancellationToken cancellation);
}

/// <summary>
/// Keeps this node's row in the membership table, and reads those of the others. The table only tells nodes where the others are: whatever it says, and whether
/// it answers or not, the node serves. Owns one loop, from <see cref="Start"/> to <see cref="DisposeAsync"/>.
/// </summary>
/// <param name="open">Connects to the store and creates a table that is missing. Called again after each failure.</param>
/// <param name="store">The setting and the place of the store, for people.</param>
internal sealed partial class NodeRegistration(
    Func<CancellationToken, Task<MembershipConnection>> open, TableTracker tracker, string store, TimeProvider time, ILogger<NodeRegistration> logger)
    : IAsyncDisposable
{
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    /// <summary>How long the store fails before that is reported.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    /// <summary>To connect, a driver makes several calls, and is compiled first.</summary>
    private static readonly TimeSpan OpenLimit = 3 * MembershipStores.AnswerLimit;

    /// <summary>After this silence, a row with this node's name is that of an earlier run at another address, and not of a second process.</summary>
    private static readonly TimeSpan ReplacedAfter = TimeSpan.FromSeconds(30);

    /// <summary>After this silence any row is marked as dead, so that it is deleted in the end. Its node revives it if it still runs.</summary>
    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromHours(1);

    private static readonly TimeSpan KeepDeadRowsFor = TimeSpan.FromDays(1);

    /// <summary>Writes in one step. Each can lose against that of another node.</summary>
    private const int MaxWrites = 8;

    private readonly ILogger _logger = logger;
    private readonly BackgroundLoop _loop = new(LoopKind.Membership, Period, time, logger);
    private readonly TaskCompletionSource<Exception?> _firstAttempt = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private MembershipConnection? _connection;
    private volatile IRegisteredNode? _node;
    private volatile TableView? _view;
    private volatile Outage? _outage;
    private long? _heartbeatAt;
    private long? _cleanedAt;

    private sealed record Outage(long Since, bool IsReported);

    /// <summary>What was read last; null until the table was read once.</summary>
    public TableView? View => _view;

    /// <summary>Completes when the table was read for the first time, or with the reason why that failed.</summary>
    public Task<Exception?> FirstAttempt => _firstAttempt.Task;

    /// <summary>For how long the store has not answered; null while it does.</summary>
    public TimeSpan? AwayFor => _outage is { IsReported: true } outage ? time.GetElapsedTime(outage.Since) : null;

    /// <summary>Starts to read the table.</summary>
    public void Start() => _loop.Start(node: null, TimeSpan.Zero, async stop =>
    {
        await StepAsync(stop);
        return _outage is null ? Period : 2 * Period;
    });

    /// <summary>The loop starts before the node has opened its store.</summary>
    public void ReportTo(NodeLoops node) => _loop.ReportTo(node);

    /// <summary>From now on the node has a row. Its gateway must be open.</summary>
    public void Register(IRegisteredNode node)
    {
        _node = node;
        _loop.Wake();
    }

    /// <summary>Reads the table and corrects this node's row. Does not throw for what the store does.</summary>
    internal async Task StepAsync(CancellationToken stop)
    {
        var start = time.GetTimestamp();
        try
        {
            _connection ??= await open(stop).WaitOrAbandonAsync(OpenLimit, time, stop);
            var isDone = false;
            for (var writes = 0; !isDone && writes < MaxWrites; writes++)
            {
                isDone = await TryCorrectAsync(_connection.Table, await ReadAsync(_connection.Table, stop), stop);
            }

            if (_outage is { IsReported: true } outage)
            {
                LogBack(store, (int)time.GetElapsedTime(outage.Since).TotalSeconds);
            }

            _outage = null;
            if (!isDone)
            {
                // Some providers refuse all writes to a table that was deleted, and connecting creates it.
                Disconnect();
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _firstAttempt.TrySetResult(e);
            if (!stop.IsCancellationRequested)
            {
                Disconnect();
                OnFailed(start, e);
            }
        }
    }

    private async Task<MembershipTableData> ReadAsync(IMembershipTable table, CancellationToken stop)
    {
        var read = await LimitAsync(table.ReadAllAsync(stop), stop);
        if (_outage is { } outage)
        {
            tracker.Forgive(time.GetElapsedTime(outage.Since));
        }

        _view = tracker.Observe(read);
        _firstAttempt.TrySetResult(null);
        return read;
    }

    /// <summary>Makes the next write that the table needs. Returns true if it needs no further one.</summary>
    private async Task<bool> TryCorrectAsync(IMembershipTable table, MembershipTableData read, CancellationToken stop)
    {
        if (_node is not { } node || node.NewRow() is not { } own)
        {
            return true;
        }

        var next = read.Version.Next();
        if (read.Members.FirstOrDefault(row => IsObsolete(row.Item1, own)) is var (obsolete, obsoleteTag))
        {
            await MarkDeadAsync(table, obsolete, obsoleteTag, next, stop);
            return false;
        }

        if (read.TryGet(own.SiloAddress) is not var (found, tag))
        {
            return await LimitAsync(table.InsertRowAsync(own, next, stop), stop);
        }

        if (found.Status == own.Status)
        {
            await HeartbeatAsync(table, own, stop);
            return true;
        }

        if (!_view!.Older.RequireRejoin(own))
        {
            return await LimitAsync(table.UpdateRowAsync(own, tag, next, stop), stop);
        }

        LogDeclaredDead();
        await node.RejoinAsync(stop);
        return false;
    }

    private bool IsObsolete(MembershipEntry row, MembershipEntry own)
    {
        if (row.Status == SiloStatus.Dead || row.SiloAddress.Equals(own.SiloAddress))
        {
            return false;
        }

        var silence = tracker.SilenceOf(row);
        var label = RowLabel.Of(row);
        var mayBeOwn = label is null || label.Cluster.IsNone || label.Cluster == RowLabel.Of(own)?.Cluster;
        return silence > (label is null ? OlderNodes.AbandonedAfter : AbandonedAfter)
            || (row.SiloAddress.Endpoint.Equals(own.SiloAddress.Endpoint) && (mayBeOwn || silence > ReplacedAfter))
            || (row.SiloName == own.SiloName && mayBeOwn && silence > ReplacedAfter);
    }

    private Task<bool> MarkDeadAsync(IMembershipTable table, MembershipEntry row, string tag, TableVersion next, CancellationToken stop)
    {
        (row.Status, row.IAmAliveTime) = (SiloStatus.Dead, time.GetUtcNow().UtcDateTime);
        return LimitAsync(table.UpdateRowAsync(row, tag, next, stop), stop);
    }

    private async Task HeartbeatAsync(IMembershipTable table, MembershipEntry own, CancellationToken stop)
    {
        if (IsDue(ref _heartbeatAt, TableTracker.Heartbeat))
        {
            await table.UpdateIAmAliveAsync(own, stop).WaitOrAbandonAsync(MembershipStores.AnswerLimit, time, stop);
        }

        if (IsDue(ref _cleanedAt, AbandonedAfter))
        {
            await table.CleanupDefunctSiloEntriesAsync(time.GetUtcNow() - KeepDeadRowsFor, stop).WaitOrAbandonAsync(MembershipStores.AnswerLimit, time, stop);
        }
    }

    private bool IsDue(ref long? last, TimeSpan period)
    {
        if (last is { } at && time.GetElapsedTime(at) < period)
        {
            return false;
        }

        last = time.GetTimestamp();
        return true;
    }

    /// <summary>With a limit that also holds if the driver ignores its token.</summary>
    private Task<T> LimitAsync<T>(Task<T> call, CancellationToken stop) => call.WaitOrAbandonAsync(MembershipStores.AnswerLimit, time, stop);

    private void OnFailed(long start, Exception e)
    {
        var outage = _outage ?? new(start, IsReported: false);
        if (!outage.IsReported && (time.GetElapsedTime(outage.Since) >= Patience || e is ConfigurationException))
        {
            LogAway(store, e is TimeoutException ? "no answer" : MembershipStores.Why(e));
            outage = outage with { IsReported = true };
        }

        _outage = outage;
    }

    /// <summary>Does not wait: a driver may take long to close a connection to a host that is gone.</summary>
    private void Disconnect()
    {
        _connection?.Owner?.DisposeAsync().AsTask().ObserveException();
        _connection = null;
    }

    /// <summary>Stops the loop and marks this node's row as dead, so that its neighbours need not wait for its silence. Gives up if the store is unreachable.</summary>
    public async Task LeaveAsync(CancellationToken cancellation)
    {
        await _loop.DisposeAsync();
        try
        {
            for (var writes = 0; writes < MaxWrites && _connection?.Table is { } table && _node?.NewRow() is { } own; writes++)
            {
                var read = await LimitAsync(table.ReadAllAsync(cancellation), cancellation);
                if (read.TryGet(own.SiloAddress) is not var (row, tag) || await MarkDeadAsync(table, row, tag, read.Version.Next(), cancellation))
                {
                    return;
                }
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The others notice that the heartbeat has stopped.
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _loop.DisposeAsync();
        Disconnect();
    }

    [LoggerMessage(1, LogLevel.Warning, "The membership store ({Store}) does not answer: {Why}. This node serves and replicates without it, and retries")]
    private partial void LogAway(string store, string why);

    [LoggerMessage(2, LogLevel.Information, "The membership store ({Store}) answers again after {Seconds} s")]
    private partial void LogBack(string store, int seconds);

    [LoggerMessage(3, LogLevel.Warning, "Nodes of version 0.1 declared this node dead. Restarting its Orleans silo to join them again. Finish the upgrade")]
    private partial void LogDeclaredDead();
}
