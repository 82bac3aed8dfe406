using System.Runtime.CompilerServices;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <content>Brings back what was.</content>
internal sealed partial class KeyspaceHistory
{
    /// <summary>Values that are read at once.</summary>
    private const int ReadsAtOnce = 16;

    /// <summary>What a step takes in a transaction beside its keys, value and metadata.</summary>
    private const int StepBytes = 64;

    /// <summary>A step of a plan as it goes into a transaction.</summary>
    /// <param name="Large">Not null: a large value, which is not uploaded yet. The mutation refers to nothing, and has the size that it will have.</param>
    private readonly record struct Prepared(UndoStep Step, Mutation Mutation, Entry? Large = null);

    /// <inheritdoc/>
    public ValueTask<UndoPlan> PlanUndoAsync(ReadOnlyMemory<byte> prefix, Revision to, CancellationToken cancellation) =>
        PlanUndoAsync(prefix, to, mayNameWrite: true, cancellation);

    /// <param name="mayNameWrite">False if the revision stands for a time, see <see cref="StagedUndo.PlanAsync"/>.</param>
    internal async ValueTask<UndoPlan> PlanUndoAsync(
        ReadOnlyMemory<byte> prefix, Revision to, bool mayNameWrite, CancellationToken cancellation)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(to.Value, nameof(to));
        if (prefix.Length > Limits.MaxKeyBytes)
        {
            throw new ArgumentException($"The prefix has {prefix.Length} bytes; the limit is {Limits.MaxKeyBytes}.", nameof(prefix));
        }

        if (await FindStagedAsync(cancellation).ConfigureAwait(false) is { } staged)
        {
            return await new StagedUndo(client, staged, prefix, to, cancellation).PlanAsync(mayNameWrite).ConfigureAwait(false);
        }

        if (await StagedPast.IsHiddenAsync(client, Name.Value, cancellation).ConfigureAwait(false))
        {
            var name = RolloutNames.AsNext(Name.Value);
            throw new QuicksilverException(
                QuicksilverErrorCode.AccessDenied,
                $"An undo of '{Name}' goes back to what '{name}' served, so it needs the right --read {name}. "
                + $"Without that right, read an earlier value of '{Name}' and write it again.",
                WriteOutcome.NotCommitted);
        }

        return await PlanAsWrittenAsync(this, prefix, to, cancellation).ConfigureAwait(false);
    }

    /// <summary>For callers that want to know what a keyspace itself had, even if it is the writers' keyspace of a staged one.</summary>
    internal static async ValueTask<UndoPlan> PlanAsWrittenAsync(
        IKeyspaceHistory history, ReadOnlyMemory<byte> prefix, Revision to, CancellationToken cancellation)
    {
        if (history is not KeyspaceHistory own)
        {
            return await history.PlanUndoAsync(prefix, to, cancellation).ConfigureAwait(false);
        }

        await own.ThrowIfBeforeKeyspaceAsync(to, cancellation).ConfigureAwait(false);
        return await new UndoPlanner(own, prefix, to).RunAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Null unless this is the writers' keyspace of a staged one.</summary>
    internal async ValueTask<StagedPast?> FindStagedAsync(CancellationToken cancellation) => RolloutNames.AsNext(Name.Value) is null
        ? null
        : await StagedPast.FindAsync(client, Name.Value, cancellation).ConfigureAwait(false);

    /// <inheritdoc/>
    public ValueTask<UndoResult> UndoAsync(UndoPlan plan, bool inParts, CancellationToken cancellation) =>
        UndoAsync(plan, inParts, isAsWritten: false, static (_, commit) => commit(), cancellation);

    /// <summary>For a plan whose versions are all of this keyspace, so that the log of a stable copy is not searched for them.</summary>
    internal ValueTask<UndoResult> UndoAsWrittenAsync(UndoPlan plan, UndoCommit around, CancellationToken cancellation) =>
        UndoAsync(plan, inParts: true, isAsWritten: true, around, cancellation);

    private async ValueTask<UndoResult> UndoAsync(UndoPlan plan, bool inParts, bool isAsWritten, UndoCommit around, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(plan);
        ThrowIfOfCertificates(plan);
        var done = new UndoResult(CommitStatus.Unchanged, 0, 0, plan.Seen);
        try
        {
            var staged = isAsWritten ? null : await FindStagedAsync(cancellation).ConfigureAwait(false);
            await foreach (var part in PrepareAsync(plan, inParts, staged, cancellation).ConfigureAwait(false))
            {
                done = await CommitAsync(done, part, plan.OverrideGuard, around, cancellation).ConfigureAwait(false);
                if (done.Status == CommitStatus.ConditionFailed)
                {
                    break;
                }
            }

            return done;
        }
        catch (QuicksilverException e) when (done.Transactions > 0)
        {
            throw StoppedAfter(done, e);
        }
        catch (OperationCanceledException e) when (done.Transactions > 0 && cancellation.IsCancellationRequested)
        {
            var why = e.InnerException as QuicksilverException ?? new(QuicksilverErrorCode.Unavailable, "The caller cancelled it.");
            throw new OperationCanceledException("The undo was cancelled after a part of it was committed.", StoppedAfter(done, why), cancellation);
        }
    }

    /// <summary>An undo of all access rights would otherwise end the limits of certificates, and make revoked ones valid again.</summary>
    internal void ThrowIfOfCertificates(UndoPlan plan)
    {
        if (Name == AccessRows.Keyspace
            && plan.Steps.FirstOrDefault(step => CertificateRow.Is(step.Key.Span) || RevocationRows.KeyIdOf(step.Key.Span) is not null) is { } found)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.GuardRefused,
                $"The undo includes '{found.Key}', but no undo changes the mode or the revocations of certificates. Nothing was changed. "
                + $"Undo one key, such as {AccessRows.PrincipalPrefix}NAME. To end the limits, run: qs access certificates all",
                WriteOutcome.NotCommitted);
        }
    }

    /// <summary>An undo that has failed when a part of it was committed already, whatever the failure says of itself.</summary>
    private static QuicksilverException StoppedAfter(UndoResult done, QuicksilverException e)
    {
        var isUnknown = e.Outcome == WriteOutcome.Unknown;
        return new(
            e.Code,
            $"The undo has stopped after {done.Keys} keys in {done.Transactions} transactions, the last at revision {done.Revision}. Plan it again for the rest. {KnownTexts.ReplaceNothingChanged(e.Message, "Nothing more was changed")}",
            isUnknown ? WriteOutcome.Unknown : WriteOutcome.Committed, e)
        {
            OperationId = isUnknown ? e.OperationId : null, RetryAfter = e.RetryAfter,
        };
    }

    /// <summary>Reads what is to come back, and cuts it into transactions. Each is asked for when the one before is committed.</summary>
    private async IAsyncEnumerable<List<Prepared>> PrepareAsync(
        UndoPlan plan, bool inParts, StagedPast? staged, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var part = new List<Prepared>();
        var bytes = StepBytes;
        long large = 0;
        var isFirstPart = true;
        foreach (var steps in plan.Steps.Chunk(ReadsAtOnce))
        {
            var reads = steps.Select(step => PrepareAsync(step, staged, cancellation).AsTask());
            foreach (var next in await Task.WhenAll(reads).ConfigureAwait(false))
            {
                if (next is not { Mutation: var mutation } prepared)
                {
                    continue;
                }

                var size = StepBytes + (2 * mutation.Key.Span.Length) + mutation.Value.Length + mutation.Metadata.Length;
                if (part.Count == Limits.MaxConditions || bytes + size > Limits.MaxTransactionBytes || large + mutation.LargeBytes > Limits.MaxLargeValueBytes)
                {
                    if (!inParts)
                    {
                        throw new QuicksilverException(
                            QuicksilverErrorCode.InvalidRequest,
                            $"The {plan.Steps.Count} keys do not fit into one transaction, which undoes up to {Limits.MaxConditions} keys and {Limits.MaxTransactionBytes >> 20} MiB, and {Limits.MaxLargeValueBytes >> 20} MiB of large values. Nothing was changed. Undo longer prefixes, or in parts.",
                            WriteOutcome.NotCommitted);
                    }

                    if (isFirstPart)
                    {
                        await ThrowIfTooManyDeletesAsync(plan, cancellation).ConfigureAwait(false);
                        isFirstPart = false;
                    }

                    yield return part;
                    part = [];
                    (bytes, large) = (StepBytes, 0);
                }

                part.Add(prepared);
                bytes += size;
                large += mutation.LargeBytes;
            }
        }

        if (part.Count > 0)
        {
            yield return part;
        }
    }

    /// <summary>The hub sees only one part at a time.</summary>
    private async Task ThrowIfTooManyDeletesAsync(UndoPlan plan, CancellationToken cancellation)
    {
        var deleted = plan.Steps.Count(step => step is { IsThere: true, Version: null });
        var guard = new DeleteGuard(keyspace, plan.OverrideGuard, hasAllRights: false, cancellation);
        var verdict = await guard.JudgeAsync(new(deleted)).ConfigureAwait(false);
        if (verdict is GuardVerdict.Refused or GuardVerdict.OverrideRefused)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.GuardRefused,
                $"The undo deletes {deleted} keys, and the guard '{DeleteLimits.Word}' of keyspace '{Name}' refuses to delete so many. "
                + $"Nothing was changed. {DeleteGuard.Advise(verdict, "--override-guard (.NET: OverrideGuard = true)")}",
                WriteOutcome.NotCommitted)
            {
                Reasons = ErrorReasons.DeletesGuard | (verdict == GuardVerdict.Refused ? ErrorReasons.Overridable : ErrorReasons.OverrideDenied),
            };
        }
    }

    private async ValueTask<UndoResult> CommitAsync(
        UndoResult before, List<Prepared> part, bool overrideGuard, UndoCommit around, CancellationToken cancellation)
    {
        // Large values are uploaded only now, when it is known that all fits.
        var mutations = new List<Mutation>(part.Count);
        foreach (var steps in part.Chunk(ReadsAtOnce))
        {
            mutations.AddRange(await Task.WhenAll(steps.Select(step => UploadAsync(step, cancellation).AsTask())).ConfigureAwait(false));
        }

        var committed = await around(mutations, () => keyspace.CommitAsync(
            [.. part.Select(next => Condition.RevisionIs(next.Step.Key, next.Step.IsThere ? next.Step.ChangedAt : Revision.None))],
            mutations, new() { SkipUnchanged = true, OverrideGuard = overrideGuard }, "Plan the undo again: it does what is left.", cancellation)).ConfigureAwait(false);
        return committed.Status switch
        {
            CommitStatus.ConditionFailed => before with { Status = CommitStatus.ConditionFailed, Changed = part[committed.FailedCondition].Step.Key },
            CommitStatus.Unchanged => before,
            _ => new(CommitStatus.Committed, before.Keys + part.Count, before.Transactions + 1, committed.Revision),
        };
    }

    /// <summary>What brings a key back; null where there is nothing to do, because its time is over.</summary>
    private async ValueTask<Prepared?> PrepareAsync(UndoStep step, StagedPast? staged, CancellationToken cancellation)
    {
        var entry = await ReadTargetAsync(step, staged, cancellation).ConfigureAwait(false);
        var left = entry?.ExpiresAt - client.Requests.Time.GetUtcNow();
        if (entry is null || left <= TimeSpan.Zero)
        {
            return step.IsThere ? new(step, Mutation.Delete(step.Key)) : null;
        }

        // In whole milliseconds, of which there is at least one.
        TimeSpan? timeToLive = left is { } time ? TimeSpan.FromMilliseconds(Math.Ceiling(time.TotalMilliseconds)) : null;

        // With its old mark the value would count as applied, and the next 'qs apply' would repeat the undone change in silence.
        var metadata = ApplyMark.Read(entry.Metadata.Span) is null ? entry.Metadata : default;
        return entry.IsLeftOut
            ? new(step, Mutation.PutReference(step.Key, new(default, entry.Length, Limits.DefaultPartBytes, default), metadata, timeToLive), entry)
            : new(step, Mutation.Put(step.Key, entry.Value, metadata, timeToLive));
    }

    /// <summary>Uploads a large value again: the parts that it had may be removed at any time.</summary>
    private async ValueTask<Mutation> UploadAsync(Prepared prepared, CancellationToken cancellation)
    {
        if (prepared is not { Mutation: var put, Large: { } entry })
        {
            return prepared.Mutation;
        }

        var value = entry.OpenRead();
        await using var closing = value.ConfigureAwait(false);
        var reference = await keyspace.UploadAsync(put.Key, ValueId.New(), new StreamParts(value, Limits.DefaultPartBytes), null, cancellation).ConfigureAwait(false);
        return KeyspaceClient.Refer(put, reference);
    }

    /// <summary>The version that a step brings back, without a large value; null if the step deletes its key.</summary>
    /// <param name="staged">From <see cref="FindStagedAsync"/>.</param>
    internal async ValueTask<Entry?> ReadTargetAsync(UndoStep step, StagedPast? staged, CancellationToken cancellation)
    {
        if (step is not { Key: var key, Version: { } revision })
        {
            return null;
        }

        // A revision belongs to one keyspace. A plan that the caller has made itself may name versions of the writers' keyspace.
        KeyspaceHistory[] sources = staged is null ? [this] : [(KeyspaceHistory)staged.Stable.History, this];
        foreach (var source in sources)
        {
            var answer = await source.AskAsync(key.Memory, HistoryFlags.ValuesOnly, revision, Revision.None, 1, cancellation)
                .ConfigureAwait(false);
            if (source.Unpack(answer) is [{ Entry: { } entry } found, ..] && found.Revision == revision)
            {
                return entry;
            }
        }

        throw new QuicksilverException(
            QuicksilverErrorCode.TooOld, $"What '{key}' was at revision {revision} is no longer retained. Plan the undo again.",
            WriteOutcome.NotCommitted);
    }
}
