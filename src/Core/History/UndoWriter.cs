using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Carries out one plan as a list of changes, each on the condition that its key is as the plan saw it.</summary>
internal sealed class UndoWriter(KeyspaceHistory history, UndoPlan plan, CancellationToken cancellation)
{
    private const int UploadsAtOnce = 16;

    private const string IfUnknown = "Plan the undo again: it does what is left.";

    /// <summary>The large values of the list. Its mutations have their sizes, and refer to nothing until they are committed.</summary>
    private readonly Dictionary<Key, Entry> _large = [];

    /// <summary>Whether an undo that is too large for one revision may be written in batches.</summary>
    public bool InParts { get; init; }

    /// <summary>True if all versions of the plan are of this keyspace, so that the log of a stable copy is not searched for them.</summary>
    public bool IsAsWritten { get; init; }

    public UndoCommit Around { get; init; } = static (_, commit) => commit();

    /// <summary>Why the undo was written in batches.</summary>
    public BatchReason Reason { get; private set; }

    /// <summary>True if the undo was refused because it needs <see cref="InParts"/>.</summary>
    public bool IsTooLarge { get; private set; }

    /// <summary>The keys that do not come back, because the time to live of their earlier values is over.</summary>
    public List<Key> Expired { get; } = [];

    private TimeProvider Time => history.Keyspace.Client.Requests.Time;

    /// <summary>Throws as <see cref="IKeyspaceHistory.UndoAsync"/>.</summary>
    public async ValueTask<UndoResult> RunAsync()
    {
        history.ThrowIfOfCertificates(plan);
        var settings = new ListSettings
        {
            Options = new() { SkipUnchanged = true, OverrideGuard = plan.OverrideGuard },
            IfTooLarge = InParts ? BatchReason.InParts : BatchReason.None,
            BatchRows = Limits.MaxConditions,
            Commit = CommitAsync,
            Time = Time,
        };
        var list = new ListWriter(history.Keyspace, settings, cancellation);
        await using var closing = list.ConfigureAwait(false);
        try
        {
            await FillAsync(list).ConfigureAwait(false);
            await list.WriteAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (list.Written > 0 && e is QuicksilverException or OperationCanceledException)
        {
            var stopped = list.Interrupted(e, "undo", "Plan it again for the rest.");
            throw cancellation.IsCancellationRequested
                ? new OperationCanceledException("The undo was cancelled after a part of it was committed.", stopped, cancellation)
                : stopped;
        }
        finally
        {
            (Reason, IsTooLarge) = (list.Reason, list.IsTooLarge);
        }

        var status = list.FailedKey is not null ? CommitStatus.ConditionFailed
            : list.Written > 0 ? CommitStatus.Committed
            : CommitStatus.Unchanged;
        return new(status, (int)list.Written, (int)list.Transactions, list.Written > 0 ? list.Revision : plan.Seen, list.FailedKey);
    }

    /// <summary>Deletions are last, so that a renamed key is never missing between two batches.</summary>
    private async Task FillAsync(ListWriter list)
    {
        var staged = IsAsWritten ? null : await history.FindStagedAsync(cancellation).ConfigureAwait(false);
        var deleted = plan.Steps.Where(step => step.Version is null).ToList();
        await foreach (var (step, entry) in new PastValues(history, staged, cancellation).ReadAsync(plan.Steps).ConfigureAwait(false))
        {
            if (entry.ExpiresAt <= Time.GetUtcNow())
            {
                Expired.Add(step.Key);
                deleted.Add(step);
            }
            else
            {
                await list.AddAsync(new(PutOf(step.Key, entry)) { IfRevision = SeenOf(step), Expires = entry.ExpiresAt })
                    .ConfigureAwait(false);
            }
        }

        foreach (var step in deleted.Where(step => step.IsThere))
        {
            await list.AddAsync(new(Mutation.Delete(step.Key)) { IfRevision = SeenOf(step) }).ConfigureAwait(false);
        }
    }

    private static Revision SeenOf(UndoStep step) => step.IsThere ? step.ChangedAt : Revision.None;

    private Mutation PutOf(Key key, Entry entry)
    {
        var metadata = ApplyMark.Restored(entry.Metadata);
        if (!entry.IsLeftOut)
        {
            return Mutation.Put(key, entry.Value, metadata);
        }

        _large[key] = entry;
        return Mutation.PutReference(key, new(default, entry.Length, Limits.DefaultPartBytes, default), metadata, null);
    }

    private async ValueTask<CommitResult> CommitAsync(
        IReadOnlyList<Condition> conditions, IReadOnlyList<Mutation> prepared, WriteOptions options, CancellationToken stop)
    {
        // Large values are uploaded only now, when it is known that all fits.
        Mutation[] mutations = [.. prepared];
        var large = Enumerable.Range(0, mutations.Length).Where(i => mutations[i].Kind == MutationKind.PutReference);
        foreach (var part in large.Chunk(UploadsAtOnce))
        {
            await Task.WhenAll(part.Select(async i => mutations[i] = await UploadAsync(mutations[i], stop).ConfigureAwait(false)))
                .ConfigureAwait(false);
        }

        return await Around(mutations, () => history.Keyspace.CommitAsync(conditions, mutations, options, IfUnknown, stop))
            .ConfigureAwait(false);
    }

    /// <summary>Uploads a large value again: the parts that it had may be removed at any time.</summary>
    private async Task<Mutation> UploadAsync(Mutation put, CancellationToken stop)
    {
        var value = _large[put.Key].OpenRead();
        await using var closing = value.ConfigureAwait(false);
        var parts = new StreamParts(value, Limits.DefaultPartBytes);
        var reference = await history.Keyspace.UploadAsync(put.Key, ValueId.New(), parts, null, stop).ConfigureAwait(false);
        return KeyspaceClient.Refer(put, reference);
    }
}
