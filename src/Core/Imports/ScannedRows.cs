using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// The hashes of the rows that a prefix had at the start of a large import. A scan costs a node far less than a get of each key.
/// Invariant: a row counts as stored only if the hub, asked after the row had arrived, knew of no change of its key since the start.
/// Calls may overlap, and are served in their order. After a <see cref="QuicksilverException"/> it must not be used again.
/// </summary>
internal sealed class ScannedRows(
    IKeyspace keyspace, KeyspaceHistory history, ImportSettings settings, LogPosition start, CancellationToken cancellation)
{
    /// <summary>The scan reads so many bytes for each byte of input, so that a small file does not scan a large keyspace.</summary>
    private const int ReadAhead = 16;

    private const int PageRows = 8_000, MaxChangedKeys = 2_000_000, MaxKeyBytes = 128 << 20;

    private readonly KeyDigests<bool> _rows = new();
    private readonly KeyDigests<bool> _changed = new();
    private readonly ByteWriter _row = new();

    /// <summary>Null if the keys are not needed, or are too many.</summary>
    private PackedKeys? _keys = settings.IsReplacement ? new() : null;
    private Task<ScanPage<Row>>? _nextPage;
    private Task _lastCall = Task.CompletedTask;
    private Revision _followed = start.Revision;
    private bool _isComplete;
    private long _allowedBytes;
    private int _calls;
    private int _followedCalls;

    /// <summary>Marks the rows that are stored as unchanged, and returns the others.</summary>
    public Task<List<ImportRow>> SkipStoredAsync(ImportBatch batch)
    {
        var call = SkipStoredAsync(batch, _lastCall, Interlocked.Increment(ref _calls));
        _lastCall = call;
        return call;
    }

    /// <summary>After all other calls: the keys that are stored now, or null if they are not known.</summary>
    public async Task<PackedKeys?> FindKeysAsync()
    {
        if (!_isComplete)
        {
            return null;
        }

        await FollowChangesAsync().ConfigureAwait(false);
        return _changed.Count == 0 ? _keys : null;
    }

    private async Task<List<ImportRow>> SkipStoredAsync(ImportBatch batch, Task before, int call)
    {
        await before.ConfigureAwait(false);
        _allowedBytes += (long)ReadAhead * batch.Bytes;
        while (!_isComplete && _allowedBytes > 0 && _rows.Count + PageRows <= KeyDigests<bool>.MaxKeys)
        {
            var page = await (_nextPage ?? ReadPageAsync(default)).ConfigureAwait(false);
            _isComplete = page.Cursor.IsEmpty;
            _nextPage = _isComplete ? null : ReadPageAsync(page.Cursor);
            _nextPage?.ObserveException();
            Add(page.Rows);
        }

        // One question to the hub serves all calls that have waited for it.
        if (_followedCalls < call)
        {
            _followedCalls = Volatile.Read(ref _calls);
            await FollowChangesAsync().ConfigureAwait(false);
        }

        return batch.Rows.FindAll(row => !TrySkip(row));
    }

    private Task<ScanPage<Row>> ReadPageAsync(ReadOnlyMemory<byte> cursor) => keyspace.ScanPageAsync(
        new()
        {
            Prefix = settings.Prefix, PageSize = PageRows, Read = ReadOptions.AtLeast(start) with { WithLargeValues = false },
            AcceptsMixedPages = true,
        },
        cursor, cancellation).AsTask();

    private void Add(IReadOnlyList<Row> page)
    {
        foreach (var (key, entry) in page)
        {
            _allowedBytes -= key.Span.Length + entry.Value.Length + entry.Metadata.Length;
            if (entry is { ExpiresAt: null, IsLeftOut: false } && entry.Revision <= start.Revision)
            {
                _rows.TryAdd(Join(key, entry.Value.Span, entry.Metadata.Span), true, out _);
            }
        }

        _keys?.AddPage(page.Select(row => row.Key));
        _keys = _keys?.Bytes > MaxKeyBytes ? null : _keys;
    }

    private bool TrySkip(ImportRow row)
    {
        var put = row.Mutation;
        var isStored = put is { Kind: MutationKind.Put, Value.Length: <= Limits.MaxValueBytes } && row.Expires is null
            && _rows.TryGet(Join(put.Key, put.Value.Span, put.Metadata.Span), out _)
            && (_changed.Count == 0 || !_changed.TryGet(put.Key.Span, out _));
        row.Outcome = isStored ? RowOutcome.Unchanged : RowOutcome.Uncompared;
        return isStored;
    }

    private ReadOnlySpan<byte> Join(Key key, ReadOnlySpan<byte> value, ReadOnlySpan<byte> metadata)
    {
        _row.Clear();
        _row.WriteBytes(key.Span);
        _row.WriteBytes(metadata);
        _row.WriteRaw(value);
        return _row.WrittenSpan;
    }

    /// <summary>Notes the keys that any writer has changed since the last call. The answers go from the newest revision back.</summary>
    private async Task FollowChangesAsync()
    {
        const HistoryFlags Keys = HistoryFlags.Prefix | HistoryFlags.KeysOnly;
        Revision? newest = null;
        var answers = history.ListChangesAsync(settings.Prefix, Keys, null, _followed, PageRows, cancellation, ReadOptions.Linearizable);
        await foreach (var answer in answers.ConfigureAwait(false))
        {
            if (answer.End is not (HistoryEnd.More or HistoryEnd.Asked) || answer.Context.Position.History != start.History)
            {
                throw Lost();
            }

            UndoPlanner.Unpack(answer.Changes, (_, changes) => changes.ForEach(NoteChange));
            newest ??= answer.From;
        }

        _followed = newest!.Value;
    }

    private void NoteChange((Key Key, RowState State) change)
    {
        if (change.State == RowState.PrefixDeleted || _changed.Count == MaxChangedKeys)
        {
            throw Lost();
        }

        _changed.TryAdd(change.Key.Span, true, out _);
    }

    private static QuicksilverException Lost() => new(QuicksilverErrorCode.TooOld, "The keys that have changed since the scan are not known.");
}
