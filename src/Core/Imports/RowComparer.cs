using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Compares the rows of an import with the stored ones, with many reads in flight, and passes them on in their order.</summary>
/// <param name="onCompared">Gets each batch. Its <see cref="ImportBatch.After"/> is the last own transaction that the read includes.</param>
internal sealed class RowComparer(StoredRows stored, ListWriter list, ImportSettings settings, Func<ImportBatch, Task> onCompared)
{
    private const int MaxRows = 4_000, MaxBytes = 256 * 1024, MaxInFlight = 32;

    private readonly Queue<(ImportBatch Batch, Task<TimeSpan> Done)> _inFlight = new();
    private readonly TransferWindow _window = new(MaxInFlight);
    private ImportBatch _batch = new();
    private int _batchRows = Math.Min(settings.List.BatchRows, MaxRows);
    private long _bytesInFlight;
    private bool _hasStarted;
    private bool _wasEmpty;
    private volatile bool _isDenied;

    /// <summary>The hub's position before the first comparison; null if the caller may not read the whole prefix.</summary>
    public LogPosition? Start { get; private set; }

    /// <summary>True if the prefix had no key at the start.</summary>
    public bool IsFirstLoad { get; private set; }

    /// <summary>True if the caller may not read some rows, so that their outcome is a guess.</summary>
    public bool IsDenied => _isDenied;

    /// <summary>The first line that was added and not passed on; null if there is none.</summary>
    public long? FirstOpen => (_inFlight.TryPeek(out var oldest) ? oldest.Batch : _batch).FirstLine;

    /// <summary>How long the newest batch has waited for rows.</summary>
    public TimeSpan Age => settings.Time.GetElapsedTime(_batch.StartedAt);

    public async ValueTask AddAsync(ImportRow row)
    {
        if (_batch.Rows.Count >= _batchRows || _batch.Bytes >= MaxBytes || _batch.IsDue(settings))
        {
            await SendAsync().ConfigureAwait(false);
        }

        _batch.Add(row, settings.Time);
    }

    /// <summary>Passes on all rows that were added.</summary>
    public async Task FlushAsync()
    {
        if (_batch.Rows.Count > 0)
        {
            await SendAsync().ConfigureAwait(false);
        }

        while (_inFlight.Count > 0)
        {
            await TakeOldestAsync().ConfigureAwait(false);
        }

        // A live input that has paused may send its keys again.
        _wasEmpty = false;
    }

    private async Task SendAsync()
    {
        if (!_hasStarted)
        {
            await StartAsync().ConfigureAwait(false);
        }

        _batch.After = list.Batches?.Acknowledged ?? 0;
        var done = CompareAsync(_batch);
        done.ObserveException();
        _inFlight.Enqueue((_batch, done));
        _bytesInFlight += _batch.Bytes;
        _batch = new();
        while (_inFlight.TryPeek(out var oldest)
            && (oldest.Done.IsCompleted || _inFlight.Count > _window.Size || _bytesInFlight > ListBatches.MaxBytesInFlight))
        {
            await TakeOldestAsync().ConfigureAwait(false);
        }
    }

    private async Task StartAsync()
    {
        _hasStarted = true;
        try
        {
            var first = await stored.AskHubAsync(settings.Prefix).ConfigureAwait(false);
            (Start, _wasEmpty) = (first.Position, first.Rows.Count == 0 && first.Cursor.IsEmpty);
            IsFirstLoad = _wasEmpty;
            if (!_wasEmpty)
            {
                stored.AllowScan(settings, first.Position);
            }
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
        {
            // The caller may still have the right to read the keys that it imports.
        }
    }

    private async Task<TimeSpan> CompareAsync(ImportBatch batch)
    {
        // A first import reads nothing. Only a pipe may have written a key that it then deletes.
        _wasEmpty = _wasEmpty && batch.Rows.TrueForAll(row => !row.IsOrdered && (row.IsPut || !settings.IsLive));
        if (_wasEmpty)
        {
            batch.Rows.ForEach(row => row.CompareWith(null));
            return TimeSpan.Zero;
        }

        try
        {
            if (!_isDenied)
            {
                _batchRows = Math.Min(2 * _batchRows, MaxRows);
                var began = settings.Time.GetTimestamp();
                await stored.CompareAsync(batch).ConfigureAwait(false);
                return settings.Time.GetElapsedTime(began);
            }
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied && !settings.IsDryRun)
        {
            _isDenied = true;
        }

        batch.Rows.ForEach(row => row.Outcome = row.IsPut ? RowOutcome.Uncompared : RowOutcome.Deleted);
        return TimeSpan.Zero;
    }

    /// <summary>The batch stays in the queue until it is passed on, so that <see cref="FirstOpen"/> is true after a failure.</summary>
    private async Task TakeOldestAsync()
    {
        var (batch, done) = _inFlight.Peek();
        if (await done.ConfigureAwait(false) is { Ticks: > 0 } took)
        {
            _window.OnAnswer(took);
        }

        await onCompared(batch).ConfigureAwait(false);
        _inFlight.Dequeue();
        _bytesInFlight -= batch.Bytes;
    }
}
