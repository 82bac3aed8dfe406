using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>
/// Writes the differences between a stream of rows and a keyspace (docs/internals/design/imports.md). The caller adds all rows, may
/// delete the missing keys, and finishes. After a failure it only drains. For one caller at a time.
/// </summary>
internal sealed class Importer
{
    private readonly IKeyspace _keyspace;
    private readonly ImportSettings _settings;
    private readonly CancellationToken _cancellation;
    private readonly StoredRows _stored;
    private readonly RowComparer _comparer;
    private readonly BatchWriter _writer;

    /// <summary>Null if the differences are written in batches.</summary>
    private HeldRows? _held;
    private ImportRow? _lastSkipped;
    private Revision _newestSkipped;
    private bool _deletesMissing;
    private bool _isDeleting;

    public Importer(IKeyspace keyspace, ImportSettings settings, CancellationToken cancellation)
    {
        (_keyspace, _settings, _cancellation) = (keyspace, settings, cancellation);
        Tally = new(settings.OnRow);
        _stored = new(keyspace, cancellation);
        _writer = new(keyspace, settings, Tally, cancellation);
        _comparer = new(_stored, _writer, settings, OnComparedAsync);
        _held = settings.IsReplacement || settings.IsDryRun ? new(settings.AtomicRows) : null;
        Keys = new(keyspace, _stored, settings.Prefix);
        Deletions = new(keyspace, settings, Tally, Keys, () => IsHolding, cancellation);
    }

    public ImportTally Tally { get; }

    public DeletionCheck Deletions { get; }

    /// <summary>The caller of a replacement adds each key of its input.</summary>
    public InputKeys Keys { get; }

    /// <summary>True while differences wait for one transaction. No line is complete until then.</summary>
    public bool IsHolding => _held is not null;

    /// <summary>True if readers get, or in a dry run would get, all differences at one revision.</summary>
    public bool IsAtomic => _settings.IsDryRun ? IsHolding : Tally.Transactions <= 1;

    /// <summary>The revision from which on the keyspace has the rows. In a dry run, the first one that was compared.</summary>
    public Revision Revision => _settings.IsDryRun
        ? _comparer.Start?.Revision ?? Revision.None
        : new(Math.Max(Tally.Revision.Value, _newestSkipped.Value));

    /// <summary>The first line that was added and is not known to be stored; null if there is none.</summary>
    public long? FirstOpen => _writer.FirstOpen ?? _comparer.FirstOpen;

    public ValueTask AddAsync(ImportRow row)
    {
        _cancellation.ThrowIfCancellationRequested();
        return row.Mutation.Kind == MutationKind.DeletePrefix ? DeletePrefixAsync(row) : _comparer.AddAsync(row);
    }

    /// <summary>Waits for the next row of a live input. If that takes long, it writes the rows that have arrived.</summary>
    public async Task<bool> WaitAsync(Task<bool> next)
    {
        if (_settings.IsLive && FirstOpen is not null && !next.IsCompleted)
        {
            var left = ImportSettings.MaxAge - _comparer.Age;
            var due = Task.Delay(left > TimeSpan.Zero ? left : TimeSpan.Zero, _settings.Time, _cancellation);
            if (await Task.WhenAny(next, due).ConfigureAwait(false) != next)
            {
                await FinishAsync().ConfigureAwait(false);
            }
        }

        return await next.ConfigureAwait(false);
    }

    /// <summary>Compares all rows that were added, and writes the differences that do not wait for one transaction.</summary>
    public async Task FlushAsync()
    {
        await _comparer.FlushAsync().ConfigureAwait(false);
        await _writer.FlushAsync().ConfigureAwait(false);
        if (_settings.IsDryRun)
        {
            _held?.Take().ForEach(Tally.Add);
        }
    }

    /// <summary>Adds the deletions of the keys that the input lacks. Call it only for an input that is complete.</summary>
    /// <param name="warn">In a dry run, it gets the refusal of a guard or limit in place of an exception.</param>
    public async Task DeleteMissingAsync(Action<string>? warn = null)
    {
        await FlushAsync().ConfigureAwait(false);
        var keys = AsyncEnumerable.Empty<Key>();
        try
        {
            (var stored, var missing, keys) = await Keys.FindMissingAsync(_cancellation).ConfigureAwait(false);
            await Deletions.AddAsync(missing, stored - Deletions.Added).ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.GuardRefused && _settings.IsDryRun && warn is not null)
        {
            warn(e.Message);
        }
        catch (QuicksilverException e) when (_settings.PutsDespiteRefusedDeletes && !Deletions.ExceedsOwnShare
            && e.Code is QuicksilverErrorCode.GuardRefused or QuicksilverErrorCode.AccessDenied)
        {
            await FinishAsync().ConfigureAwait(false);
            throw;
        }

        _deletesMissing = true;
        await foreach (var key in keys.ConfigureAwait(false))
        {
            await WriteAsync(ImportRow.DeletionOf(key)).ConfigureAwait(false);
        }
    }

    /// <summary>Writes all that is left. An import that is not a replacement can continue afterwards.</summary>
    public async Task FinishAsync()
    {
        await FlushAsync().ConfigureAwait(false);
        if (_settings.IsDryRun)
        {
            return;
        }

        if (_held is not null && _deletesMissing && _comparer.Start is { } start)
        {
            await CommitOverOtherWritersAsync(start).ConfigureAwait(false);
        }
        else
        {
            await CommitHeldAsync().ConfigureAwait(false);
        }
    }

    /// <inheritdoc cref="BatchWriter.DrainAsync"/>
    public Task DrainAsync() => _writer.DrainAsync();

    /// <summary>The keys before it are deleted, and those behind it stay.</summary>
    private async ValueTask DeletePrefixAsync(ImportRow row)
    {
        await FlushAsync().ConfigureAwait(false);
        row.Outcome = RowOutcome.Deleted;
        await _writer.CommitAloneAsync([row]).ConfigureAwait(false);
    }

    private async Task OnComparedAsync(ImportBatch batch)
    {
        _writer.Forget(batch.After);
        foreach (var row in batch.Rows)
        {
            if (_held?.Remove(row.Key) is { } overridden)
            {
                overridden.Outcome = RowOutcome.Unchanged;
                Tally.Add(overridden);
            }

            if (IsComparisonOutdated(row))
            {
                row.Outcome = row.IsPut ? RowOutcome.Changed : RowOutcome.Deleted;
            }

            if (row.Outcome == RowOutcome.Unchanged)
            {
                Tally.Add(row);

                // The hub would write a row with an expiry again.
                _lastSkipped = row.Expires is null ? row : _lastSkipped ?? row;
                _newestSkipped = row.StoredAt > _newestSkipped ? row.StoredAt : _newestSkipped;
            }
            else
            {
                await WriteAsync(row).ConfigureAwait(false);
            }
        }

        await _writer.SendIfDueAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Invariant: a row is skipped only if its read includes all own writes of its key. While a replacement holds its differences, a
    /// skipped row is also equal to what its key had at the start, which <see cref="InputKeys.RepairAsync"/> needs.
    /// </summary>
    private bool IsComparisonOutdated(ImportRow row) => row.Outcome == RowOutcome.Unchanged
        && (_writer.Has(row.Key) || (_held is not null && !_settings.IsDryRun && row.StoredAt > _comparer.Start?.Revision));

    private async ValueTask WriteAsync(ImportRow row)
    {
        if (_held is not null)
        {
            _held.Add(row);
            if (!_held.Fits)
            {
                await WriteInBatchesAsync(_held.Take()).ConfigureAwait(false);
            }

            return;
        }

        if (_settings.IsDryRun)
        {
            Tally.Add(row);
            return;
        }

        if (_deletesMissing && !row.IsPut)
        {
            await BeginDeletingAsync().ConfigureAwait(false);
        }

        await _writer.AddAsync(row).ConfigureAwait(false);
    }

    /// <summary>Invariant: a missing key is deleted only after all puts are written.</summary>
    private async ValueTask BeginDeletingAsync()
    {
        if (!_isDeleting)
        {
            await _writer.FlushAsync().ConfigureAwait(false);
            (_isDeleting, _writer.BatchRows) = (true, _settings.DeletionRows);
            if (Deletions.IsLeftToHub)
            {
                _writer.UseLargestBatches();
            }
        }

        _writer.Forget(_writer.Acknowledged);
    }

    private async Task WriteInBatchesAsync(List<ImportRow> rows)
    {
        _held = null;
        foreach (var row in rows)
        {
            await WriteAsync(row).ConfigureAwait(false);
        }
    }

    /// <summary>Makes the keyspace equal to the input, whatever others have written to it between the comparison and the commit.</summary>
    private async Task CommitOverOtherWritersAsync(LogPosition start)
    {
        var seen = (await _stored.AskHubAsync(_settings.Prefix).ConfigureAwait(false)).Position;
        if (seen.History != start.History)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable, "The hub was restored while the rows were compared. Nothing was changed; start again.",
                WriteOutcome.NotCommitted);
        }

        var written = _held!.CopyKeys();
        if (await Keys.MayHaveChangedAsync(start.Revision, seen.Revision.Next, _cancellation).ConfigureAwait(false))
        {
            await RepairAsync(start.Revision, new(long.MaxValue), written).ConfigureAwait(false);
        }

        await CommitHeldAsync().ConfigureAwait(false);

        // No condition covers a whole keyspace, so a write of the last moment is taken back afterwards.
        var end = Tally.Transactions > 0 ? Revision : Revision.Next;
        if (await Keys.MayHaveChangedAsync(seen.Revision, end, _cancellation).ConfigureAwait(false))
        {
            await RepairAsync(start.Revision, end, written).ConfigureAwait(false);
            await _writer.FlushAsync().ConfigureAwait(false);
        }
    }

    private async Task RepairAsync(Revision start, Revision before, HashSet<Key> written)
    {
        List<ImportRow> rows;
        try
        {
            rows = await Keys.RepairAsync(start, before, written.Contains, _cancellation).ToListAsync(_cancellation).ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (!e.IsTransient)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable,
                "Another writer has changed keys after they were compared, and their history cannot be read. Start again.",
                WriteOutcome.NotCommitted, e);
        }

        try
        {
            var addedByOthers = rows.Count(row => !row.IsPut);
            await Deletions.AddAsync(addedByOthers, addedByOthers).ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (_settings.PutsDespiteRefusedDeletes && !Deletions.ExceedsOwnShare
            && e.Code == QuicksilverErrorCode.GuardRefused)
        {
            await WritePutsAsync(_held?.Take() ?? []).ConfigureAwait(false);
            throw;
        }

        foreach (var row in rows.Where(row => row.Expires is null || row.Expires > _settings.Time.GetUtcNow()))
        {
            if (row.IsPut)
            {
                Tally.Reopen();
            }

            written.Add(row.Key);
            await WriteAsync(row).ConfigureAwait(false);
        }
    }

    private async Task CommitHeldAsync()
    {
        await _writer.FlushAsync().ConfigureAwait(false);
        var rows = _held?.Take() ?? [];
        _held = null;
        if (rows.Count == 0 && Tally.Revision == Revision.None && _lastSkipped is { } skipped)
        {
            // The hub must judge one row. Otherwise an import without the right to write, or into a staged keyspace, would seem to work.
            await ConfirmAsync(skipped).ConfigureAwait(false);
        }

        try
        {
            if (rows.Count > 0)
            {
                await _writer.CommitAloneAsync(rows).ConfigureAwait(false);
            }
        }
        catch (QuicksilverException e) when (e.Reasons.HasFlag(ErrorReasons.TooMuchWork))
        {
            await WriteInBatchesAsync(rows).ConfigureAwait(false);
            await _writer.FlushAsync().ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (_settings.PutsDespiteRefusedDeletes
            && (e.Code == QuicksilverErrorCode.AccessDenied || e.Reasons.HasFlag(ErrorReasons.DeletesGuard)))
        {
            // Invariant: deletions that the hub has refused together are not sent again, because smaller batches could pass.
            await WritePutsAsync(rows).ConfigureAwait(false);
            if (rows.Exists(row => !row.IsPut))
            {
                var text = KnownTexts.ReplaceNothingChangedByCall(e.Message, "No key was deleted");
                throw new QuicksilverException(e.Code, text, e.Outcome, e);
            }
        }
    }

    private async Task WritePutsAsync(List<ImportRow> rows)
    {
        await WriteInBatchesAsync(rows.FindAll(row => row.IsPut)).ConfigureAwait(false);
        await _writer.FlushAsync().ConfigureAwait(false);
    }

    private Task ConfirmAsync(ImportRow skipped)
    {
        Tally.Reopen();
        skipped.Outcome = skipped.IsPut ? RowOutcome.Changed : RowOutcome.Deleted;
        return _writer.CommitAloneAsync([skipped]);
    }
}
