using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// The index of one query: waits until it is outdated, and selects that of the response. Clients reload on a new index and only
/// then. Invariant: a client gets its own index back only if the change log proves that none of its keys changed from there to
/// the revision of the rows.
/// </summary>
internal sealed class ConsulIndexer(ConsulReader reader, ConsulQuery query, ConsulIndexCache cache, TimeProvider time)
{
    /// <summary>
    /// Longest time for the change log to be checked up to the revision of the rows. It can lag if they came from the hub.
    /// </summary>
    private static readonly TimeSpan MaxCheck = TimeSpan.FromSeconds(2);

    /// <summary>How often a query that covers no key checks for new rights.</summary>
    private static readonly TimeSpan RightsPeriod = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Waits until the answer may differ from that at <paramref name="seen"/>. Returns false if nothing changed before
    /// <paramref name="over"/>. If the change log cannot tell, because it is truncated or of another history, it returns true at once.
    /// </summary>
    /// <param name="findScope">By the current rights.</param>
    public async Task<bool> WaitAsync(ConsulIndex seen, Func<ConsulScope> findScope, CancellationToken over, CancellationToken cancellation)
    {
        // A caller without the right is refused before it waits.
        var scope = findScope();
        var now = await reader.ProbeAsync(scope, cancellation).ConfigureAwait(false);
        if (seen.IsBeyondAll)
        {
            await Task.Delay(Timeout.InfiniteTimeSpan, time, over).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return false;
        }

        if (await reader.FindKeyspaceAsync(cancellation).ConfigureAwait(false) is not { } keyspace || !CanCheck(seen, scope, keyspace, now))
        {
            return true;
        }

        bool HasOtherRights() => !findScope().IsSameAs(scope);
        try
        {
            if (scope.Prefixes.Count > 0)
            {
                await FollowAsync(scope, keyspace, now with { Revision = seen.Revision }, _ => HasOtherRights(), over)
                    .ConfigureAwait(false);
                return true;
            }

            while (!HasOtherRights())
            {
                await Task.Delay(RightsPeriod, time, over).ConfigureAwait(false);
            }

            return true;
        }
        catch (OperationCanceledException) when (over.IsCancellationRequested)
        {
            return false;
        }
    }

    /// <summary>The index for rows of a position.</summary>
    /// <param name="mayDiffer">The result of <see cref="WaitAsync"/>; false if the query does not block.</param>
    public async Task<ConsulIndex> SelectAsync(ConsulScope scope, LogPosition position, bool mayDiffer, CancellationToken cancellation)
    {
        if (scope.Prefixes.Count == 0)
        {
            // Only new rights can change this list.
            return ConsulIndex.Of(position with { Revision = scope.Since }, scope);
        }

        var current = ConsulIndex.Of(position, scope);
        if (mayDiffer || (query.Index is null && !scope.IsFiltered)
            || await reader.FindKeyspaceAsync(cancellation).ConfigureAwait(false) is not { } keyspace)
        {
            return current;
        }

        // A filtered list keeps its index also if it is polled: a new one would show when other keys change.
        var subject = SubjectOf(scope, keyspace, position);
        var seen = query.Index ?? ConsulIndex.Of(position with { Revision = cache.LastOffered(subject, position.Revision) }, scope);
        var isKept = CanCheck(seen, scope, keyspace, position)
            && seen.Revision <= position.Revision
            && await IsUnchangedAsync(scope, keyspace, seen.Revision, position, cancellation).ConfigureAwait(false);
        var index = isKept ? seen : current;
        if (query.Index is null)
        {
            cache.NoteOffered(subject, index.Revision);
        }

        return index;
    }

    /// <summary>
    /// The log of a keyspace that was created again does not have the deletion of the old keys, and no log has a change of rights.
    /// </summary>
    private static bool CanCheck(ConsulIndex seen, ConsulScope scope, KeyspaceInfo keyspace, LogPosition now) =>
        seen.IsOf(now.History, scope) && seen.Revision >= scope.Since && (scope.Prefixes.Count == 0 || seen.Revision >= keyspace.CreatedAt);

    private static ConsulIndexCache.Subject SubjectOf(ConsulScope scope, KeyspaceInfo keyspace, LogPosition position) =>
        new(scope.Id, keyspace.Id, position.History, position.Log);

    private async Task<bool> IsUnchangedAsync(
        ConsulScope scope, KeyspaceInfo keyspace, Revision seen, LogPosition until, CancellationToken cancellation)
    {
        bool IsProven() => cache.UnchangedUntil(SubjectOf(scope, keyspace, until), seen) >= until.Revision;
        if (IsProven())
        {
            return true;
        }

        using var limit = new CancellationTokenSource(MaxCheck, time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        try
        {
            await FollowAsync(scope, keyspace, until with { Revision = seen }, reached => reached >= until.Revision, stop.Token)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            // A new index costs the client a reload, and the old one could hide a change.
        }

        return IsProven();
    }

    /// <summary>
    /// Reads the change log and notes how far the keys are unchanged. Returns at their first change, or if the log cannot tell.
    /// </summary>
    /// <param name="isDone">Gets each revision that is reached without a change; true to return.</param>
    private async Task FollowAsync(
        ConsulScope scope, KeyspaceInfo keyspace, LogPosition seen, Func<Revision, bool> isDone, CancellationToken cancellation)
    {
        var subject = SubjectOf(scope, keyspace, seen);
        var start = seen with { Revision = cache.UnchangedUntil(subject, seen.Revision) };
        try
        {
            await foreach (var told in reader.WatchAsync(scope, keyspace, start, cancellation).ConfigureAwait(false))
            {
                // An index belongs to one ring.
                if (told is not (WatchEvent.Changed or WatchEvent.Progress) || told.IsMove)
                {
                    return;
                }

                var reached = told.Cursor.Position.Revision;
                var isChanged = told is WatchEvent.Changed changed && changed.Changes.Any(query.IsAffectedBy);
                cache.NoteUnchanged(subject, seen.Revision, isChanged ? new(reached.Value - 1) : reached);
                if (isChanged || isDone(reached))
                {
                    return;
                }
            }
        }
        catch (QuicksilverException e) when (e.Code != QuicksilverErrorCode.Overloaded)
        {
            // A right was removed, the hub was restored, or only an unreachable hub has that part of the log. If the cause
            // stops reads too, the read reports it.
        }
    }
}
