using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Logs each change of a hub member's change log, for the operator's log system to keep (docs/internals/design/audit-trail.md).
/// Invariant: it holds neither a View nor the log while it logs, so a logger that blocks delays no write and no truncation.
/// </summary>
internal sealed partial class AuditTrail(
    AuditOptions options, NodeStore store, ILogClock clock, Func<bool> isLeader, TimeProvider time, ILoggerFactory loggers)
    : IAsyncDisposable
{
    private const string Category = "Quicksilver.Audit";

    /// <summary>The lines of one page, or of one larger record, are all that waits in memory.</summary>
    private const int PageBytes = 64 << 10;

    private const int StepsPerSecond = 10;

    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_liveFor = TimeSpan.FromMinutes(1);

    /// <summary>The saved position is at least this old, so that a restart repeats what an exporter may still have held.</summary>
    private static readonly TimeSpan s_saveDelay = TimeSpan.FromSeconds(30);

    private readonly BackgroundLoop _loop = new(LoopKind.Audit, s_second, time);
    private readonly ILogger _logger = loggers.CreateLogger(Category);

    /// <summary>Lines up to here may be repeats, which must not notify again.</summary>
    private readonly Revision _startedAt = store.Progress.Position.Revision;

    // Invariant: the queue has all lines after _position.Done and up to _read that are not logged yet.
    private readonly Queue<AuditLine> _lines = new();
    private AuditDecoder? _decoder;
    private AuditPosition _position;
    private Revision _read;
    private TimeCorrections _corrections = TimeCorrections.None;

    private (AuditPosition Position, long At) _toSave;
    private AuditPosition _saved;

    // For the metric: a revision and a log time up to which all is logged.
    private long _doneRevision;
    private long _doneTime;

    /// <summary>The number of lines that the output had queued after the last step.</summary>
    private long _queued;

    /// <summary>The output that the trail must not overrun; null if the logger drops nothing.</summary>
    public ILogBacklog? Output { get; init; }

    /// <summary>The age of the oldest change that is not logged. Safe for concurrent use.</summary>
    public TimeSpan Lag => Volatile.Read(ref _doneRevision) < store.Progress.Position.Revision.Value
        && Volatile.Read(ref _doneTime) is > 0 and var done
            ? TimeSpan.FromMilliseconds(Math.Max(0, Now.Value - done))
            : TimeSpan.Zero;

    private LogTime Now => new(Math.Max(clock.Now.Value, store.Progress.LogTime.Value));

    public void Start()
    {
        if (!_logger.IsEnabled(LogLevel.Information))
        {
            LogHidden(loggers.CreateLogger<NodeRuntime>());
        }

        _loop.Start(store.Loops, TimeSpan.Zero, async stop =>
        {
            await store.Waiters.WaitAsync(_position.Done.Next, s_second, time, stop).ConfigureAwait(false);
            return Step();
        });
    }

    /// <summary>Logs the next lines, and returns the pause that keeps their rate.</summary>
    public TimeSpan Step()
    {
        Interlocked.CompareExchange(ref _doneTime, Now.Value, 0);

        // Hidden lines are not skipped: they follow when the level is corrected.
        if (store.Progress.Cluster.IsNone || !_logger.IsEnabled(LogLevel.Information))
        {
            return s_second;
        }

        // The change log is the queue while the output stalls. Invariant: no position is saved before its lines are written.
        if (Output?.Written < _queued)
        {
            return s_second / StepsPerSecond;
        }

        var isBehind = _lines.Count > 0 || ReadPage();
        var count = 0;
        for (; count < Math.Max(1, options.LinesPerSecond / StepsPerSecond) && Output?.HasRoom != false && _lines.TryPeek(out var line); count++)
        {
            Volatile.Write(ref _doneTime, line.At.Value);
            var isLive = line.Keyspace is not null && line.Revision > _startedAt && line.At.Add(s_liveFor) >= Now && isLeader();
            var text = (line with { At = _corrections.ToWall(line.At) }).ToJson(_position.History, _position.Previous, isLive);
            LogChange(_logger, text);
            _lines.Dequeue();
            if (!_lines.TryPeek(out var next) || next.Revision != line.Revision)
            {
                _position = _position with { Done = line.Revision, Previous = line.Revision };
            }
        }

        _queued = count > 0 ? Output?.Added ?? 0 : _queued;
        _position = _lines.Count == 0 ? _position with { Done = _read } : _position;
        Volatile.Write(ref _doneRevision, _position.Done.Value);
        SaveIfDue();

        // At the end of the log it pauses too, or each write would wake it.
        var pause = s_second * count / options.LinesPerSecond;
        return (isBehind && Output?.HasRoom != false) || pause > s_second / StepsPerSecond ? pause : s_second / StepsPerSecond;
    }

    /// <summary>True if the log has more.</summary>
    private bool ReadPage()
    {
        using var view = store.AcquireView();
        _corrections = view.Corrections;
        var truncated = new Revision(view.Progress.Oldest.Value - 1);
        if (_decoder is null || _position.History != view.Position.History)
        {
            _decoder = new(options, store.Rollouts);
            Resume(view.Position, truncated);
        }

        if (_read < truncated)
        {
            _lines.Enqueue(new(truncated, $"gap-{_read.Next}", Now, "gap") { Number = ("from", _read.Next.Value) });
            _read = truncated;
        }

        if (_read >= view.Position.Revision)
        {
            Volatile.Write(ref _doneTime, Now.Value);
            return false;
        }

        var page = new ByteWriter();
        var chain = view.FindChain(_read) ?? throw new StorageException(StorageFault.Corrupt, $"The change log has no revision {_read}.");
        ChangeLog.ReadPage(view, _read.Next, ref chain, PageBytes, page);
        for (var reader = new ByteReader(page.WrittenSpan); reader.Remaining > 0;)
        {
            var record = RecordView.Parse(reader.ReadBytes(RecordFormat.MaxBytes, "the record's length"));
            _decoder.LinesOf(view, record).ForEach(_lines.Enqueue);
            _read = record.Header.Revision;
            Volatile.Write(ref _doneTime, record.Header.LogTime.Value);
        }

        return _read < view.Position.Revision;
    }

    private void Resume(LogPosition end, Revision truncated)
    {
        _position = AuditPosition.Read(store.Path) is { } saved && saved.History == end.History && saved.Done <= end.Revision
            ? saved
            : new(end.History, Revision.None, Revision.None);
        (_read, _saved, _toSave) = (_position.Done, _position, (_position, time.GetTimestamp()));
        if (_read == Revision.None && end.History.IsRestored)
        {
            var at = _corrections.ToLog(new(end.History.RestoreTime.ToUnixTimeMilliseconds()));
            _lines.Enqueue(new(truncated, "restored", at, "restored"));
            _read = truncated;
        }
    }

    private void SaveIfDue()
    {
        if (time.GetElapsedTime(_toSave.At) >= s_saveDelay)
        {
            _saved = _toSave.Position != _saved && _toSave.Position.TryWrite(store.Path) ? _toSave.Position : _saved;
            _toSave = (_position, time.GetTimestamp());
        }
    }

    /// <summary>Does not wait for a logger that blocks.</summary>
    public async ValueTask DisposeAsync() =>
        await _loop.DisposeAsync().AsTask().WaitAsync(2 * s_second, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    [LoggerMessage(10, LogLevel.Information, "{Change}")]
    private static partial void LogChange(ILogger logger, string change);

    [LoggerMessage(11, LogLevel.Warning, "The log level hides the audit trail. Set Logging:LogLevel:Quicksilver.Audit to Information")]
    private static partial void LogHidden(ILogger logger);
}
