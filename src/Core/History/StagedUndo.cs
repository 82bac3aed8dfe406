using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Plans to set the writers' keyspace to what the stable copy served at a revision. The past of the writers' keyspace itself has values
/// that a rollout rejected, so all versions of the plan are those of the stable copy.
/// </summary>
internal sealed class StagedUndo(
    IQuicksilverClient client, StagedPast past, ReadOnlyMemory<byte> prefix, Revision to, CancellationToken cancellation)
{
    private const int KeysPerRead = 100;

    private static readonly ReadOptions s_read = ReadOptions.Session with { WithLargeValues = false };

    private KeyspaceHistory Next => (KeyspaceHistory)past.Next.History;

    private KeyspaceHistory Stable => (KeyspaceHistory)past.Stable.History;

    private sealed record Head(Revision Revision, ulong Hash, bool Expires);

    /// <param name="mayNameWrite">
    /// False if the revision stands for a time. A caller that names the revision of a write means the state with that write, which the
    /// stable copy can only have served later. So what writers had written by then counts too, but only if it did get there.
    /// </param>
    public async ValueTask<UndoPlan> PlanAsync(bool mayNameWrite)
    {
        await Stable.ThrowIfBeforeKeyspaceAsync(to, cancellation).ConfigureAwait(false);
        var start = to < past.Since ? past.Since : to;
        var (own, written) = await new UndoPlanner(Next, prefix, start).ListChangedAsync(cancellation).ConfigureAwait(false);
        if (own.Seen < to)
        {
            return own;
        }

        var isWrite = mayNameWrite && await IsWriteAsync().ConfigureAwait(false);
        var unsettled = await ListUnsettledAsync(written).ConfigureAwait(false);

        // The rows are read before the changes, so that a row without a change is as it was at the revision.
        var rows = await ReadHeadsAsync(past.Stable, unsettled).ConfigureAwait(false);
        var (served, passed) = await new UndoPlanner(Stable, prefix, to).ListChangedAsync(cancellation).ConfigureAwait(false);
        var keys = unsettled.Union(passed.Keys).Order().ToList();
        var present = await ReadHeadsAsync(past.Next, keys.Except(written.Keys)).ConfigureAwait(false);
        var lost = served.Lost.ToHashSet();

        // Only these keys need their contents: to find when a write arrived, or that a change was only a renewal.
        Key[] traced = [.. keys.Where(key => passed.ContainsKey(key)
            && (unsettled.Contains(key) ? isWrite : !isWrite && present.GetValueOrDefault(key) is { Expires: true }))];
        var inStable = await KeyTimeline.ReadManyAsync(Stable, prefix, traced, to, static _ => null, cancellation).ConfigureAwait(false);
        var inNext = await KeyTimeline.ReadManyAsync(
            Next, prefix, isWrite ? traced : [], to,
            key => present.GetValueOrDefault(key) is { } head ? new(head.Revision, head.Hash) : null, cancellation).ConfigureAwait(false);

        // Returns null for a key whose former state is not known.
        UndoStep? PlanKey(Key key)
        {
            var head = present.GetValueOrDefault(key);
            var step = written.GetValueOrDefault(key) ?? new(key, head?.Revision ?? past.Since, head is not null, null);
            if (!passed.TryGetValue(key, out var change))
            {
                var row = rows.GetValueOrDefault(key);
                var isLost = row is null && served.LostPrefixes.Any(deleted => key.Span.StartsWith(deleted.Span));
                return isLost ? null : step with { Version = row?.Revision };
            }

            // The hub renews a key in the stable copy when it is due. An undo of that would delete a key that is unchanged.
            if (!unsettled.Contains(key) && (isWrite || (head is { Expires: true } && inStable[key].At(to)?.Hash == head.Hash)))
            {
                // Such a step does nothing, and is left out of the plan.
                return step with { IsThere = false, Version = null };
            }

            if (isWrite && FindArrival(inNext[key], inStable[key]) is { } arrival)
            {
                return step with { Version = arrival.Hash == ContentHash.Absent ? null : arrival.Since };
            }

            return lost.Contains(key) ? null : step with { Version = change.Version };
        }

        var steps = keys.ConvertAll(PlanKey);
        return served with
        {
            Seen = own.Seen,
            Steps = [.. steps.OfType<UndoStep>().Where(step => step.IsThere || step.Version is not null)],
            Lost = [.. keys.Where((_, i) => steps[i] is null)],
        };
    }

    private async Task<bool> IsWriteAsync()
    {
        if (to <= past.Since)
        {
            return false;
        }

        const HistoryFlags Flags = HistoryFlags.Prefix | HistoryFlags.KeysOnly;
        var answer = await Next.ListChangesAsync(prefix, Flags, to, new(to.Value - 1), 1, cancellation).FirstAsync(cancellation)
            .ConfigureAwait(false);
        return answer.Changes.Length > 0 && !await past.WasFillingAsync(to, cancellation).ConfigureAwait(false);
    }

    /// <summary>The keys that writers have changed after the revision, and those whose earlier change has still not passed.</summary>
    private async Task<HashSet<Key>> ListUnsettledAsync(Dictionary<Key, UndoStep> written)
    {
        // The first copies are the oldest changes, and leave their keys as they were.
        var filled = past.Since;
        foreach (var revision in written.Values.Select(step => step.ChangedAt).Distinct().Order())
        {
            if (!await past.WasFillingAsync(revision, cancellation).ConfigureAwait(false))
            {
                break;
            }

            filled = revision;
        }

        var keys = written.Values.Where(step => step.ChangedAt > filled).Select(step => step.Key).ToHashSet();
        var copies = new RolloutReader(client) { Prefix = prefix };
        await foreach (var difference in copies.CompareAsync(Stable.Name.Value, Next.Name.Value, cancellation).ConfigureAwait(false))
        {
            if (keys.Add(difference.Key) && keys.Count > UndoPlanner.MaxPlannedKeys)
            {
                throw new QuicksilverException(
                    QuicksilverErrorCode.InvalidRequest,
                    $"More than {UndoPlanner.MaxPlannedKeys} keys differ from the stable copy: too many to undo at once. "
                    + $"Undo longer prefixes, or run 'qs rollout discard {past.Name}'.");
            }
        }

        return keys;
    }

    private async Task<Dictionary<Key, Head>> ReadHeadsAsync(IKeyspace copy, IEnumerable<Key> keys)
    {
        Dictionary<Key, Head> heads = [];
        foreach (var part in keys.Chunk(KeysPerRead))
        {
            foreach (var (key, entry) in part.Zip(await copy.GetManyAsync(part, s_read, cancellation).ConfigureAwait(false)))
            {
                if (entry is not null)
                {
                    heads.Add(key, new(entry.Revision, RolloutReader.HashOf(entry), entry.ExpiresAt is not null));
                }
            }
        }

        return heads;
    }

    /// <summary>When the stable copy got what writers had made of a key at the revision; null if it is not known to have got it.</summary>
    private KeyTimeline.Content? FindArrival(KeyTimeline next, KeyTimeline stable) =>
        next.At(to) is { Hash: var hash } ? stable.Find(hash, to, next.FindRepeat(to, hash)) : null;
}
