using System.Text;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>How a node answers watches.</summary>
internal sealed record WatchHandlerOptions
{
    /// <summary>Longest wait for a change. Default 3 s.</summary>
    public TimeSpan MaxWait { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>Where only keys change that no watch follows, the log is not looked at more often than this. Default 10 ms.</summary>
    public TimeSpan Pace { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>Records that are looked at for one answer, where none of their keys is wanted. Default 50,000.</summary>
    public int MaxRecords { get; init; } = 50_000;

    /// <summary>Ends all waits, so that a node that stops is not held up by them.</summary>
    public CancellationToken Stopping { get; init; }
}

/// <summary>
/// Answers watches from this node's change log. Between its requests it remembers nothing of a watch:
/// each request says where it goes on, and the answer how far it went, so a watch can go on at any node.
/// Only a <see cref="LocalWatch"/>, which its caller owns, stays in the router.
/// </summary>
internal sealed class WatchHandler(NodeContext node, ReadHandler reads, WatchHandlerOptions options, TimeProvider time)
{
    private readonly AccessGate _access = new(node);
    private long _currentAt;

    internal WatchRouter Router { get; } = new(node.Store, options, time)
    {
        IsOtherCopy = (view, keyspace) => node.Rings.Of(view).Find(keyspace) is { } own && own.Id != keyspace,
    };

    internal ChangeReads Reads { get; } = new(options.MaxRecords);

    /// <param name="hub">Asks the hub the same.</param>
    public async ValueTask<WatchAnswer> NextAsync(
        KeyspaceId keyspace, WatchRequest request, Func<IGrainFactory, CancellationToken, ValueTask<WatchAnswer>> hub, CancellationToken cancellation)
    {
        if (Math.Max(request.Prefix.Length, request.Start.Length) is > Limits.MaxKeyBytes and var length)
        {
            var problem = $"The prefix has {length} bytes; the limit is {Limits.MaxKeyBytes}.";
            return Refuse(ReadStatus.Invalid, node.Answer(node.Store.Progress), problem);
        }

        WatchPrefixes prefixes;
        try
        {
            prefixes = WatchPrefixes.Of(request);
        }
        catch (MalformedDataException e)
        {
            return Refuse(ReadStatus.Invalid, node.Answer(node.Store.Progress), e.Message);
        }

        if (request.After is not { } after)
        {
            return WithStaleness(await reads.AnswerAsync(
                request.Requirement, view => Judge(view, keyspace, request, prefixes) ?? Begin(view, keyspace, request, prefixes),
                hub, Refuse, cancellation).ConfigureAwait(false));
        }

        var start = time.GetTimestamp();
        var wait = request.MaxWait < options.MaxWait ? request.MaxWait : options.MaxWait;
        var eventual = request.Requirement with { Consistency = ReadConsistency.Eventual };
        for (Unchanged unchanged = default; ;)
        {
            var left = wait - time.GetElapsedTime(start);
            var hasPrincipal = request.Requirement.OnBehalf is not null;
            var watch = left > TimeSpan.Zero ? new WaitingWatch(keyspace, prefixes, hasPrincipal) : null;
            try
            {
                if (watch is not null)
                {
                    Router.Arm(watch, after.Revision);
                }

                var (from, skipped) = (after, unchanged);
                var answer = await reads.AnswerAsync(
                    eventual, view => Judge(view, keyspace, request, prefixes) ?? Read(view, keyspace, request, prefixes, from, skipped),
                    hub, Refuse, cancellation).ConfigureAwait(false);
                if (answer.Status == ReadStatus.TooOld && node.Role != NodeRole.Hub && from.Revision.Next < node.Store.Progress.Oldest)
                {
                    // The hub may have what this node has cut, or never had: its log began with a copy.
                    return await reads.ForwardAsync(hub, cancellation).ConfigureAwait(false)
                        ?? Refuse(ReadStatus.Unavailable, answer.Context, $"{answer.Problem} The hub, which may have it, is unreachable.");
                }

                if (answer.Status != ReadStatus.Ok || answer.Changes.Length > 0 || watch is null
                    || answer.FindMove(request.Name, keyspace) is not null)
                {
                    return WithStaleness(answer);
                }

                if (options.Stopping.IsCancellationRequested)
                {
                    // Not an answer without changes: whoever gets that asks again at once.
                    return Refuse(ReadStatus.Unavailable, answer.Context, "The node is shutting down.");
                }

                // A read that ended at its limit has not covered what the router had scanned. Other calls run between two pages.
                (after, unchanged) = (answer.To, default);
                if (answer.To.Revision < answer.Context.Position.Revision)
                {
                    cancellation.ThrowIfCancellationRequested();
                    await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                    continue;
                }

                if (!await TryWaitAsync(watch, left, cancellation).ConfigureAwait(false))
                {
                    return Refuse(ReadStatus.Overloaded, answer.Context, null);
                }
            }
            finally
            {
                if (watch is not null)
                {
                    Router.Remove(watch);
                }
            }

            cancellation.ThrowIfCancellationRequested();
            (unchanged, wait) = (watch.Unchanged, watch.IsTimedOut ? TimeSpan.Zero : wait);
        }
    }

    /// <summary>For a caller in this process, whose request is well-formed.</summary>
    internal LocalWatch Open(KeyspaceId keyspace, WatchRequest request, CancellationToken lost, CancellationToken cancellation)
    {
        var watch = new WaitingWatch(keyspace, WatchPrefixes.Of(request), hasPrincipal: request.Requirement.OnBehalf is not null);
        var permitted = request with
        {
            Requirement = request.Requirement with { Consistency = ReadConsistency.Eventual },
            MaxWait = request.MaxWait < options.MaxWait ? request.MaxWait : options.MaxWait,
        };
        return new(this, watch, permitted, node.Store.Watches, time, options.Stopping, lost, cancellation);
    }

    /// <inheritdoc cref="Core.ILocalWatches.OpenForRequest"/>
    internal LocalWatch? OpenForRequest(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation)
    {
        try
        {
            var isPlain = request.Prefix.Length <= Limits.MaxKeyBytes && request.Start.Length == 0;
            var watch = !isPlain ? null : Open(keyspace, request, CancellationToken.None, cancellation);
            watch?.HasOneWait = true;
            return watch;
        }
        catch (MalformedDataException)
        {
            return null;
        }
    }

    /// <summary>The answer from the newest View, after the same checks as in <see cref="NextAsync"/>; null unless it is Ok.</summary>
    internal WatchAnswer? TryRead(WaitingWatch watch, WatchRequest request, LogPosition after, Unchanged unchanged)
    {
        try
        {
            using var view = reads.TryAdmit(request.Requirement);
            if (view is null || _access.RefusesCredential(view, request.Requirement))
            {
                return null;
            }

            var (keyspace, prefixes) = (watch.Keyspace, watch.Prefixes);
            var answer = Judge(view, keyspace, request, prefixes) ?? Read(view, keyspace, request, prefixes, after, unchanged);
            return answer.Status == ReadStatus.Ok && answer.FindMove(request.Name, keyspace) is null ? WithStaleness(answer) : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The request that follows reports the cause.
            return null;
        }
    }

    /// <summary>A change may wake thousands of watches, so their answers share a recent finding that the node is current.</summary>
    private WatchAnswer WithStaleness(WatchAnswer answer)
    {
        if (answer.Staleness == Staleness.Loading
            || (answer.Changes.Length > 0 && time.GetElapsedTime(Volatile.Read(ref _currentAt)) < options.Pace))
        {
            return answer;
        }

        if (node.FindStaleness() is not Staleness.None and var staleness)
        {
            return answer with { Staleness = staleness };
        }

        Volatile.Write(ref _currentAt, time.GetTimestamp());
        return answer;
    }

    /// <summary>Each answer anew: a right that is lost ends the watch, before it tells a change that comes with the loss or after it.</summary>
    private WatchAnswer? Judge(View view, KeyspaceId keyspace, WatchRequest request, WatchPrefixes prefixes)
    {
        foreach (var prefix in prefixes.All)
        {
            if (_access.Judge(view, request.Requirement.OnBehalf, keyspace, prefix, static (who, name, asked) => who.May(AccessRight.Read, name, asked.Span)) is { } refusal)
            {
                return Refuse(refusal.Status, node.Answer(view.Progress), refusal.Problem);
            }
        }

        return null;
    }

    private bool ShowsAuthors(View view, string? principal, KeyspaceId keyspace, WatchPrefixes prefixes)
    {
        var shown = _access.AuthorsShown(view, principal, keyspace);
        foreach (var prefix in prefixes.All)
        {
            if (!shown.Include(prefix.Span))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>The revision since which a principal may read all of the prefixes.</summary>
    private Revision ReadableSince(View view, string principal, KeyspaceId keyspace, WatchPrefixes prefixes, Revision from)
    {
        var latest = Revision.None;
        foreach (var prefix in prefixes.All)
        {
            var since = _access.ReadableSince(view, principal, keyspace, prefix.Span, from);
            latest = since > latest ? since : latest;
        }

        return latest;
    }

    /// <summary>False if too many watches wait.</summary>
    private async ValueTask<bool> TryWaitAsync(WaitingWatch watch, TimeSpan timeout, CancellationToken cancellation)
    {
        if (!node.Store.Watches.TryEnter())
        {
            return false;
        }

        await watch.WaitAsync(timeout, time, cancellation, options.Stopping).ConfigureAwait(false);
        node.Store.Watches.Leave();
        return true;
    }

    /// <summary>Where a new watch begins: behind everything that this View has.</summary>
    private WatchAnswer Begin(View view, KeyspaceId keyspace, WatchRequest request, WatchPrefixes prefixes)
    {
        if (Missing(view, keyspace) is { } missing)
        {
            return Refuse(missing == ReadStatus.KeyspaceDeleted ? ReadStatus.KeyspaceNotFound : missing, node.Answer(view.Progress), null);
        }

        // Clients of all versions report this status at once, and retry.
        return !request.PassesLoads && UnfinishedLoads.Find(view, keyspace, prefixes) is { } unfinished
            ? Refuse(ReadStatus.NotYet, node.Answer(view.Progress), unfinished) with { Staleness = Staleness.Loading }
            : Answer(view, keyspace, request, default, view.Position);
    }

    private WatchAnswer Read(
        View view, KeyspaceId keyspace, WatchRequest request, WatchPrefixes prefixes, LogPosition after, Unchanged unchanged)
    {
        var position = view.Position;
        if (after.History.Replaces(position.History) && !node.Store.Fence.IsDismissed(after.History))
        {
            return Refuse(ReadStatus.Unavailable, node.Answer(view.Progress), "The watch is of a restored hub, whose data this node does not have yet.");
        }

        if (after.History != position.History || after.Log != position.Log)
        {
            return Refuse(ReadStatus.ForeignPosition, node.Answer(view.Progress), $"The watch has history {after.History}, this node has {position.History}.");
        }

        if (position.Revision <= after.Revision
            || (node.Rings.Find(view, keyspace, request.Requirement) is { } ring && ring.Id != keyspace && ring.Name.Value == request.Name))
        {
            // Nothing new, a node that is behind the one that was asked before, or a watch that must get no more changes of this copy.
            return Answer(view, keyspace, request, default, after);
        }

        if (Missing(view, keyspace) is { } missing)
        {
            return Refuse(missing, node.Answer(view.Progress), null);
        }

        var from = unchanged.Skip(after.Revision, view);
        if (from >= position.Revision)
        {
            return Answer(view, keyspace, request, default, position);
        }

        if (FindTooOld(view, keyspace, request, prefixes, from) is { } refusal)
        {
            return refusal;
        }

        var withAuthors = request.WithAuthors && ShowsAuthors(view, request.Requirement.OnBehalf, keyspace, prefixes);
        var page = Reads.Read(view, new(keyspace, from, prefixes, Math.Clamp(request.MaxBytes, 1, Limits.MaxBatchBytes), withAuthors)
        {
            Start = request.Start.Length > 0 ? Key.From(request.Start.Span) : default,
        });
        if (page.Refused != Revision.None)
        {
            var problem = $"Revision {page.Refused} is a bulk transaction that this watch cannot deliver. Load the keys again.";
            return Refuse(ReadStatus.TooOld, node.Answer(view.Progress), problem) with
            {
                Oldest = page.Refused.Next, Rest = new(page.Rest.Memory),
            };
        }

        if (page.LoadMark is { } mark && !request.PassesLoads && UnfinishedLoads.Find(view, keyspace, prefixes, mark) is not null)
        {
            var problem = $"A load in batches starts at revision {page.To}. Load the keys again.";
            return Refuse(ReadStatus.TooOld, node.Answer(view.Progress), problem) with { Oldest = page.To.Next };
        }

        var answer = Answer(view, keyspace, request, page.Changes, position with { Revision = page.To });
        if (page.Changes.Length > 0 && view.Progress.HasStubs)
        {
            node.Values?.Admission.OnWatched(view, keyspace, request, answer);
        }

        return answer with { Authors = page.Authors, Guards = page.Guards, Rest = new(page.Rest.Memory) };
    }

    /// <summary>The refusal if the changes after a revision are no longer there, or are from before the caller's rights.</summary>
    private WatchAnswer? FindTooOld(View view, KeyspaceId keyspace, WatchRequest request, WatchPrefixes prefixes, Revision after)
    {
        var oldest = view.Progress.Oldest;
        if (after.Next < oldest)
        {
            var problem = $"The changes after revision {after} are no longer in the change log; it starts at {oldest}.";
            return Refuse(ReadStatus.TooOld, node.Answer(view.Progress), problem) with { Oldest = oldest };
        }

        var principal = request.Requirement.OnBehalf;
        var since = principal is null ? Revision.None : ReadableSince(view, principal, keyspace, prefixes, after.Next);
        if (after.Next >= since)
        {
            return null;
        }

        // As for the past: it may be what the principal was not to read. The cursor goes on if the keyspace has not changed in between.
        using var records = view.OpenChanges(keyspace);
        var hidden = $"'{PrincipalSet.Shown(principal!)}' may read this since revision {since}; earlier changes are not shown.";
        return records.Seek(after.Next) && records.Record.Header.Revision < since
            ? Refuse(ReadStatus.TooOld, node.Answer(view.Progress), hidden) with { Oldest = since }
            : null;
    }

    /// <summary>Why there is no such keyspace here; null where there is.</summary>
    internal static ReadStatus? Missing(View view, KeyspaceId keyspace)
    {
        if (keyspace == KeyspaceId.Catalog || view.FindKeyspace(keyspace) is not null)
        {
            return null;
        }

        return !view.Progress.Subscription.IsAll && IsInCatalog(view, keyspace) ? ReadStatus.KeyspaceNotHeld : ReadStatus.KeyspaceDeleted;
    }

    private static bool IsInCatalog(View view, KeyspaceId keyspace)
    {
        using var rows = view.OpenRows(KeyspaceId.Catalog);
        for (var more = rows.Seek([]); more; more = rows.Next())
        {
            if (view.FindKeyspace(KeyspaceName.Parse(Encoding.ASCII.GetString(rows.Key)))?.Id == keyspace)
            {
                return true;
            }
        }

        return false;
    }

    private WatchAnswer Answer(View view, KeyspaceId keyspace, WatchRequest request, Payload changes, LogPosition to) =>
        new(ReadStatus.Ok, node.Rings.Answer(view, keyspace, request.Requirement), changes, to, view.Progress.Oldest, null)
        {
            HasMorePrefixes = request.MorePrefixes.Length > 0,
        };

    private static WatchAnswer Refuse(ReadStatus status, AnswerContext context, string? problem) => new(status, context, default, default, default, problem);
}
