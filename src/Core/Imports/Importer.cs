using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Finds the differences between a stream of rows and a keyspace, and gives them to a <see cref="ListWriter"/>
/// (docs/internals/design/imports.md). The caller adds all rows, checks, and finishes. Before that, only a live input is written.
/// The counts are final after the disposal. For one caller at a time.
/// </summary>
internal sealed class Importer : IAsyncDisposable
{
    private readonly IKeyspace _keyspace;
    private readonly ImportSettings _settings;
    private readonly CancellationToken _cancellation;
    private readonly RowComparer _comparer;
    private readonly VanishedColumns _columns;
    private readonly DeletionCheck _deletions;
    private readonly ExpiredKeys _expired;
    private readonly OtherWriters _others;
    private readonly LoadMark _mark;

    /// <summary>The keys of the input; null unless they decide whether the mark of an earlier run ends.</summary>
    private KeyDigests<bool>? _repeated;
    private long? _keysBefore;
    private long _added;
    private ImportRow? _lastSkipped;
    private Revision _newestSkipped;
    private long? _waitsSince;
    private bool _hasRows;
    private bool _hasChanges;

    public Importer(IKeyspace keyspace, ImportSettings settings, CancellationToken cancellation)
    {
        (_keyspace, _settings, _cancellation) = (keyspace, settings, cancellation);
        var stored = new StoredRows(keyspace, cancellation);
        Tally = new(settings.OnRow);
        Keys = new(keyspace, stored, settings.Prefix);
        var writing = settings.List with
        {
            Options = settings.List.Options with { SkipUnchanged = true }, IfTooLarge = BatchReason.NoDeletes, OnWritten = Tally.Add,
        };
        List = new(keyspace, writing with { WritesEarly = settings.IsLive, BeforeBatches = MarkLoadAsync }, cancellation);
        _comparer = new(stored, List, settings, OnComparedAsync);
        (_columns, _deletions, _mark) = (new(settings), new(settings, Keys), new(keyspace, settings.Prefix));
        _expired = new(settings.IsLive);
        _others = new(keyspace, stored, this, _deletions, settings with { List = writing }, cancellation);
    }

    public ImportTally Tally { get; }

    public ListWriter List { get; }

    /// <summary>The caller of a replacement adds each key of its input.</summary>
    public InputKeys Keys { get; }

    /// <summary>What to do about the mark of a first load that has not finished; null if there is none.</summary>
    /// <remarks>After <see cref="FinishAsync"/>, it is the mark of an earlier run, and the caller must not report success.</remarks>
    public string? LoadAdvice { get; private set; }

    /// <summary>False if the caller may not read the keys, so that a deletion may have found none.</summary>
    public bool IsCompared => !_comparer.IsDenied;

    /// <summary>True if readers get, or in a dry run would get, all differences at one revision.</summary>
    public bool IsAtomic => _settings.IsDryRun ? List.Reason == BatchReason.None : Tally.Transactions <= 1;

    /// <summary>The revision from which on the keyspace has the rows. In a dry run, the first one that was compared.</summary>
    public Revision Revision => _settings.IsDryRun
        ? _comparer.Start?.Revision ?? Revision.None
        : new(Math.Max(Tally.Revision.Value, _newestSkipped.Value));

    /// <summary>Once batches have started: the first line that was added and is not known to be stored; null if there is none.</summary>
    public long? FirstOpen => List.Batches?.FirstOpen ?? _comparer.FirstOpen;

    /// <summary>A deletion with an expiry stands for a row that has expired.</summary>
    public ValueTask AddAsync(ImportRow row)
    {
        _cancellation.ThrowIfCancellationRequested();
        if (!_hasRows)
        {
            return AddFirstAsync(row);
        }

        if (_repeated is { Count: < KeyDigests<bool>.MaxKeys })
        {
            _repeated.TryAdd(row.Key.Span, true, out _);
        }

        return row.Mutation.Kind == MutationKind.DeletePrefix ? DeletePrefixAsync(row) : _comparer.AddAsync(row);
    }

    /// <summary>The rows of a first load are complete when the changes of a watch begin, which may never end.</summary>
    /// <returns>The <see cref="LoadAdvice"/>, once, if the mark of an earlier run stays.</returns>
    public async Task<string?> BeginChangesAsync()
    {
        if (!_hasChanges)
        {
            _hasChanges = true;
            if (_settings.IsLive && (_mark.IsMarked || _repeated is not null || _settings.IsResumed))
            {
                await FlushAsync().ConfigureAwait(false);
                await EndLoadAsync().ConfigureAwait(false);
                return LoadAdvice;
            }
        }

        return null;
    }

    /// <summary>Waits for the next row of a live input. If that takes long, it writes the rows that have arrived.</summary>
    public async Task<bool> WaitAsync(Task<bool> next)
    {
        if (_settings.IsLive && (FirstOpen ?? _waitsSince) is not null && !next.IsCompleted)
        {
            var left = ImportSettings.MaxAge - _comparer.Age;
            var due = Task.Delay(left > TimeSpan.Zero ? left : TimeSpan.Zero, _settings.Time, _cancellation);
            if (await Task.WhenAny(next, due).ConfigureAwait(false) != next)
            {
                await FlushAsync().ConfigureAwait(false);
            }
        }

        return await next.ConfigureAwait(false);
    }

    /// <summary>Compares all rows that were added. If the input is live, it also writes their differences.</summary>
    public async Task FlushAsync()
    {
        await _comparer.FlushAsync().ConfigureAwait(false);
        if (_settings.IsLive)
        {
            _waitsSince = null;
            await List.FlushAsync().ConfigureAwait(false);
        }
    }

    /// <summary>For an input that is complete: adds the deletions of a replacement, and throws if the list must not be written.</summary>
    public async Task CheckAsync()
    {
        await _comparer.FlushAsync().ConfigureAwait(false);
        var refusal = _columns.FindRefusal();

        // Batches also send a deletion that a later row takes back.
        var sendsDeletions = List.Deletions > 0;
        List.Deletions = _expired.Stored;
        if (_settings.IsReplacement)
        {
            var (stored, missing, keys) = await Keys.FindMissingAsync(_cancellation).ConfigureAwait(false);
            refusal = _deletions.Add(missing + List.Deletions, stored, Keys.Count - _expired.Count) ?? refusal;

            // A dry run also lists the deletions that are refused.
            await foreach (var key in (refusal is null || _settings.IsDryRun ? keys : AsyncEnumerable.Empty<Key>()).ConfigureAwait(false))
            {
                await List.AddAsync(ImportRow.DeletionOf(key)).ConfigureAwait(false);
            }
        }
        else if (!_settings.IsLive)
        {
            refusal ??= await FindExcessOfExpiredAsync(List.Deletions).ConfigureAwait(false);
        }

        if (refusal is not null)
        {
            throw WithWritten(refusal);
        }

        List.IfTooLarge = _comparer.IsFirstLoad ? BatchReason.FirstLoad
            : List.Deletions == 0 && !sendsDeletions ? BatchReason.NoDeletes
            : _settings.List.IfTooLarge;
        await List.ChooseAsync().ConfigureAwait(false);
        if (_settings.IsDryRun)
        {
            await ThrowIfStagedAsync().ConfigureAwait(false);
            await List.CheckAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Writes the differences after the check. A dry run only counts them, also after a refusal.</summary>
    public async Task FinishAsync()
    {
        if (_settings.IsDryRun)
        {
            await List.PreviewAsync(Tally.Add).ConfigureAwait(false);
        }
        else
        {
            await (_settings.IsReplacement && List.Reason == BatchReason.None && _comparer.Start is { } start
                ? _others.WriteOverAsync(start, WriteAsync)
                : WriteAsync()).ConfigureAwait(false);
            await (_hasRows ? EndLoadAsync() : Task.CompletedTask).ConfigureAwait(false);
        }

        Tally.AddSuperseded(List.Superseded);
    }

    public async ValueTask DisposeAsync()
    {
        await List.DisposeAsync().ConfigureAwait(false);
        Tally.Unknown += List.Unknown;
        if (_mark.IsMarked && List.Written + List.Unknown == 0)
        {
            await _mark.CancelAsync().ConfigureAwait(false);
            LoadAdvice = null;
        }
    }

    private async ValueTask AddFirstAsync(ImportRow row)
    {
        _hasRows = true;
        if (_settings is { IsReplacement: false, IsResumed: false, IsDryRun: false }
            && await _mark.ExistsAsync(_cancellation).ConfigureAwait(false))
        {
            _repeated = new();
        }

        await AddAsync(row).ConfigureAwait(false);
    }

    private async Task WriteAsync()
    {
        if (List.Count == 0 && _lastSkipped is { } skipped)
        {
            // The hub must judge one row. Otherwise an import without the right to write, or into a staged keyspace, would seem to work.
            // The hub would write a row with an expiry again, so that row is sent only for the case that its key is absent.
            skipped.Outcome = skipped.IsPut ? RowOutcome.Changed : RowOutcome.Deleted;
            await List.AddAsync(skipped.Expires is null ? skipped : skipped with { IfRevision = Revision.None }).ConfigureAwait(false);
            await List.WriteAsync().ConfigureAwait(false);
            if (List.FailedKey is null)
            {
                Tally.Reopen();
            }

            return;
        }

        await List.WriteAsync().ConfigureAwait(false);
    }

    /// <summary>The keys before it are deleted, and those behind it stay.</summary>
    private async ValueTask DeletePrefixAsync(ImportRow row)
    {
        await _comparer.FlushAsync().ConfigureAwait(false);
        row.Outcome = RowOutcome.Deleted;
        await List.AddAsync(row).ConfigureAwait(false);
    }

    private async Task OnComparedAsync(ImportBatch batch)
    {
        var deletedBefore = _expired.Stored;
        batch.Rows.ForEach(_columns.Add);
        batch.Rows.ForEach(row => _expired.Add(row, _comparer.Start?.Revision));
        _added += batch.Rows.Count(row => row.Outcome == RowOutcome.Added);
        if (_settings.IsLive)
        {
            await CheckLiveAsync(_expired.Stored > deletedBefore ? _expired.Stored : 0).ConfigureAwait(false);
        }

        List.Batches?.Forget(batch.After);
        foreach (var row in batch.Rows)
        {
            if (row.Outcome == RowOutcome.Unchanged && TrySkip(row))
            {
                continue;
            }

            _waitsSince ??= _settings.Time.GetTimestamp();
            await List.AddAsync(row).ConfigureAwait(false);
        }

        if (_settings.IsLive && _waitsSince is { } since && _settings.Time.GetElapsedTime(since) > ImportSettings.MaxAge)
        {
            _waitsSince = null;
            await List.FlushAsync(waits: false).ConfigureAwait(false);
        }
    }

    /// <summary>A live input is checked before each of its batches, with the sums of all that it has had.</summary>
    /// <param name="deleted">0 if the batch has not raised the sum.</param>
    private async Task CheckLiveAsync(long deleted)
    {
        try
        {
            if ((_columns.FindRefusal() ?? await FindExcessOfExpiredAsync(deleted).ConfigureAwait(false)) is { } refusal)
            {
                throw refusal;
            }

            await new DeletionSum(_keyspace, _settings.List.Options.OverrideGuard, _settings.List.HasAllRights, _cancellation)
                .CheckAsync(deleted, isSplit: true).ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (List.Batches is not null)
        {
            throw WithWritten(e);
        }
    }

    /// <summary>Applies the limits of a replacement to the deletions of any other import, which are its expired rows.</summary>
    private async Task<QuicksilverException?> FindExcessOfExpiredAsync(long deleted)
    {
        var needsShare = _settings.HasDefaultLimit ? deleted > DefaultDeleteLimit.FewKeys : deleted > 0 && _settings.MaxDeletePercent < 100;
        if (!needsShare && !(deleted > _settings.MaxDeletes))
        {
            return null;
        }

        if (_comparer.Start is null)
        {
            return _deletions.RefuseUncounted(deleted);
        }

        var before = _keysBefore ??= Tally[RowOutcome.Deleted] - Tally[RowOutcome.Added]
            + await new StoredRows(_keyspace, _cancellation).ListAsync(_settings.Prefix, _cancellation)
                .AggregateAsync(0L, (keys, page) => keys + page.Count, _cancellation).ConfigureAwait(false);
        return new DeletionCheck(_settings, Keys).Add(deleted, before, before - deleted + _added);
    }

    private QuicksilverException WithWritten(QuicksilverException refusal) => List.Batches is null ? refusal
        : new(refusal.Code, KnownTexts.ReplaceNothingChanged(refusal.Message, "Nothing more was changed"), refusal.Outcome)
        {
            Reasons = refusal.Reasons,
        };

    /// <summary>
    /// Invariant: a row is skipped only if its read includes all own writes of its key. In a replacement, a skipped row is also equal
    /// to what its key had at the start, which <see cref="OtherWriters"/> needs.
    /// </summary>
    private bool TrySkip(ImportRow row)
    {
        var storedAt = row.Stored?.Revision ?? Revision.None;
        var isNewer = _settings is { IsReplacement: true, IsDryRun: false } && storedAt > _comparer.Start?.Revision;
        if (isNewer || List.MayChange(row.Key))
        {
            // A row that only takes back an earlier row of a file leaves its key as it was.
            row.Outcome = isNewer || _settings.IsLive || row.IsOrdered ? row.IsPut ? RowOutcome.Changed : RowOutcome.Deleted : row.Outcome;
            return false;
        }

        if (row is { IsPut: false, Expires: not null })
        {
            row.Outcome = RowOutcome.Expired;
        }
        else
        {
            // The hub would write a row with an expiry again.
            _lastSkipped = row.Expires is null ? row : _lastSkipped ?? row;
            _newestSkipped = storedAt > _newestSkipped ? storedAt : _newestSkipped;
        }

        Tally.Add(row);
        return true;
    }

    private async Task MarkLoadAsync()
    {
        if (_comparer.IsFirstLoad && !_hasChanges)
        {
            var isMarked = await _mark.BeginAsync(_cancellation).ConfigureAwait(false);
            LoadAdvice = _mark.Advice;
            _settings.OnFirstLoad?.Invoke(isMarked);
        }
    }

    private async Task EndLoadAsync()
    {
        if (_mark.IsMarked || _settings.IsReplacement || _settings.IsResumed)
        {
            await _mark.EndAsync(_cancellation).ConfigureAwait(false);
            LoadAdvice = null;
        }
        else if (_repeated is { } keys)
        {
            LoadAdvice = await _mark.EndIfRepeatedAsync(key => keys.TryGet(key.Span, out _), _cancellation).ConfigureAwait(false);
        }

        _repeated = LoadAdvice is null ? null : _repeated;
    }

    /// <summary>The hub refuses the real run in the same way.</summary>
    private async Task ThrowIfStagedAsync()
    {
        var name = _keyspace.Name.Value;
        if (GuardReads.FindOwnKeyspace(_keyspace) is { } own
            && await new RolloutReader(own.Client).FindAsync(name, ReadOptions.Session, _cancellation).ConfigureAwait(false)
                is var (staged, _) && name != RolloutNames.Next(staged))
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.GuardRefused,
                $"Keyspace '{staged}' is staged: write to '{RolloutNames.Next(staged)}', and the change reaches one ring after another.",
                WriteOutcome.NotCommitted);
        }
    }
}
