using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Reads, as the caller, the keys in which the writers' keyspace differs from the stable copy, and their authors.</summary>
internal sealed class PendingKeys(IQuicksilverClient client, KeyspaceSummary staged, RolloutState state, CancellationToken cancellation)
{
    /// <summary>A key whose write is not within so many pages of the audit has no known author.</summary>
    private const int MaxAuditPages = 64;

    /// <summary>Copies of a key expire at slightly different times. The hub tolerates more, so it finds no key that is not listed.</summary>
    private static readonly TimeSpan s_expiryDrift = TimeSpan.FromSeconds(4);

    /// <param name="Last">The last write of each key.</param>
    /// <param name="Started">The last write of each key before the latest rollout started.</param>
    /// <param name="Finished">Writes up to this revision have passed all rings.</param>
    public sealed record Authors(KeyWrites Last, KeyWrites Started, long Finished)
    {
        /// <summary>Who wrote the key for the latest rollout, if another writer has changed it since, as with a kill switch.</summary>
        public string? EarlierBy(Key key) =>
            Started.Find(key) is { } write && write.Revision.Value > Finished && write.Principal != Last.Find(key)?.Principal
                ? write.Principal
                : null;
    }

    private string Next => RolloutNames.Next(staged.Name);

    private string Stable => RolloutNames.Stable(staged.Name);

    /// <summary>The readable ones, in key order.</summary>
    public IAsyncEnumerable<KeyDifference> CompareAsync() => staged.Readable.ToAsyncEnumerable()
        .SelectMany(prefix => new RolloutClient(client) { Prefix = prefix.Memory }.CompareAsync(Stable, Next, 0, cancellation))
        .Where(one => HasOtherContent(one) || HasOtherLifetime(one.Before!, one.After!));

    /// <summary>The first readable keys that the gate has taken back, and that still have the rejected content.</summary>
    public async Task<List<KeyDifference>> ReadRejectedAsync(int limit)
    {
        var rejected = (state.Rejected?.Keys ?? [])
            .Where(one => Array.Exists(staged.Readable, prefix => one.Key.AsSpan().StartsWith(prefix.Span))).Take(limit);
        var read = await Task.WhenAll(rejected.Select(async one =>
        {
            var key = Key.From(one.Key);
            var before = await client.Keyspace(Stable).GetAsync(key, PageQuery.SmallValues, cancellation).ConfigureAwait(false);
            var after = await client.Keyspace(Next).GetAsync(key, PageQuery.SmallValues, cancellation).ConfigureAwait(false);
            return ContentHash.Shorten(RolloutClient.HashOf(after)) == one.Hash ? new KeyDifference(key, before, after) : null;
        })).ConfigureAwait(false);
        return [.. read.OfType<KeyDifference>().Where(HasOtherContent)];
    }

    /// <summary>All readable keys with their authors, and the <see cref="PendingList"/> with which they can be discarded or sent.</summary>
    public async Task<object> ListAsync()
    {
        await client.Catalog.FindAsync(Next, ReadOptions.Linearizable, cancellation).ConfigureAwait(false);
        var seen = client.Session?.Position.Revision.Value ?? 0;
        var keys = await CompareAsync()
            .Select(one => (one.Key, Revision: one.After?.Revision.Value ?? 0, Kind: KindOf(one), IsContent: HasOtherContent(one)))
            .Take(PendingList.MaxKeys + 1).ToListAsync(cancellation).ConfigureAwait(false);
        if (keys.Count > PendingList.MaxKeys)
        {
            throw new BadRequestException(
                $"More than {PendingList.MaxKeys} keys are pending, which is too many to list. "
                    + $"Use 'qs rollout discard {staged.Name}' or 'qs rollout resume {staged.Name}'.",
                StatusCodes.Status409Conflict);
        }

        var authors = await FindAuthorsAsync([.. keys.Select(one => one.Key)]).ConfigureAwait(false);
        var digest = PendingList.DigestOf(keys.Where(one => one.IsContent).Select(one => (one.Key, one.Revision)));
        return new
        {
            Keys = keys.Select(one => new
            {
                Key = one.Key.Memory, one.Kind, By = authors.Last.Find(one.Key)?.Principal, EarlierBy = authors.EarlierBy(one.Key),
            }),
            Listed = RolloutChanges.NameOf(new PendingList(keys.Count, seen, digest)),
        };
    }

    /// <summary>As far as the caller may see them.</summary>
    public async Task<Authors> FindAuthorsAsync(IReadOnlyList<Key> keys)
    {
        var last = await FindWritesAsync(keys, null).ConfigureAwait(false);
        var rewritten = keys.Where(key => state.Source > state.Finished && last.Find(key)?.Revision.Value > state.Source);
        return new(last, await FindWritesAsync(rewritten, new(state.Source + 1)).ConfigureAwait(false), state.Finished);
    }

    /// <summary>The first keys of a held change that were written again or pushed since, each as the rings had it.</summary>
    /// <param name="intact">Keys that are still pending as they were.</param>
    /// <returns>A change is null if the caller or the change log does not have its values.</returns>
    public async Task<List<(Key Key, KeyDifference? Change, AuditEntry Write)>> ReadReplacedAsync(IReadOnlySet<Key> intact, int limit)
    {
        if (state.Reason is null || state.Source <= state.Finished)
        {
            return [];
        }

        var page = await ReadAuditAsync(new() { Keyspace = Next, Before = new(state.Source + 1) }).ConfigureAwait(false);
        var written =
            from write in page.Entries
            where write.Revision.Value > state.Finished
            from change in write.Changes
            where change.Kind != ChangeKind.PrefixDeleted && !intact.Contains(change.Key)
            select (change.Key, Write: write);
        var read = await Task.WhenAll(written.DistinctBy(one => one.Key).Take(limit)
            .Select(async one => (one.Key, Change: await ReadStartedAsync(one.Key).ConfigureAwait(false), one.Write))).ConfigureAwait(false);
        return [.. read.Where(one => one.Change is null || HasOtherContent(one.Change))];
    }

    private async Task<KeyDifference?> ReadStartedAsync(Key key)
    {
        ValueTask<Entry?> ReadAsync(string copy) =>
            client.Keyspace(copy).History.GetAsync(key, new(state.Source), withLargeValue: false, cancellation);
        try
        {
            return new(key, await ReadAsync(Stable).ConfigureAwait(false), await ReadAsync(Next).ConfigureAwait(false));
        }
        catch (QuicksilverException e) when (StagedPast.IsOutOfReach(e) || e.Code == QuicksilverErrorCode.TooOld)
        {
            return null;
        }
    }

    private async Task<KeyWrites> FindWritesAsync(IEnumerable<Key> keys, Revision? before)
    {
        var (writes, missing) = (new KeyWrites(), keys.ToHashSet());
        var filter = new AuditFilter { Keyspace = Next, Before = before, Limit = 1_000, WithAllKeys = true };
        for (var pages = 0; pages < MaxAuditPages && missing.Count > 0; pages++)
        {
            var page = await ReadAuditAsync(filter).ConfigureAwait(false);
            foreach (var entry in page.Entries)
            {
                // The keys of a bulk transaction cost requests. One that has passed all rings has no pending key.
                var isRead = entry.Changes.Count == entry.ChangeCount || entry.Revision.Value > state.Finished;
                await writes.AddAsync(client.Catalog, filter, isRead ? [entry] : [], missing.Contains, cancellation).ConfigureAwait(false);
            }

            missing.RemoveWhere(key => writes.Find(key) is not null);
            if (page.Next is not { } next || next.Value <= state.Finished)
            {
                break;
            }

            filter = filter with { Before = next };
        }

        return writes;
    }

    /// <summary>The author of the order that aborted the rollout; null if there is none, or the name is not known.</summary>
    public async Task<string?> FindAborterAsync()
    {
        if (state.Cause?.AbortOrder is not { } order)
        {
            return null;
        }

        var filter = new AuditFilter { Keyspace = RolloutNames.Keyspace.Value, Before = new(order + 1), Limit = 1 };
        return (await ReadAuditAsync(filter).ConfigureAwait(false)).Entries.FirstOrDefault(one => one.Revision.Value == order)?.Principal;
    }

    /// <summary>The keys are still of use to a reader who may not see authors, or in a region that lacks this part of the log.</summary>
    private async Task<AuditPage> ReadAuditAsync(AuditFilter filter)
    {
        try
        {
            return await client.Catalog.ReadAuditPageAsync(filter, cancellation).ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (
            StagedPast.IsOutOfReach(e) || e.Code is QuicksilverErrorCode.Unavailable or QuicksilverErrorCode.InvalidRequest)
        {
            return new([], null, null);
        }
    }

    private static bool HasOtherContent(KeyDifference one) => RolloutClient.HashOf(one.Before) != RolloutClient.HashOf(one.After);

    /// <summary>A renewal is not a change: the hub extends the key in all copies.</summary>
    private static bool HasOtherLifetime(Entry before, Entry after) =>
        before.ExpiresAt.HasValue != after.ExpiresAt.HasValue || after.ExpiresAt < before.ExpiresAt - s_expiryDrift;

    private static string KindOf(KeyDifference one) => one switch
    {
        { Before: null } => "created",
        { After: null } => "deleted",
        _ => "changed",
    };
}
