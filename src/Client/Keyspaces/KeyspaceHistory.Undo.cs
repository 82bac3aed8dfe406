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
    public async ValueTask<UndoPlan> PlanUndoAsync(ReadOnlyMemory<byte> prefix, Revision to, CancellationToken cancellation)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(to.Value, nameof(to));
        if (prefix.Length > Limits.MaxKeyBytes)
        {
            throw new ArgumentException($"The prefix has {prefix.Length} bytes; the limit is {Limits.MaxKeyBytes}.", nameof(prefix));
        }

        if (RolloutNames.AsNext(Name.Value) is not null
            && await StagedPast.FindBeforeCopyAsync(client, Name.Value, to, cancellation).ConfigureAwait(false) is { } staged)
        {
            return await staged.PlanUndoAsync(prefix, to, cancellation).ConfigureAwait(false);
        }

        await ThrowIfBeforeKeyspaceAsync(to, cancellation).ConfigureAwait(false);
        return await new UndoPlanner(this, prefix, to).RunAsync(cancellation).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask<UndoResult> UndoAsync(UndoPlan plan, bool inParts, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(plan);
        var done = new UndoResult(CommitStatus.Unchanged, 0, 0, plan.Seen);
        try
        {
            await foreach (var part in PrepareAsync(plan, inParts, cancellation).ConfigureAwait(false))
            {
                done = await CommitAsync(done, part, plan.OverrideGuard, cancellation).ConfigureAwait(false);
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

    /// <summary>An undo that has failed when a part of it was committed already, whatever the failure says of itself.</summary>
    private static QuicksilverException StoppedAfter(UndoResult done, QuicksilverException e)
    {
        var isUnknown = e.Outcome == WriteOutcome.Unknown;
        return new(
            e.Code,
            $"The undo has stopped after {done.Keys} keys in {done.Transactions} transactions, the last at revision {done.Revision}. Plan it again for the rest. {e.Message.Replace("Nothing was changed", "Nothing more was changed", StringComparison.Ordinal)}",
            isUnknown ? WriteOutcome.Unknown : WriteOutcome.Committed, e)
        {
            OperationId = isUnknown ? e.OperationId : null, RetryAfter = e.RetryAfter,
        };
    }

    /// <summary>Reads what is to come back, and cuts it into transactions. Each is asked for when the one before is committed.</summary>
    private async IAsyncEnumerable<List<Prepared>> PrepareAsync(
        UndoPlan plan, bool inParts, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var part = new List<Prepared>();
        var bytes = StepBytes;
        long large = 0;
        var isFirstPart = true;
        foreach (var steps in plan.Steps.Chunk(ReadsAtOnce))
        {
            foreach (var next in await Task.WhenAll(steps.Select(step => PrepareAsync(step, cancellation).AsTask())).ConfigureAwait(false))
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
                WriteOutcome.NotCommitted);
        }
    }

    private async ValueTask<UndoResult> CommitAsync(UndoResult before, List<Prepared> part, bool overrideGuard, CancellationToken cancellation)
    {
        // Large values are uploaded only now, when it is known that all fits.
        var mutations = new List<Mutation>(part.Count);
        foreach (var steps in part.Chunk(ReadsAtOnce))
        {
            mutations.AddRange(await Task.WhenAll(steps.Select(step => UploadAsync(step, cancellation).AsTask())).ConfigureAwait(false));
        }

        var committed = await keyspace.CommitAsync(
            [.. part.Select(next => Condition.RevisionIs(next.Step.Key, next.Step.IsThere ? next.Step.ChangedAt : Revision.None))],
            mutations, new() { SkipUnchanged = true, OverrideGuard = overrideGuard }, "Plan the undo again: it does what is left.", cancellation).ConfigureAwait(false);
        return committed.Status switch
        {
            CommitStatus.ConditionFailed => before with { Status = CommitStatus.ConditionFailed, Changed = part[committed.FailedCondition].Step.Key },
            CommitStatus.Unchanged => before,
            _ => new(CommitStatus.Committed, before.Keys + part.Count, before.Transactions + 1, committed.Revision),
        };
    }

    /// <summary>What brings a key back; null where there is nothing to do, because its time is over.</summary>
    private async ValueTask<Prepared?> PrepareAsync(UndoStep step, CancellationToken cancellation)
    {
        var entry = step.Version is { } version ? await ReadVersionAsync(step.Key, version, cancellation).ConfigureAwait(false) : null;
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

    private async ValueTask<Entry> ReadVersionAsync(Key key, Revision revision, CancellationToken cancellation)
    {
        var own = await keyspace.Binding.ResolveAsync(ReadOptions.Session, client.Requests.Begin(), cancellation).ConfigureAwait(false);
        if (revision < own.CreatedAt && await StagedPast.FindAsync(client, Name.Value, cancellation).ConfigureAwait(false) is { } staged)
        {
            return await ((KeyspaceHistory)staged.Stable.History).ReadVersionAsync(key, revision, cancellation).ConfigureAwait(false);
        }

        var answer = await AskAsync(key.Memory, HistoryFlags.ValuesOnly, revision, Revision.None, 1, cancellation).ConfigureAwait(false);
        return Unpack(answer) is [{ Entry: { } entry } found, ..] && found.Revision == revision
            ? entry
            : throw new QuicksilverException(QuicksilverErrorCode.TooOld, $"What '{key}' was at revision {revision} is no longer retained. Plan the undo again.", WriteOutcome.NotCommitted);
    }
}
