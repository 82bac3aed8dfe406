using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>Does the work of one step of a rollout. Throws <see cref="RolloutStalledException"/> and <see cref="StorageException"/>.</summary>
/// <param name="fence">On the state that began the step.</param>
/// <param name="isInterrupted">Is asked before each transaction.</param>
internal sealed class RolloutWorker(
    NodeStore store, RolloutWriter writer, Condition fence, Func<bool> isInterrupted, CancellationToken cancellation)
{
    /// <summary>Of the batches of a change that does not fit one revision: other writes wait for each.</summary>
    private const int PartMutations = 250, PartBytes = 256 * 1024;

    public async Task<WorkResult> DoAsync(RolloutWork work)
    {
        // Taken after the fence was written, so nothing else changes a ring or the stable copy meanwhile.
        using var view = store.AcquireView();
        switch (work)
        {
            case RolloutWork.KeepRenewals keep:
                await CopyAsync(view, keep.From, keep.To, withRenewals: true).ConfigureAwait(false);
                break;
            case RolloutWork.RequireEqual check when Between(view, check.Keyspace, check.Other).Read(maxCount: 1).Count > 0:
                return new($"'{check.Keyspace}' has changes that are not rolled out. "
                    + $"Let them pass all rings (see 'qs rollout status {check.Other}'), or run 'qs rollout discard {check.Other}'.");
            case RolloutWork.Create create when view.FindKeyspace(KeyspaceName.Parse(create.Keyspace)) is null:
                await writer.CreateAsync(create.Keyspace, Find(view, create.Like).Settings, cancellation).ConfigureAwait(false);
                break;
            case RolloutWork.Delete delete when view.FindKeyspace(KeyspaceName.Parse(delete.Keyspace)) is not null:
                await writer.DeleteAsync(delete.Keyspace, cancellation).ConfigureAwait(false);
                break;
            case RolloutWork.MoveInventories move when view.FindKeyspace(KeyspaceName.Parse(move.From)) is { } from:
                await MoveInventoriesAsync(view, from.Id, move.To).ConfigureAwait(false);
                break;
            case RolloutWork.Copy { Keys: { } keys } copy:
                var difference = Between(view, copy.From, copy.To);
                await CommitAsync(difference, IdOf(view, copy.To), Read(difference, keys)).ConfigureAwait(false);
                break;
            case RolloutWork.Copy copy:
                await CopyAsync(view, copy.From, copy.To).ConfigureAwait(false);
                break;
            case RolloutWork.Start start:
                return await StartAsync(view, start).ConfigureAwait(false);
            case RolloutWork.Push push:
                return await PushAsync(view, push).ConfigureAwait(false);
        }

        return WorkResult.Done;
    }

    private async Task<WorkResult> StartAsync(View view, RolloutWork.Start start)
    {
        var (change, reversal) = (Between(view, start.From, start.Stable), Between(view, start.Stable, start.From));
        var copies = new StoredCopies(view, writer.Clock);
        var isUnchanged = copies.Compare(start.From, start.Stable, 1).Count == 0;
        if (!isUnchanged && copies.IsLoading(start.From))
        {
            return new($"a load of '{start.From}' was unfinished, so readers would get a part of it. Let its import, apply or undelete "
                + $"complete, or run 'qs keyspace accept-load {start.From}'. Then run 'qs rollout resume {start.Stable}'");
        }

        if (!isUnchanged && !start.InParts && !(change.FitsOneRevision() && reversal.FitsOneRevision()))
        {
            var limit = view.Progress.FeatureLevel < FeatureLevels.BulkTransactions
                ? $"{Limits.MaxMutations} keys and {Limits.MaxTransactionBytes >> 20} MiB until 'qs hub upgrade'"
                : $"{Limits.MaxBulkMutations} keys, {Limits.MaxBulkBytes >> 20} MiB";
            return new($"the change or its reversal exceeds one transaction ({limit}), so readers would see a part of it. "
                + $"To accept that, run 'qs rollout next {start.Stable} --in-parts'");
        }

        string[] targets = isUnchanged ? [start.To, .. start.Later, start.Stable] : [start.To];
        foreach (var target in targets)
        {
            await CopyAsync(view, start.From, target).ConfigureAwait(false);
        }

        var sequence = view.FindKeyspace(IdOf(view, start.From))!.Sequence;
        return new() { Source = (view.Position.Revision.Value, sequence.Value), IsUnchanged = isUnchanged };
    }

    private async Task CopyAsync(View view, string from, string to, bool withRenewals = false)
    {
        var (difference, target) = (Between(view, from, to, withRenewals), IdOf(view, to));
        var mutations = difference.Read();
        if (difference.IsAtEnd)
        {
            await CommitAsync(difference, target, mutations).ConfigureAwait(false);
            return;
        }

        if (view.Progress.FeatureLevel >= FeatureLevels.BulkTransactions && Between(view, from, to, withRenewals).FitsOneRevision())
        {
            await CommitBulkAsync(Between(view, from, to, withRenewals, at: writer.Clock.Now), target).ConfigureAwait(false);
            return;
        }

        for (difference = Between(view, from, to, withRenewals); !difference.IsAtEnd;)
        {
            await CommitAsync(difference, target, difference.Read(PartMutations, PartBytes)).ConfigureAwait(false);
        }
    }

    private async Task MoveInventoriesAsync(View view, KeyspaceId from, string to)
    {
        for (var after = default(Key); ReadInventories(view, from, after) is [.., var last] rows; after = last.Key)
        {
            await CommitAsync(IdOf(view, to), rows).ConfigureAwait(false);
            await CommitAsync(from, rows.ConvertAll(row => Mutation.OfInventory(MutationKind.Delete, row.Key))).ConfigureAwait(false);
        }
    }

    private static List<Mutation> ReadInventories(View view, KeyspaceId keyspace, Key after)
    {
        var (puts, bytes) = (new List<Mutation>(), 0);
        using var rows = view.OpenRows(keyspace, InventoryRows.Prefix, default, default);
        for (var more = rows.Seek(after.Span.IsEmpty ? InventoryRows.Prefix : [.. after.Span, 0]); more && bytes < PartBytes; more = rows.Next())
        {
            puts.Add(Mutation.OfInventory(MutationKind.Put, Key.From(rows.Key), rows.Row.Value.ToArray()));
            bytes += KeyspaceDifference.SizeOf(puts[^1]);
        }

        return puts;
    }

    /// <summary>Only the commit has the fence. Parts that an earlier leader has left behind change nothing, and are swept.</summary>
    private async Task CommitBulkAsync(KeyspaceDifference difference, KeyspaceId target)
    {
        var commit = new BulkCommit(writer.NewSecret(), 0, 0, 0);
        var (upload, first, last) = (BulkCommit.UploadOf(commit.Secret), default(Key), default(Key));
        while (!difference.IsAtEnd && difference.Read(maxBytes: Limits.DefaultPartBytes) is [var head, ..] mutations)
        {
            await CopyLargeValuesAsync(difference, target, mutations).ConfigureAwait(false);
            ThrowIfInterrupted();
            await writer.UploadAsync(target, new(upload, commit.Parts), mutations, cancellation).ConfigureAwait(false);
            var deletes = mutations.Count(static mutation => mutation.Kind == MutationKind.Delete);
            (first, last) = (commit.Parts == 0 ? head.Key : first, mutations[^1].Key);
            commit = new(commit.Secret, commit.Parts + 1, commit.Puts + mutations.Count - deletes, commit.Deletes + deletes);
        }

        if (commit.Parts > 0)
        {
            ThrowIfInterrupted();
            await writer.CommitAsync(target, fence, commit, first, last, cancellation).ConfigureAwait(false);
        }
    }

    private async Task<WorkResult> PushAsync(View view, RolloutWork.Push push)
    {
        var (from, to, keys) = (IdOf(view, push.From), IdOf(view, push.To), push.Keys.Keys);
        if (keys.FirstOrDefault(key => RevisionOf(view, from, key.Key) != key.Revision) is { } changed)
        {
            // An earlier attempt has written all keys or none, also those that had their value already.
            var isDone = keys.All(key => key.Revision == 0
                ? RevisionOf(view, to, key.Key) == 0
                : RevisionOf(view, to, key.Key) > push.Keys.Began);
            return isDone ? WorkResult.Done : new($"Key '{Shown(changed.Key)}' was changed again in '{push.From}'. Nothing was pushed.");
        }

        var difference = new KeyspaceDifference(view, from, to);
        var mutations = Read(difference, keys);
        if (mutations.Sum(one => KeyspaceDifference.SizeOf(one)) > KeyspaceDifference.MaxBytes
            || mutations.Sum(one => one.LargeBytes) > Limits.MaxLargeValueBytes)
        {
            return new("The values do not fit into one transaction. Push fewer keys at a time.");
        }

        await CommitAsync(difference, to, mutations).ConfigureAwait(false);
        return WorkResult.Done;
    }

    /// <summary>Commits one transaction, after the parts of its large values.</summary>
    private async Task CommitAsync(KeyspaceDifference difference, KeyspaceId target, List<Mutation> mutations)
    {
        await CopyLargeValuesAsync(difference, target, mutations).ConfigureAwait(false);
        if (mutations.Count > 0)
        {
            await CommitAsync(target, mutations).ConfigureAwait(false);
        }
    }

    private async Task CopyLargeValuesAsync(KeyspaceDifference difference, KeyspaceId target, List<Mutation> mutations)
    {
        foreach (var part in mutations.Where(put => put.Kind == MutationKind.PutReference).SelectMany(difference.PartsFor))
        {
            await CommitAsync(target, [part]).ConfigureAwait(false);
        }
    }

    private Task<Revision> CommitAsync(KeyspaceId target, List<Mutation> mutations)
    {
        ThrowIfInterrupted();
        return writer.CommitAsync(target, [fence], mutations, cancellation);
    }

    private void ThrowIfInterrupted()
    {
        if (isInterrupted())
        {
            throw new RolloutStalledException("it was interrupted", isExpected: true);
        }
    }

    private static List<Mutation> Read(KeyspaceDifference difference, IReadOnlyList<PushedKey> keys) =>
        [.. keys.Select(key => difference.Read(Key.From(key.Key)))];

    private static string? Shown(ReadOnlySpan<byte> key) => Names.Shown(Key.From(key).ToString());

    private static long RevisionOf(View view, KeyspaceId keyspace, byte[] key)
    {
        using var row = view.Get(keyspace, key);
        return row.Found ? row.Row.Revision.Value : 0;
    }

    private KeyspaceDifference Between(View view, string from, string to, bool withRenewals = false, LogTime? at = null) =>
        new(view, IdOf(view, from), IdOf(view, to)) { Clock = writer.Clock, WithRenewals = withRenewals, At = at };

    private static KeyspaceId IdOf(View view, string name) => Find(view, name).Id;

    private static KeyspaceInfo Find(View view, string name) =>
        view.FindKeyspace(KeyspaceName.Parse(name)) ?? throw new RolloutStalledException($"keyspace '{name}' does not exist");
}
