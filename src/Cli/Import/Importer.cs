using Quicksilver.Cli.Ndjson;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>Commits records in batches, in their order. Writes what has come, also where the rest is still to come.</summary>
internal sealed class Importer(Invocation run, IKeyspace keyspace, int batchSize, double rate, bool isLive, bool overrideGuard)
{
    /// <summary>A batch is committed early when its values reach this: one transaction has a limit, too.</summary>
    private const int MaxBatchBytes = 1024 * 1024;

    /// <summary>A rate below one record in eleven days is no rate.</summary>
    private const double MaxPauseSeconds = 1_000_000;

    /// <summary>How long a record that came through a pipe waits for others to go with.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromMilliseconds(300);

    /// <summary>How long a batch that is on its way when the interrupt comes may take: its outcome is worth more than the time.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    private readonly Dictionary<Key, ImportRecord> _batch = [];
    private readonly long _start = TimeProvider.System.GetTimestamp();
    private long _batchStart;
    private int _batchBytes;

    public long Put { get; private set; }

    public long Unchanged { get; private set; }

    public long Deleted { get; private set; }

    /// <summary>Waits for the next record, and writes those that are here already where it takes long.</summary>
    public async Task<bool> WaitAsync(Task<bool> next)
    {
        if (isLive && _batch.Count > 0 && !next.IsCompleted)
        {
            var left = MaxAge - TimeProvider.System.GetElapsedTime(_batchStart);
            if (await Task.WhenAny(next, Task.Delay(left > TimeSpan.Zero ? left : TimeSpan.Zero, run.Cancellation)) != next)
            {
                await CommitAsync();
            }
        }

        return await next;
    }

    public async Task AddAsync(ImportRecord record)
    {
        // What is read ahead must not go on being written, or deleted, after an interrupt.
        run.Cancellation.ThrowIfCancellationRequested();
        if (record.Event == ImportEvent.PrefixDeleted)
        {
            // In its place: what was before it goes, what comes behind it stays.
            await CommitAsync();
            _batch.Add(record.Key, record);
            await CommitAsync();
            return;
        }

        // A transaction has one mutation per key; a key that comes again belongs to the next one.
        var bytes = record.Key.Span.Length + record.Value.Length + record.Metadata.Length;
        if (_batch.Count == batchSize || _batch.ContainsKey(record.Key) || (_batch.Count > 0 && _batchBytes + bytes > MaxBatchBytes)
            || (isLive && _batch.Count > 0 && TimeProvider.System.GetElapsedTime(_batchStart) > MaxAge))
        {
            await CommitAsync();
        }

        if (_batch.Count == 0)
        {
            _batchStart = TimeProvider.System.GetTimestamp();
        }

        _batch.Add(record.Key, record);
        _batchBytes += bytes;
    }

    public async Task CommitAsync()
    {
        if (_batch.Count == 0)
        {
            return;
        }

        if (rate > 0)
        {
            var due = TimeSpan.FromSeconds(Math.Min((Put + Unchanged + Deleted) / rate, MaxPauseSeconds)) - TimeProvider.System.GetElapsedTime(_start);
            if (due > TimeSpan.Zero)
            {
                await Task.Delay(due, run.Cancellation);
            }
        }

        using var late = new CancellationTokenSource();
        using var interrupted = run.Cancellation.Register(() => late.CancelAfter(Grace));
        var result = await keyspace.CommitAsync([], [.. _batch.Values.Select(ToMutation)], new() { SkipUnchanged = true, OverrideGuard = overrideGuard }, late.Token);
        run.StagedWrites.Add(keyspace.Name.Value, _batch.Keys.Where(key => _batch[key].Event != ImportEvent.PrefixDeleted));
        if (result.Status == CommitStatus.Unchanged)
        {
            Unchanged += _batch.Count;
        }
        else
        {
            var deleted = _batch.Values.Count(record => record.Event != ImportEvent.Put);
            Deleted += deleted;
            Put += _batch.Count - deleted;
        }

        _batch.Clear();
        _batchBytes = 0;
    }

    private static Mutation ToMutation(ImportRecord record) => record.Event switch
    {
        ImportEvent.Put => Mutation.Put(record.Key, record.Value, record.Metadata, TimeLeft(record)),
        ImportEvent.PrefixDeleted => Mutation.DeletePrefix(record.Key),
        _ => Mutation.Delete(record.Key),
    };

    /// <summary>At least the shortest there is: it may have been over a moment ago. One that is beyond all limits goes as late as it may.</summary>
    private static TimeSpan? TimeLeft(ImportRecord record) => record.Expires is { } expires
        ? TimeSpan.FromMilliseconds(Math.Clamp((expires - TimeProvider.System.GetUtcNow()).TotalMilliseconds, 1, Limits.MaxTimeToLive.TotalMilliseconds))
        : null;
}
