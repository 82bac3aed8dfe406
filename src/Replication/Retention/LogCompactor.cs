using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>
/// Cuts the change log of a node from time to time, as <see cref="RetentionPolicy"/> says, and has disk space reclaimed.
/// Owns two loops, from <see cref="Start"/> to <see cref="DisposeAsync"/>.
/// </summary>
/// <param name="holds">The children that still need something.</param>
internal sealed partial class LogCompactor(
    NodeStore store, Func<IReadOnlyCollection<RetentionHold>> holds, RetentionOptions options, TimeProvider time,
    ILogger<LogCompactor> logger) : IAsyncDisposable
{
    private readonly BackgroundLoop _loop = new(LoopKind.Truncation, options.Period, time, logger);
    private readonly BackgroundLoop _reclaiming = new(LoopKind.DiskSpace, options.Period, time, logger);
    private readonly ILogger _logger = logger;
    private readonly ConditionWindow _window = new();
    private readonly SpaceReclaimer _reclaimer = new(store, time);
    private volatile string? _keptBecause;
    private NodeId? _warnedOf;

    /// <summary>Revisions cut by this process.</summary>
    public long CutRevisions { get; private set; }

    /// <summary>Why the log is not shorter, for people; null before the first check.</summary>
    internal string? KeptBecause => _keptBecause;

    /// <summary>Null if the log ages only with writes.</summary>
    internal IdleClock? Clock { get; init; }

    public void Start()
    {
        _reclaiming.Start(store.Loops, TimeSpan.MaxValue, ReclaimAsync);
        _loop.Start(store.Loops, Step);
    }

    private void Step()
    {
        try
        {
            LookOnce(_loop.Stopping);
        }
        finally
        {
            _reclaiming.Wake();
        }
    }

    /// <summary>In a loop and on a thread of its own: a compaction can take minutes, and the log must be truncated meanwhile.</summary>
    private async ValueTask<TimeSpan> ReclaimAsync(CancellationToken stop)
    {
        await Task.Factory.StartNew(() => _reclaimer.Reclaim(stop), stop, TaskCreationOptions.LongRunning, TaskScheduler.Default)
            .ConfigureAwait(false);
        return TimeSpan.MaxValue;
    }

    /// <summary>Cuts what is due now. Throws <see cref="StorageException"/>.</summary>
    public void LookOnce(CancellationToken cancellation)
    {
        if (store.Failure is not null)
        {
            return;
        }

        RetentionCut? cut;
        using (var view = store.AcquireView())
        {
            cut = view.Progress.Cluster.IsNone ? null : Decide(view);
        }

        if (cut is not null)
        {
            var before = store.Progress.Oldest;
            store.CutLog(cut.Oldest, cancellation);
            CutRevisions += store.Progress.Oldest.Value - before.Value;
            if (cut.Waiting is { } child && child != _warnedOf)
            {
                LogNotHeld(child, OptionsFor(store.Shards.Recent).MaxBytes + options.MaxHoldBytes);
            }

            _warnedOf = cut.Waiting;
        }

        ReleaseKeptRows(cancellation);
        store.ReclaimLog();
        store.BoundIndexes();
    }

    private void ReleaseKeptRows(CancellationToken cancellation)
    {
        Revision first;
        using (var view = store.AcquireView())
        {
            var now = NowOf(view);
            first = KeptRows.Since(view) is not null && now.Value > options.MaxAge.TotalMilliseconds ? ChangeLog.FirstSince(view, now.Add(-options.MaxAge)) : Revision.None.Next;
        }

        KeptCut.Release(store, new(first.Value - 1), cancellation);
    }

    private LogTime NowOf(View view) => Clock?.Now is { } now && now > view.Progress.LogTime ? now : view.Progress.LogTime;

    private RetentionOptions OptionsFor(ShardMap map) =>
        map.KeepsAll ? options : options.InShardedRegion(map.KeepsSome, store.Disk.TotalBytes);

    private RetentionCut? Decide(View view)
    {
        var log = new Log(view, _window, store.Options.HasRaftLog, NowOf(view));
        var cut = RetentionPolicy.Decide(OptionsFor(store.Shards.Of(view)), log, holds(), out var limit);
        _keptBecause = limit.Reason switch
        {
            RetentionReason.Window when log.IsUnbounded => $"the last {options.MinRecords} records stay, whatever their size, until 'qs hub upgrade'",
            RetentionReason.Window => $"the last {ConditionWindow.MaxBytes >> 20} MiB or {options.MinRecords} records always stay",
            RetentionReason.Operations => $"the last {options.OperationsAge.TotalMinutes:0} minutes always stay",
            RetentionReason.Downstream => $"'{limit.Child}' has not read it (Retention:MaxHoldBytes)",
            _ => "it is within Retention:MaxAge and Retention:MaxBytes",
        };
        return cut;
    }

    private sealed class Log(View view, ConditionWindow window, bool isHub, LogTime now) : IRetainedLog
    {
        /// <summary>Below that level, conditions read further back.</summary>
        public bool IsUnbounded => isHub && view.Progress.FeatureLevel < FeatureLevels.TimedConditionWindow;

        /// <summary>A replica evaluates no conditions.</summary>
        public Revision WindowStart =>
            IsUnbounded ? Revision.None
            : isHub ? new(Math.Min(window.FirstByBytes(view).Value, ConditionWindow.FirstByAge(view).Value))
            : window.FirstByBytes(view);

        public Revision Oldest => view.Progress.Oldest;

        public Revision Last => view.Position.Revision;

        public LogTime LogTime => view.Progress.LogTime;

        LogTime IRetainedLog.Now => now;

        public long BytesFrom(Revision from) => LogTruncator.LogBytes(view, from);

        public Revision FirstSince(LogTime time) => ChangeLog.FirstSince(view, time);
    }

    public async ValueTask DisposeAsync()
    {
        await _loop.DisposeAsync().ConfigureAwait(false);
        await _reclaiming.DisposeAsync().ConfigureAwait(false);
    }

    [LoggerMessage(1, LogLevel.Warning, "Change log truncated before downstream {Child} had read it: limit of {Bytes} bytes reached (Retention:MaxBytes + MaxHoldBytes). {Child} will install a snapshot. If this repeats, raise Retention:MaxHoldBytes")]
    private partial void LogNotHeld(NodeId child, long bytes);
}
