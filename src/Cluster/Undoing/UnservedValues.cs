using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// Finds the keys of a staged undo whose earlier state has not passed all rings. It may be a colleague's write that was still baking,
/// or one that a rollout took back. The logs cannot tell these apart, so a person must decide.
/// </summary>
internal sealed class UnservedValues(IQuicksilverClient client, StagedPast past, CancellationToken cancellation)
{
    /// <summary>Each check searches two logs. Further candidates count as not served.</summary>
    private const int MaxChecked = 200;

    private const int ChecksAtOnce = 10, MaxRequests = 10, MaxAuditPages = 64;

    public async Task<List<Key>> FindAsync(UndoPlan plan)
    {
        var unfinished = await ReadUnfinishedAsync(plan.To, plan.Steps.Select(step => step.Key).ToHashSet().Contains).ConfigureAwait(false);
        var candidates = plan.Steps.Select(step => step.Key).Where(key => unfinished is null || unfinished.Find(key) is not null).ToList();
        List<Key> unserved = [];
        foreach (var part in candidates.Take(MaxChecked).Chunk(ChecksAtOnce))
        {
            var served = await Task.WhenAll(part.Select(key => WasServedAsync(key, plan.To))).ConfigureAwait(false);
            unserved.AddRange(part.Where((_, i) => !served[i]));
        }

        return [.. unserved, .. candidates.Skip(MaxChecked)];
    }

    /// <summary>The writes that had not passed all rings at a revision. Null if they are not known.</summary>
    private async Task<KeyWrites?> ReadUnfinishedAsync(Revision at, Func<Key, bool> isWanted)
    {
        if (await past.FindStateAsync(at, cancellation).ConfigureAwait(false) is not { Finished: var finished } state)
        {
            return null;
        }

        var writes = new KeyWrites();
        var filter = new AuditFilter { Keyspace = past.Next.Name.Value, Before = at.Next, Limit = Limits.MaxScanRows, WithAllKeys = true };
        for (var pages = 0; pages < MaxAuditPages; pages++)
        {
            var page = await client.Catalog.ReadAuditPageAsync(filter, cancellation).ConfigureAwait(false);
            var unfinished = page.Entries.Where(entry => entry.Revision.Value > finished);
            await writes.AddAsync(client.Catalog, filter, unfinished, isWanted, cancellation).ConfigureAwait(false);
            if (page.Next is null || page.Next.Value.Value <= finished)
            {
                // A hold or a freeze can last longer than the change log.
                var isWaiting = state.Phase != RolloutPhase.Idle || state.Plan?.IsFrozen == true;
                return isWaiting && page.RetainedFrom?.Value > finished + 1 ? null : writes;
            }

            filter = filter with { Before = page.Next };
        }

        return null;
    }

    private async Task<bool> WasServedAsync(Key key, Revision at)
    {
        var next = await KeyTimeline.ReadAsync(past.Next, key, at, MaxRequests, cancellation).ConfigureAwait(false);
        var stable = await KeyTimeline.ReadAsync(past.Stable, key, at, MaxRequests, cancellation).ConfigureAwait(false);
        return next.At(at) is { Hash: var hash } && stable.Find(hash, at, null) is not null;
    }
}
