using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>
/// Commits rows in batches, with as many in flight as fill the link.
/// Invariant: a batch is sent only after the earlier ones with one of its keys are written, so the last row of a key wins.
/// </summary>
internal sealed class BatchWriter(IKeyspace keyspace, ImportSettings settings, ImportTally tally, CancellationToken cancellation)
{
    public const int MaxBytesInFlight = 12 << 20;

    /// <summary>A batch is committed early when its values reach this: one transaction has a limit, too.</summary>
    private const int MaxBatchBytes = 1024 * 1024;

    private const int MaxBatchesInFlight = 128;

    /// <summary>Keeps the pause of a tiny rate within the range of a timer.</summary>
    private const double MaxPauseSeconds = 1_000_000;

    /// <summary>How long a batch in flight may take after a cancellation: its outcome is worth more than the time.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    /// <summary>No more bytes are in flight than were written in this time: the window may have grown with smaller batches.</summary>
    private static readonly TimeSpan RatePeriod = TimeSpan.FromSeconds(2);

    // For the keys of all batches that are not forgotten: the number of the last batch that has the key.
    private readonly Dictionary<Key, long> _batchOf = [];
    private readonly Queue<(ImportBatch Batch, Task<(CommitResult Result, TimeSpan Took)> Done)> _inFlight = new();
    private readonly Queue<ImportBatch> _written = new();

    // The batches that were written within the last RatePeriod, and their bytes.
    private readonly Queue<(long At, int Bytes)> _recent = new();
    private readonly TransferWindow _window = new(MaxBatchesInFlight);
    private readonly TimeProvider _time = settings.Time;
    private ImportBatch _batch = new(1);
    private long? _firstSentAt;
    private long _bytesInFlight;
    private long _recentBytes;
    private long _sent;
    private long? _firstFailed;
    private int _batchBytes = MaxBatchBytes;
    private bool _isInOrder = settings.IsInOrder;

    public int BatchRows { get; set; } = settings.BatchRows;

    /// <summary>The number of the last batch that is known to be written, with all before it.</summary>
    public long Acknowledged { get; private set; }

    /// <summary>The first line that was added and is not known to be written; null if there is none.</summary>
    public long? FirstOpen => _firstFailed ?? (_inFlight.TryPeek(out var oldest) ? oldest.Batch : _batch).FirstLine;

    /// <summary>From now on each transaction is as large as the hub takes it, and none is sent after one that has failed.</summary>
    public void UseLargestBatches()
    {
        (BatchRows, _isInOrder) = (Limits.MaxMutations, true);
        _batchBytes = Limits.MaxTransactionBytes - HeldRows.HeadBytes - (Limits.MaxMutations * HeldRows.RowOverheadBytes);
    }

    /// <summary>True if a batch that is not forgotten has the key.</summary>
    public bool Has(Key key) => _batchOf.Count > 0 && _batchOf.ContainsKey(key);

    /// <summary>Forgets the keys of the written batches up to a number.</summary>
    public void Forget(long number)
    {
        while (_written.TryPeek(out var batch) && batch.Number <= number)
        {
            foreach (var row in _written.Dequeue().Rows)
            {
                if (_batchOf.Remove(row.Key, out var last) && last != batch.Number)
                {
                    _batchOf[row.Key] = last;
                }
            }
        }
    }

    public async ValueTask AddAsync(ImportRow row)
    {
        // A transaction has one mutation for each key, so a key that comes again belongs to the next one.
        var earlier = _batchOf.GetValueOrDefault(row.Key);
        if (_batch.Rows.Count > 0 && (_batch.Rows.Count >= BatchRows || earlier == _batch.Number || _batch.Bytes + row.Bytes > _batchBytes))
        {
            await SendAsync().ConfigureAwait(false);
        }

        _batch.After = _isInOrder || row.IsOrdered ? _batch.Number - 1 : Math.Max(_batch.After, earlier);
        _batch.Add(row, _time);
        _batchOf[row.Key] = _batch.Number;
    }

    public Task SendIfDueAsync() => _batch.IsDue(settings) ? SendAsync() : Task.CompletedTask;

    /// <summary>Writes all rows that were added. The last batch follows all others, so its rows show that the import is complete.</summary>
    public async Task FlushAsync()
    {
        _batch.After = _batch.Number - 1;
        if (_batch.Rows.Count > 0)
        {
            await SendAsync().ConfigureAwait(false);
        }

        while (_inFlight.Count > 0)
        {
            await TakeOldestAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Writes one transaction by itself, and counts it.</summary>
    public async Task CommitAloneAsync(List<ImportRow> rows)
    {
        await FlushAsync().ConfigureAwait(false);
        try
        {
            tally.Add(rows, (await CommitAsync(rows).ConfigureAwait(false)).Result);
        }
        catch (Exception e) when (IsUnknown(e))
        {
            tally.Unknown += rows.Count;
            throw;
        }
    }

    /// <summary>After a failure: waits for the batches in flight, so that the counts are true. It throws none of their errors.</summary>
    public async Task DrainAsync()
    {
        while (_inFlight.Count > 0)
        {
            await TakeOldestAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task SendAsync()
    {
        while (_inFlight.TryPeek(out var oldest) && (oldest.Batch.Number <= _batch.After || oldest.Done.IsCompleted))
        {
            await TakeOldestAsync().ConfigureAwait(false);
        }

        if (settings.Rate > 0)
        {
            _firstSentAt ??= _time.GetTimestamp();
            var due = TimeSpan.FromSeconds(Math.Min(_sent / settings.Rate, MaxPauseSeconds)) - _time.GetElapsedTime(_firstSentAt.Value);
            if (due > TimeSpan.Zero)
            {
                await Task.Delay(due, _time, cancellation).ConfigureAwait(false);
            }
        }

        _inFlight.Enqueue((_batch, CommitAsync(_batch.Rows)));
        (_sent, _bytesInFlight) = (_sent + _batch.Rows.Count, _bytesInFlight + _batch.Bytes);
        _batch = new(_batch.Number + 1);
        while (_inFlight.Count >= _window.Size || _bytesInFlight > Math.Min(MaxBytesInFlight, _recentBytes))
        {
            await TakeOldestAsync().ConfigureAwait(false);
        }
    }

    private async Task<(CommitResult Result, TimeSpan Took)> CommitAsync(List<ImportRow> rows)
    {
        // Rows that were read ahead must not be written after a cancellation.
        cancellation.ThrowIfCancellationRequested();
        using var late = new CancellationTokenSource();
        using var cancelled = cancellation.Register(() => late.CancelAfter(Grace));
        var began = _time.GetTimestamp();
        var options = new WriteOptions { SkipUnchanged = true, OverrideGuard = settings.OverridesGuard };
        var result = await keyspace.CommitAsync([], rows.ConvertAll(row => row.ToMutation(_time)), options, late.Token).ConfigureAwait(false);
        return (result, _time.GetElapsedTime(began));
    }

    /// <summary>Waits for the oldest batch in flight, and counts it. Throws what its commit throws.</summary>
    private async Task TakeOldestAsync()
    {
        var (batch, done) = _inFlight.Dequeue();
        _bytesInFlight -= batch.Bytes;
        try
        {
            var (result, took) = await done.ConfigureAwait(false);
            _window.OnAnswer(took);
            tally.Add(batch.Rows, result);
        }
        catch (Exception e)
        {
            _firstFailed ??= batch.FirstLine;
            tally.Unknown += IsUnknown(e) ? batch.Rows.Count : 0;
            throw;
        }

        Acknowledged = batch.Number;
        _written.Enqueue(batch);
        _recent.Enqueue((_time.GetTimestamp(), batch.Bytes));
        _recentBytes += batch.Bytes;
        while (_recent.TryPeek(out var old) && _time.GetElapsedTime(old.At) > RatePeriod)
        {
            _recentBytes -= _recent.Dequeue().Bytes;
        }
    }

    private static bool IsUnknown(Exception failure) =>
        (failure as QuicksilverException ?? failure.InnerException as QuicksilverException)?.Outcome == WriteOutcome.Unknown;
}
