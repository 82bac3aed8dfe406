using Microsoft.Extensions.Logging;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Periodic checks of what the library does not notice: a leader that cannot work, and a member without an election timer. One thread calls <see cref="Check"/>;
/// any may read.
/// </summary>
internal sealed partial class RaftWatch(
    NodeId self, HubCluster cluster, DotNextLog log, Failover failover, NodeStore store, TimeSpan electionTimeout, TimeProvider time, ILogger logger)
{
    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(250);

    /// <summary>Between two transfers of the leadership to a member that may be better off. If all have the same problem, the leadership rotates slowly.</summary>
    private static readonly TimeSpan TransferPeriod = TimeSpan.FromMinutes(1);

    /// <summary>The same if the disk stalls. Shorter, because nothing is committed meanwhile.</summary>
    private static readonly TimeSpan StallPeriod = TimeSpan.FromSeconds(10);

    /// <summary>Election timeouts that a leader may be late in applying.</summary>
    private const int LongestLateness = 10;

    /// <summary>Election timeouts without a leader after which the election timer is restarted.</summary>
    private const int LongestElection = 10;

    private readonly ApplyWatch _applying = new(time);

    // The flush that was in progress at the last check, and since when.
    private (long Number, long SeenAt) _flush;
    private bool _lacksSpace;
    private long? _transferredAt;
    private long? _stalledAt;
    private volatile bool _isTransferRequested;

    private long _hadLeaderAt = time.GetTimestamp();
    private long? _electingSince;
    private bool _isLeaderlessLogged;

    /// <summary>For how long this member has had no leader, accurate to <see cref="Period"/>; zero while it has one, or leads.</summary>
    public TimeSpan Leaderless => cluster.HasLeader ? TimeSpan.Zero : time.GetElapsedTime(Volatile.Read(ref _hadLeaderAt));

    /// <inheritdoc cref="ApplyWatch.Lateness"/>
    public TimeSpan Lateness => _applying.Lateness;

    /// <summary>Transfers the leadership at the next check: this member cannot read what a leader must.</summary>
    public void RequestTransfer() => _isTransferRequested = true;

    public void Check()
    {
        var now = time.GetTimestamp();
        CheckDisk(now);
        CheckFreeSpace(now);
        CheckElection(now);
        if (_isTransferRequested)
        {
            _isTransferRequested = false;
            TransferLeadership(now, ref _transferredAt, TransferPeriod);
        }
    }

    /// <summary>A leader whose disk stalls holds up every commit, and one that applies late holds up every write.</summary>
    private void CheckDisk(long now)
    {
        var flush = log.FlushUnderWay ?? 0;
        if (flush == 0 || flush != _flush.Number)
        {
            _flush = (flush, now);
        }

        var stalled = time.GetElapsedTime(_flush.SeenAt, now);
        _applying.Look(log.Committed, log.Applied, isStalled: stalled > TimeSpan.Zero);
        if (stalled >= 2 * electionTimeout && TransferLeadership(now, ref _stalledAt, StallPeriod))
        {
            LogStalls(stalled.TotalSeconds);
        }

        if (Lateness is var late && late >= LongestLateness * electionTimeout && TransferLeadership(now, ref _transferredAt, TransferPeriod))
        {
            LogLate(late.TotalSeconds);
        }
    }

    /// <summary>A leader without free space rejects new data, and another member may have space.</summary>
    private void CheckFreeSpace(long now)
    {
        var problem = store.Disk.Problem;
        if (problem is not null != _lacksSpace)
        {
            _lacksSpace = problem is not null;
            if (problem is not null)
            {
                LogNoSpace(problem, store.Path);
            }
            else
            {
                LogSpace();
            }
        }

        if (problem is not null)
        {
            TransferLeadership(now, ref _transferredAt, TransferPeriod);
        }
    }

    /// <summary>False if this member does not lead, is the only one, or did so less than <paramref name="period"/> ago.</summary>
    private bool TransferLeadership(long now, ref long? last, TimeSpan period)
    {
        if (cluster.Latest.Members.Count < 2 || cluster.Leading.IsCancellationRequested || failover.Abstains
            || (last is { } at && time.GetElapsedTime(at, now) < period))
        {
            return false;
        }

        last = now;
        failover.Abstain(self);
        return true;
    }

    /// <summary>
    /// An error in the middle of an election leaves the library a candidate that counts no votes, or a leader that never began. It has no timer then. If only this
    /// member's log is long enough, the hub would never have a leader.
    /// </summary>
    private void CheckElection(long now)
    {
        var hasLeader = cluster.HasLeader;
        if (hasLeader)
        {
            Volatile.Write(ref _hadLeaderAt, now);
        }

        if (hasLeader || !cluster.Latest.Has(self))
        {
            (_electingSince, _isLeaderlessLogged) = (null, false);
            return;
        }

        var leaderless = time.GetElapsedTime(_electingSince ??= now, now);
        if (leaderless < LongestElection * electionTimeout)
        {
            return;
        }

        _electingSince = now;
        if (!_isLeaderlessLogged)
        {
            _isLeaderlessLogged = true;
            LogLeaderless(leaderless.TotalSeconds);
        }

        failover.RestartTimer();
    }

    [LoggerMessage(4, LogLevel.Warning, "fsync blocked for {Seconds:0.0} s; transferring leadership. Check the latency of the disk, and what else uses it")]
    private partial void LogStalls(double seconds);

    [LoggerMessage(5, LogLevel.Error, "{Problem}. Its data directory is {Path}; reads and deletes continue while 16 MiB are free. See docs/troubleshooting.md#quicksilverdisklow")]
    private partial void LogNoSpace(string problem, string path);

    [LoggerMessage(6, LogLevel.Information, "The disk has free space again; taking new data")]
    private partial void LogSpace();

    [LoggerMessage(7, LogLevel.Warning, "No hub leader for {Seconds:0.0} s; a majority of the hub nodes must run and reach each other. Writes fail until then")]
    private partial void LogLeaderless(double seconds);

    [LoggerMessage(8, LogLevel.Warning, "Committed writes were not applied for {Seconds:0.0} s; transferring leadership. Check the CPU and the disk of this node")]
    private partial void LogLate(double seconds);
}
