using Quicksilver.Cli.Ndjson;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Commits records in batches, with as many in flight as fill the link. Writes what has come, also where the rest is still to come.
/// Invariant: a batch is sent only after the earlier ones with one of its keys are written, so the last record of a key wins.
/// </summary>
internal sealed class Importer(Invocation run, IKeyspace keyspace, int batchSize, double rate, bool isLive, bool overrideGuard)
{
    /// <summary>A batch is committed early when its values reach this: one transaction has a limit, too.</summary>
    private const int MaxBatchBytes = 1024 * 1024;

    private const int MaxBatchesInFlight = 128;
    private const int MaxBytesInFlight = 12 << 20;

    /// <summary>A rate below one record in eleven days is no rate.</summary>
    private const double MaxPauseSeconds = 1_000_000;

    /// <summary>How long a record that came through a pipe waits for others to go with.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromMilliseconds(300);

    /// <summary>How long a batch that is on its way when the interrupt comes may take: its outcome is worth more than the time.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    /// <summary>No more bytes are in flight than were written in this time: the window may have grown with smaller batches than come now.</summary>
    private static readonly TimeSpan RatePeriod = TimeSpan.FromSeconds(2);

    // For the keys of the open batch and of those in flight: the number of the last batch that has the key.
    private readonly Dictionary<Key, long> _batchOf = [];
    private readonly Queue<(ImportBatch Batch, Task<(CommitStatus Status, TimeSpan Took)> Done)> _inFlight = new();

    // The batches that were written within the last RatePeriod, and their bytes.
    private readonly Queue<(long At, int Bytes)> _recent = new();
    private readonly TransferWindow _window = new(MaxBatchesInFlight);
    private readonly long _start = TimeProvider.System.GetTimestamp();
    private ImportBatch _batch = new(1);
    private long _batchStart;
    private long _bytesInFlight;
    private long _recentBytes;
    private long _sent;
    private long? _firstFailed;

    /// <summary>One batch at a time, so that revisions have the order of the file.</summary>
    public bool IsInOrder { get; init; }

    public long Put { get; private set; }

    public long Unchanged { get; private set; }

    public long Deleted { get; private set; }

    /// <summary>Records whose outcome is not known.</summary>
    public long Unknown { get; private set; }

    /// <summary>The first line or record that was added and is not known to be written; null if there is none.</summary>
    public long? FirstOpen => _firstFailed ?? (_inFlight.TryPeek(out var oldest) ? oldest.Batch.First : _batch.Records.Count > 0 ? _batch.First : null);

    /// <summary>Waits for the next record, and writes those that are here already where it takes long.</summary>
    public async Task<bool> WaitAsync(Task<bool> next)
    {
        if (isLive && FirstOpen is not null && !next.IsCompleted)
        {
            var left = MaxAge - TimeProvider.System.GetElapsedTime(_batchStart);
            if (await Task.WhenAny(next, Task.Delay(left > TimeSpan.Zero ? left : TimeSpan.Zero, run.Cancellation)) != next)
            {
                await CommitAsync();
            }
        }

        return await next;
    }

    /// <param name="line">Of the record in its file.</param>
    public async ValueTask AddAsync(ImportRecord record, long line)
    {
        // What is read ahead must not go on being written, or deleted, after an interrupt.
        run.Cancellation.ThrowIfCancellationRequested();
        if (record.Event == ImportEvent.PrefixDeleted)
        {
            // In its place: what was before it goes, what comes behind it stays.
            await CommitAsync();
            _batch.Add(record, line);
            await CommitAsync();
            return;
        }

        // A transaction has one mutation per key; a key that comes again belongs to the next one.
        var earlier = _batchOf.GetValueOrDefault(record.Key);
        if (_batch.Records.Count > 0
            && (_batch.Records.Count == batchSize || earlier == _batch.Number || _batch.Bytes + ImportBatch.SizeOf(record) > MaxBatchBytes
                || (isLive && TimeProvider.System.GetElapsedTime(_batchStart) > MaxAge)))
        {
            await SendAsync();
        }

        if (_batch.Records.Count == 0)
        {
            _batchStart = TimeProvider.System.GetTimestamp();
        }

        // Whoever replays the changes of a watch expects their order.
        _batch.After = IsInOrder || record.IsChange ? _batch.Number - 1 : Math.Max(_batch.After, earlier);
        _batch.Add(record, line);
        _batchOf[record.Key] = _batch.Number;
    }

    /// <summary>Writes all records that were added. The last batch follows all others, so the last record of a file shows that it is complete.</summary>
    public async Task CommitAsync()
    {
        _batch.After = _batch.Number - 1;
        if (_batch.Records.Count > 0)
        {
            await SendAsync();
        }

        while (_inFlight.Count > 0)
        {
            await TakeOldestAsync();
        }
    }

    /// <summary>After a failure: waits for the batches in flight, so that the counts are true. Throws nothing of theirs.</summary>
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
            await TakeOldestAsync();
        }

        if (rate > 0)
        {
            var due = TimeSpan.FromSeconds(Math.Min(_sent / rate, MaxPauseSeconds)) - TimeProvider.System.GetElapsedTime(_start);
            if (due > TimeSpan.Zero)
            {
                await Task.Delay(due, run.Cancellation);
            }
        }

        _inFlight.Enqueue((_batch, CommitAsync(_batch)));
        (_sent, _bytesInFlight) = (_sent + _batch.Records.Count, _bytesInFlight + _batch.Bytes);
        _batch = new(_batch.Number + 1);
        while (_inFlight.Count >= _window.Size || _bytesInFlight > Math.Min(MaxBytesInFlight, _recentBytes))
        {
            await TakeOldestAsync();
        }
    }

    private async Task<(CommitStatus, TimeSpan)> CommitAsync(ImportBatch batch)
    {
        using var late = new CancellationTokenSource();
        using var interrupted = run.Cancellation.Register(() => late.CancelAfter(Grace));
        var began = TimeProvider.System.GetTimestamp();
        var result = await keyspace.CommitAsync([], batch.ToMutations(), new() { SkipUnchanged = true, OverrideGuard = overrideGuard }, late.Token);
        return (result.Status, TimeProvider.System.GetElapsedTime(began));
    }

    /// <summary>Waits for the oldest batch in flight, and counts it. Throws what its commit throws.</summary>
    private async Task TakeOldestAsync()
    {
        var (batch, done) = _inFlight.Dequeue();
        _bytesInFlight -= batch.Bytes;
        CommitStatus status;
        try
        {
            (status, var took) = await done;
            _window.OnAnswer(took);
        }
        catch (Exception e)
        {
            _firstFailed ??= batch.First;
            Unknown += (e as QuicksilverException ?? e.InnerException as QuicksilverException)?.Outcome == WriteOutcome.Unknown ? batch.Records.Count : 0;
            throw;
        }

        _recent.Enqueue((TimeProvider.System.GetTimestamp(), batch.Bytes));
        _recentBytes += batch.Bytes;
        while (_recent.TryPeek(out var old) && TimeProvider.System.GetElapsedTime(old.At) > RatePeriod)
        {
            _recentBytes -= _recent.Dequeue().Bytes;
        }

        var deleted = 0;
        foreach (var record in batch.Records)
        {
            deleted += record.Event == ImportEvent.Put ? 0 : 1;
            if (_batchOf.Remove(record.Key, out var last) && last != batch.Number)
            {
                _batchOf[record.Key] = last;
            }
        }

        run.StagedWrites.Add(keyspace.Name.Value, batch.Records.Where(record => record.Event != ImportEvent.PrefixDeleted).Select(record => record.Key));
        if (status == CommitStatus.Unchanged)
        {
            Unchanged += batch.Records.Count;
        }
        else
        {
            (Deleted, Put) = (Deleted + deleted, Put + batch.Records.Count - deleted);
        }
    }
}
