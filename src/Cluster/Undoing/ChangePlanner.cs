using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// Plans to set the keys that one change wrote back to what they were before it. In a staged keyspace that is what writers had written.
/// What the stable copy served then would also drop the earlier writes that were still on their way.
/// </summary>
internal sealed class ChangePlanner(IQuicksilverClient client, KeyspaceHistory history, CancellationToken cancellation)
{
    private const int SampledKeys = 10;

    /// <summary>A later write that is not within so many pages of the audit has no known author.</summary>
    private const int MaxAuthorPages = 64;

    /// <param name="Plan">It includes the contested keys.</param>
    /// <param name="Contested">The keys that another write has changed or pushed since the change began, with its author if known.</param>
    /// <param name="SeesPushes">False if the caller's rights may hide a kill switch from <paramref name="Contested"/>.</param>
    internal sealed record Result(UndoPlan Plan, Dictionary<Key, string?> Contested, bool SeesPushes, StagedPast? Staged);

    /// <param name="prefixes">Only keys below these are undone. None of them covers another.</param>
    public async Task<Result> RunAsync(LoggedChange logged, IEnumerable<ReadOnlyMemory<byte>> prefixes, int maxKeys)
    {
        var staged = await history.FindStagedAsync(cancellation).ConfigureAwait(false);
        var change = staged is null ? logged.Entries : await WithoutFirstCopiesAsync(staged, logged.Entries).ConfigureAwait(false);
        var revisions = change.Select(entry => entry.Revision).ToHashSet();
        var before = new Revision(change[^1].Revision.Value - 1);
        var own = new KeyWrites().Add(change);
        var named = own.Names.ToHashSet();
        var plans = new List<UndoPlan>();
        foreach (var prefix in Narrow(prefixes, named))
        {
            var planner = new UndoPlanner(history, prefix, before) { Includes = IsOwn, MaxKeys = maxKeys };
            plans.Add(await planner.RunAsync(cancellation).ConfigureAwait(false));
        }

        bool IsOwn(Key key) => own.Find(key) is not null;

        // A key that was created after the deletion of its prefix is not part of that deletion.
        var steps = plans.SelectMany(plan => plan.Steps).Where(step => step.Version is not null || named.Contains(step.Key))
            .OrderBy(step => step.Key).ToList();
        var later = steps.FindAll(step => !revisions.Contains(step.ChangedAt));
        var restored = await FindRestoredAsync(later).ConfigureAwait(false);
        steps.RemoveAll(step => restored.Contains(step.Key));
        later.RemoveAll(step => restored.Contains(step.Key));

        var authors = await FindAuthorsAsync([.. later.Select(step => step.ChangedAt)]).ConfigureAwait(false);
        var contested = later.ToDictionary(step => step.Key, step => authors.GetValueOrDefault(step.ChangedAt));
        var between = await FindWritesBetweenAsync(change, revisions, IsOwn).ConfigureAwait(false);

        // The push of a change of one key belongs to that change, and its preview hides nothing.
        var pushed = staged is null || (named.Count == 1 && steps.Count <= 1)
            ? []
            : await LaterPushes.FindAsync(client, staged.Name, before, cancellation).ConfigureAwait(false);
        foreach (var key in steps.Select(step => step.Key))
        {
            if (between.Find(key) is { } write)
            {
                contested.TryAdd(key, write.Principal);
            }
            else if (pushed?.TryGetValue(key, out var pusher) == true)
            {
                contested.TryAdd(key, pusher);
            }
        }

        var whole = new UndoPlan(
            before, change[0].Revision, steps, [.. plans.SelectMany(plan => plan.Lost)],
            [.. plans.SelectMany(plan => plan.LostPrefixes).Where(IsOwn)], plans.Select(plan => plan.RetainedFrom).FirstOrDefault());
        return new(whole, contested, pushed is not null, staged);
    }

    /// <summary>Staging copies all keys to the writers' keyspace. An undo of these writes would delete the keys.</summary>
    private async Task<List<AuditEntry>> WithoutFirstCopiesAsync(StagedPast staged, List<AuditEntry> change)
    {
        for (var count = change.Count; count > 0; count--)
        {
            if (!await staged.WasFillingAsync(change[count - 1].Revision, cancellation).ConfigureAwait(false))
            {
                return change[..count];
            }
        }

        throw new QuicksilverException(
            QuicksilverErrorCode.InvalidRequest,
            $"The hub copied these keys when '{staged.Name}' was staged. That changed no value, so there is nothing to undo.",
            WriteOutcome.NotCommitted);
    }

    /// <summary>What others wrote to the keys of the change between two of its batches. A later batch may have replaced it.</summary>
    private async Task<KeyWrites> FindWritesBetweenAsync(List<AuditEntry> change, HashSet<Revision> revisions, Func<Key, bool> isOwn)
    {
        var (writes, first) = (new KeyWrites(), change[^1].Revision);
        var filter = new AuditFilter
        {
            Keyspace = history.Name.Value, Before = change[0].Revision, Limit = Limits.MaxScanRows, WithAllKeys = true,
        };
        while (filter.Before > first)
        {
            var page = await client.Catalog.ReadAuditPageAsync(filter, cancellation).ConfigureAwait(false);
            var others = page.Entries.Where(entry => entry.Revision > first && !revisions.Contains(entry.Revision));
            await writes.AddAsync(client.Catalog, filter, others, isOwn, cancellation).ConfigureAwait(false);
            filter = filter with { Before = page.Next };
        }

        return writes;
    }

    private async Task<Dictionary<Revision, string?>> FindAuthorsAsync(HashSet<Revision> revisions)
    {
        Dictionary<Revision, string?> authors = [];
        for (var pages = 0; pages < MaxAuthorPages && revisions.Count > 0; pages++)
        {
            var filter = new AuditFilter
            {
                Keyspace = history.Name.Value, Before = revisions.MaxBy(revision => revision.Value).Next,
                Limit = revisions.Count > 1 ? 1_000 : 1,
            };
            var page = await client.Catalog.ReadAuditPageAsync(filter, cancellation).ConfigureAwait(false);
            foreach (var entry in page.Entries.Where(entry => revisions.Contains(entry.Revision)))
            {
                authors.Add(entry.Revision, entry.Principal);
            }

            revisions.RemoveWhere(revision => !(revision < page.Next));
        }

        return authors;
    }

    /// <summary>The keys that an earlier undo has restored. A transaction is read only if its first keys look like an undo.</summary>
    private async Task<HashSet<Key>> FindRestoredAsync(IEnumerable<UndoStep> steps)
    {
        var transactions = steps.Where(step => step is { IsThere: true, Version: not null }).GroupBy(step => step.ChangedAt).ToList();
        var restored = await CompareAsync([.. transactions.SelectMany(keys => keys.Take(SampledKeys))]).ConfigureAwait(false);
        var undos = transactions.Where(keys => keys.Take(SampledKeys).Any(step => restored.Contains(step.Key)));
        restored.UnionWith(await CompareAsync([.. undos.SelectMany(keys => keys.Skip(SampledKeys))]).ConfigureAwait(false));
        return restored;
    }

    /// <summary>The keys whose present value is the one that their step would bring back.</summary>
    private async Task<HashSet<Key>> CompareAsync(List<UndoStep> steps)
    {
        var targets = await ReadAsync(steps).ConfigureAwait(false);
        var present = await ReadAsync(steps.ConvertAll(step => step with { Version = step.ChangedAt })).ConfigureAwait(false);
        return [.. targets.Where(target => target.Value == present[target.Key]).Select(target => target.Key)];

        async Task<Dictionary<Key, (ulong Hash, bool Expires)>> ReadAsync(List<UndoStep> versions)
        {
            Dictionary<Key, (ulong, bool)> contents = [];
            await foreach (var (step, entry) in new PastValues(history, null, cancellation).ReadAsync(versions).ConfigureAwait(false))
            {
                contents[step.Key] = (RolloutClient.HashOf(entry), entry.ExpiresAt.HasValue);
            }

            return contents;
        }
    }

    /// <summary>For each prefix, the longest prefix that covers the written keys below it.</summary>
    private static IEnumerable<ReadOnlyMemory<byte>> Narrow(IEnumerable<ReadOnlyMemory<byte>> prefixes, HashSet<Key> written)
    {
        foreach (var prefix in prefixes)
        {
            var names = written.Select(name => prefix.Span.StartsWith(name.Span) ? prefix : name.Memory)
                .Where(name => name.Span.StartsWith(prefix.Span)).ToList();
            if (names.Count > 0)
            {
                yield return names.Aggregate((common, name) => common[..common.Span.CommonPrefixLength(name.Span)]);
            }
        }
    }
}
