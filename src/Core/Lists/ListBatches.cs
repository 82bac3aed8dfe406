using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Commits the changes of a list in batches that share an ID, with as many in flight as fill the link.
/// Invariant: a batch is sent only after the earlier ones with one of its keys are written, so the last change of a key wins.
/// Invariant: a deletion is sent only after the puts before it are written, so a renamed key is never missing.
/// </summary>
internal sealed class ListBatches(ListCommitter committer, ListSettings settings, CancellationToken cancellation)
{
    public const int MaxBytesInFlight = 12 << 20;

    /// <summary>A batch is committed early when its values reach this: one transaction has a limit, too.</summary>
    public const int MaxBatchBytes = 1024 * 1024;

    private const int MaxBatchesInFlight = 128;

    /// <summary>Keeps the pause of a tiny rate within the range of a timer.</summary>
    private const double MaxPauseSeconds = 1_000_000;

    /// <summary>No more bytes are in flight than were written in this time: the window may have grown with smaller batches.</summary>
    private static readonly TimeSpan RatePeriod = TimeSpan.FromSeconds(2);

    // For the keys of all batches that are not forgotten: the number of the last batch that has the key.
    private readonly Dictionary<Key, long> _batchOf = [];
    private readonly Queue<(Batch Batch, Task<CommitResult> Done)> _inFlight = new();
    private readonly Queue<Batch> _written = new();

    // The batches that were written within the last RatePeriod, and their bytes.
    private readonly Queue<(long At, int Bytes)> _recent = new();
    private readonly TransferWindow _window = new(MaxBatchesInFlight);
    private readonly WriteOptions _options = settings.Options with { Batch = BatchId.New() };
    private readonly TimeProvider _time = settings.Time;
    private Batch _batch = new(1);
    private long? _firstSentAt;
    private long _bytesInFlight;
    private long _recentBytes;
    private long _sent;
    private long? _firstFailed;
    private bool _wasPut;

    /// <param name="number">Counts the batches of the list, from 1.</param>
    private sealed class Batch(long number)
    {
        public long Number => number;

        public List<ListChange> Changes { get; } = [];

        public int Bytes { get; set; }

        /// <summary>The batches up to this number are written before this one is sent.</summary>
        public long After { get; set; }

        public TimeSpan Took { get; set; }

        public long? FirstLine => Changes.Count > 0 ? Changes[0].Line : null;
    }

    /// <summary>The number of the last batch that is known to be written, with all before it.</summary>
    public long Acknowledged { get; private set; }

    /// <summary>The first line that was added and is not known to be written; null if there is none.</summary>
    public long? FirstOpen => _firstFailed ?? (_inFlight.TryPeek(out var oldest) ? oldest.Batch : _batch).FirstLine;

    /// <summary>True if a batch that is not forgotten has the key.</summary>
    public bool Has(Key key) => _batchOf.Count > 0 && _batchOf.ContainsKey(key);

    /// <summary>Forgets the keys of the written batches up to a number.</summary>
    public void Forget(long number)
    {
        while (_written.TryPeek(out var batch) && batch.Number <= number)
        {
            foreach (var change in _written.Dequeue().Changes)
            {
                if (_batchOf.Remove(change.Key, out var last) && last != batch.Number)
                {
                    _batchOf[change.Key] = last;
                }
            }
        }
    }

    public async ValueTask AddAsync(ListChange change)
    {
        // A transaction has one mutation for each key, so a key that comes again belongs to the next one.
        var earlier = _batchOf.GetValueOrDefault(change.Key);
        var isAlone = change.Mutation.Kind == MutationKind.DeletePrefix;
        if (isAlone || earlier == _batch.Number || _batch.Changes.Count >= RowsOf(change) || _batch.Bytes + change.Bytes > MaxBatchBytes)
        {
            await SendAsync().ConfigureAwait(false);
        }

        var isOrdered = settings.IsInOrder || change.IsOrdered || change.IfRevision is not null || (_wasPut && !change.IsPut);
        _batch.After = isOrdered ? _batch.Number - 1 : Math.Max(_batch.After, earlier);
        _batch.Changes.Add(change);
        _batch.Bytes += change.Bytes;
        (_batchOf[change.Key], _wasPut) = (_batch.Number, change.IsPut);
        if (isAlone)
        {
            await FlushAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Writes all changes that were added. The last batch follows all others, so it shows that the list is complete.</summary>
    public async Task FlushAsync()
    {
        _batch.After = _batch.Number - 1;
        await SendAsync().ConfigureAwait(false);
        while (_inFlight.Count > 0)
        {
            await TakeOldestAsync().ConfigureAwait(false);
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

    /// <summary>Deletions are small, and the hub's guard should see many at once.</summary>
    private int RowsOf(ListChange change) =>
        change.IfRevision is not null ? Math.Min(settings.BatchRows, Limits.MaxConditions)
        : change.IsPut || settings.Always != BatchReason.None ? settings.BatchRows
        : Limits.MaxMutations;

    /// <summary>Sends the batch that is being filled, and does not wait for it.</summary>
    public async Task SendAsync()
    {
        while (_inFlight.TryPeek(out var oldest) && (oldest.Batch.Number <= _batch.After || oldest.Done.IsCompleted))
        {
            await TakeOldestAsync().ConfigureAwait(false);
        }

        if (_batch.Changes.Count == 0 || committer.FailedKey is not null)
        {
            return;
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

        _inFlight.Enqueue((_batch, CommitAsync(_batch)));
        (_sent, _bytesInFlight) = (_sent + _batch.Changes.Count, _bytesInFlight + _batch.Bytes);
        _batch = new(_batch.Number + 1);
        while (_inFlight.Count >= _window.Size || _bytesInFlight > Math.Min(MaxBytesInFlight, _recentBytes))
        {
            await TakeOldestAsync().ConfigureAwait(false);
        }
    }

    private async Task<CommitResult> CommitAsync(Batch batch)
    {
        var began = _time.GetTimestamp();
        var result = await committer.SendAsync(batch.Changes, _options, isBulk: false).ConfigureAwait(false);
        batch.Took = _time.GetElapsedTime(began);
        return result;
    }

    /// <summary>Waits for the oldest batch in flight, and counts it. Throws what its commit throws.</summary>
    private async Task TakeOldestAsync()
    {
        var (batch, done) = _inFlight.Dequeue();
        _bytesInFlight -= batch.Bytes;
        try
        {
            await committer.CountAsync(batch.Changes, done).ConfigureAwait(false);
        }
        catch
        {
            _firstFailed ??= batch.FirstLine;
            throw;
        }

        _window.OnAnswer(batch.Took);
        Acknowledged = batch.Number;
        _written.Enqueue(batch);
        _recent.Enqueue((_time.GetTimestamp(), batch.Bytes));
        _recentBytes += batch.Bytes;
        while (_recent.TryPeek(out var old) && _time.GetElapsedTime(old.At) > RatePeriod)
        {
            _recentBytes -= _recent.Dequeue().Bytes;
        }
    }
}
