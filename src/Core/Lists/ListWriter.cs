using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// The one path by which a list of changes is written: at one revision if it fits a bulk transaction, and otherwise in batches, if
/// there is a <see cref="BatchReason"/> (docs/internals/design/imports.md). The caller adds all changes, and then writes them. The last
/// change of a key wins. For one caller at a time.
/// </summary>
internal sealed class ListWriter(IKeyspace keyspace, ListSettings settings, CancellationToken cancellation) : IAsyncDisposable
{
    private readonly ListCommitter _committer = new(keyspace, settings, cancellation);
    private readonly KeyDigests<bool> _keys = new();
    private readonly HeldChanges _held = new();
    private TransactionSize _size;
    private BatchReason _always = settings.Always;
    private ListBatches? _batches;
    private bool? _supportsBulk;
    private bool _deletesPrefix;
    private bool _hasRepeats;
    private bool _isChecked;
    private long _bytes;

    /// <summary>As <see cref="ListSettings.IfTooLarge"/>, for a caller that learns it from the list.</summary>
    public BatchReason IfTooLarge { get; set; } = settings.IfTooLarge;

    /// <summary>The changes that were added.</summary>
    public long Count { get; private set; }

    /// <summary>The deletions that the guard's sum counts. A caller that knows the stored keys may correct the number.</summary>
    public long Deletions { get; set; }

    /// <summary>Changes that were not sent, because a later one has their key.</summary>
    public long Superseded { get; private set; }

    /// <summary>Why batches are used; none for one revision. It is set by the check.</summary>
    public BatchReason Reason { get; private set; }

    /// <summary>True if the list was refused because of its size.</summary>
    public bool IsTooLarge { get; private set; }

    /// <summary>True if the check could not learn what the guard on deletes permits.</summary>
    public bool IsGuardUnchecked { get; private set; }

    /// <summary>The changes of the transactions that have taken a revision.</summary>
    public long Written => _committer.Written;

    /// <summary>The changes of the transactions whose outcome is not known.</summary>
    public long Unknown => _committer.Unknown;

    /// <summary>The transactions that have taken a revision.</summary>
    public long Transactions => _committer.Transactions;

    /// <summary>The newest revision that the hub has answered with; none if nothing was accepted.</summary>
    public Revision Revision => _committer.Revision;

    /// <summary>The key whose condition has failed. Nothing was sent after its transaction.</summary>
    public Key? FailedKey => _committer.FailedKey;

    /// <summary>Null before the first batch.</summary>
    public ListBatches? Batches => _batches;

    private bool FitsOneBatch => Count <= settings.BatchRows && (Count == 1 || _bytes <= ListBatches.MaxBatchBytes) && !_deletesPrefix;

    private bool IsSplitAnyway => _always != BatchReason.None && !FitsOneBatch;

    /// <summary>False if no change of the list has the key, apart from those in batches that were forgotten.</summary>
    public bool MayChange(Key key) => _batches?.Has(key)
        ?? (Count > 0 && (_deletesPrefix || _keys.Count == KeyDigests<bool>.MaxKeys || _keys.TryGet(key.Span, out _)));

    /// <summary>Throws <see cref="QuicksilverException"/> as soon as the list is too large, unless it may be split.</summary>
    public async ValueTask AddAsync(ListChange change)
    {
        Note(change);
        if (_batches is not null)
        {
            await InBatchesAsync(AddToBatchAsync(change)).ConfigureAwait(false);
            return;
        }

        _hasRepeats |= _keys.Count < KeyDigests<bool>.MaxKeys && !_keys.TryAdd(change.Key.Span, true, out _);
        await _held.AddAsync(change, spools: !_size.FitsBulk).ConfigureAwait(false);
        if (settings.WritesEarly ? IsSplitAnyway || !_size.FitsBulk : !_size.FitsBulk && IfTooLarge == BatchReason.None)
        {
            await ChooseAsync().ConfigureAwait(false);
            if (settings.WritesEarly)
            {
                await InBatchesAsync(StartBatchesAsync()).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Sets <see cref="Reason"/>. Throws <see cref="QuicksilverException"/> if the list is too large.</summary>
    public async ValueTask<BatchReason> ChooseAsync()
    {
        if (_batches is not null)
        {
            return Reason;
        }

        Reason = IsSplitAnyway ? _always
            : !_size.FitsBulk && IfTooLarge != BatchReason.None ? IfTooLarge
            : !_size.FitsOrdinary && !(_supportsBulk ??= await AskHubAsync().ConfigureAwait(false)) ? BatchReason.OldHub
            : BatchReason.None;
        IsTooLarge = Reason == BatchReason.None && !_size.FitsBulk;
        return !IsTooLarge ? Reason : throw new QuicksilverException(
            QuicksilverErrorCode.InvalidRequest,
            $"The list exceeds {BatchReasons.Limit}, so it cannot change at one revision. Nothing was changed. Choose a longer prefix, "
            + "or, if readers may see a mixture of the old and the new list, add --in-parts (.NET: InParts = true).",
            WriteOutcome.NotCommitted);
    }

    /// <summary>Writes nothing, and throws if the size of the list or the sum of its deletions would be refused.</summary>
    public async Task CheckAsync()
    {
        await ChooseAsync().ConfigureAwait(false);
        if (!_isChecked)
        {
            var guard = new DeletionSum(keyspace, settings.Options.OverrideGuard, settings.HasAllRights, cancellation);
            IsGuardUnchecked = !await guard.CheckAsync(Deletions, isSplit: Reason != BatchReason.None).ConfigureAwait(false);
            _isChecked = true;
        }
    }

    /// <summary>Shows each change that would be sent. It is for a dry run or a check, before the first batch.</summary>
    public async Task PreviewAsync(Action<ListChange> show)
    {
        if (_hasRepeats && _size.FitsBulk && Reason == BatchReason.None)
        {
            var changes = await ReadWholeAsync().ConfigureAwait(false);
            changes.ForEach(show);
            Superseded = Count - changes.Count;
            return;
        }

        await foreach (var page in _held.ReadAsync().ConfigureAwait(false))
        {
            page.ForEach(show);
        }
    }

    /// <summary>Writes all changes. If it throws, the counts say what was written.</summary>
    public async Task WriteAsync()
    {
        if (await ChooseAsync().ConfigureAwait(false) == BatchReason.None && await TryCommitAsync().ConfigureAwait(false))
        {
            return;
        }

        if (_batches is null)
        {
            await CheckAsync().ConfigureAwait(false);
        }

        await FlushAsync().ConfigureAwait(false);
    }

    /// <summary>Sends the changes so far in batches, without a check. The list of a pipe continues afterwards.</summary>
    /// <param name="waits">True to return only when all are written.</param>
    public async Task FlushAsync(bool waits = true)
    {
        if (Count > 0)
        {
            Reason = Reason == BatchReason.None ? _always : Reason;
            await InBatchesAsync(StartBatchesAsync()).ConfigureAwait(false);
            await InBatchesAsync(new(waits ? _batches!.FlushAsync() : _batches!.SendAsync())).ConfigureAwait(false);
        }
    }

    /// <summary>After a failure of the caller: waits for the batches in flight, so that the counts are true.</summary>
    public Task DrainAsync() => _batches?.DrainAsync() ?? Task.CompletedTask;

    /// <summary>The failure of a list of which a part is, or may be, written. Its cause speaks only of the last transaction.</summary>
    /// <param name="job">Such as "undo".</param>
    /// <param name="advice">How the user completes the job.</param>
    public QuicksilverException Interrupted(Exception failure, string job, string advice)
    {
        var cause = ListCommitter.CauseOf(failure) ?? new(QuicksilverErrorCode.Unavailable, "It was interrupted.");
        var isUnknown = Unknown > 0 || cause.Outcome == WriteOutcome.Unknown;
        var text = cause.OperationId is { } id ? KnownTexts.ReplaceRetryAdvice(cause.Message, id.ToString(), "") : cause.Message;
        var done = Written > 0 ? $"has stopped after {Written} keys, at revision {Revision}" : "has stopped";
        var unknown = Unknown > 0 ? $" The outcome of {Unknown} changes is unknown." : "";
        return new(
            cause.Code,
            $"The {job} {done}.{unknown} {advice} {KnownTexts.ReplaceNothingChanged(text, "Nothing more was changed")}".TrimEnd(),
            isUnknown ? WriteOutcome.Unknown : WriteOutcome.Committed, cause)
        {
            OperationId = cause.Outcome == WriteOutcome.Unknown ? cause.OperationId : null, RetryAfter = cause.RetryAfter,
        };
    }

    public async ValueTask DisposeAsync()
    {
        await DrainAsync().ConfigureAwait(false);
        _held.Dispose();
    }

    private void Note(ListChange change)
    {
        (Count, _bytes, _isChecked) = (Count + 1, _bytes + change.Bytes, false);
        Deletions += change.Mutation.Kind == MutationKind.Delete && !change.IsOrdered ? 1 : 0;
        _deletesPrefix |= change.Mutation.Kind == MutationKind.DeletePrefix;
        _always = _always == BatchReason.None && (change.IsOrdered || _deletesPrefix) ? BatchReason.Changes : _always;
        _size.Add(change.Mutation);
        if (change.IfRevision is { } revision)
        {
            _size.Add(Condition.RevisionIs(change.Key, revision));
        }
    }

    private async Task<bool> AskHubAsync() =>
        GuardReads.FindOwnKeyspace(keyspace) is not { } own || await own.SupportsBulkAsync(cancellation).ConfigureAwait(false);

    /// <summary>The last change of each key, in their order.</summary>
    private async Task<List<ListChange>> ReadWholeAsync()
    {
        var changes = new List<ListChange>((int)Count);
        await foreach (var page in _held.ReadAsync().ConfigureAwait(false))
        {
            changes.AddRange(page);
        }

        return _hasRepeats ? [.. Enumerable.Reverse(changes).DistinctBy(change => change.Key).Reverse()] : changes;
    }

    /// <summary>The hub judges one revision by itself. Returns false if it turns out to have no bulk transactions.</summary>
    private async Task<bool> TryCommitAsync()
    {
        var changes = await ReadWholeAsync().ConfigureAwait(false);
        try
        {
            if (changes.Count > 0)
            {
                var options = settings.Options with { OnUploaded = done => settings.OnProgress?.Invoke(done, changes.Count) };
                await _committer.CountAsync(changes, _committer.SendAsync(changes, options, !_size.FitsOrdinary)).ConfigureAwait(false);
            }

            Superseded = Count - changes.Count;
            return true;
        }
        catch (QuicksilverException e) when ((e.Reasons & (ErrorReasons.NeedsBulk | ErrorReasons.TooMuchWork)) != 0 && !FitsOneBatch)
        {
            // A hub with bulk transactions has given its guards a budget for each part, so batches would not help.
            if (!e.Reasons.HasFlag(ErrorReasons.NeedsBulk) && await AskHubAsync().ConfigureAwait(false))
            {
                throw;
            }

            (Reason, _always, _isChecked) = (BatchReason.OldHub, BatchReason.OldHub, false);
            return false;
        }
    }

    private async ValueTask StartBatchesAsync()
    {
        if (_batches is not null)
        {
            return;
        }

        await (settings.BeforeBatches?.Invoke() ?? Task.CompletedTask).ConfigureAwait(false);
        _batches = new(_committer, settings, cancellation);
        await foreach (var page in _held.ReadAsync().ConfigureAwait(false))
        {
            foreach (var change in page)
            {
                await AddToBatchAsync(change).ConfigureAwait(false);
            }

            settings.OnProgress?.Invoke(Written, Count);
        }

        _held.Dispose();
    }

    private ValueTask AddToBatchAsync(ListChange change)
    {
        // The reader of a pipe still compares, and knows which batches its reads include.
        if (!(settings.WritesEarly && settings.Always == BatchReason.Pipe))
        {
            _batches!.Forget(_batches.Acknowledged);
        }

        return FailedKey is null ? _batches!.AddAsync(change) : default;
    }

    private async ValueTask InBatchesAsync(ValueTask step)
    {
        try
        {
            await step.ConfigureAwait(false);
        }
        catch
        {
            await DrainAsync().ConfigureAwait(false);
            throw;
        }
    }
}
