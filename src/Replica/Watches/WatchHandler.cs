using System.Text;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>How a node answers watches.</summary>
public sealed record WatchHandlerOptions
{
    /// <summary>Longest wait for a change. Default 3 s.</summary>
    public TimeSpan MaxWait { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>Where only other keyspaces change, the log is not looked at more often than this for one watch. Default 10 ms.</summary>
    public TimeSpan Pace { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>Records that are looked at for one answer, where none of their keys is wanted. Default 50,000.</summary>
    public int MaxRecords { get; init; } = 50_000;

    /// <summary>Ends all waits, so that a node that stops is not held up by them.</summary>
    public CancellationToken Stopping { get; init; }
}

/// <summary>
/// Answers watches from this node's change log. It remembers nothing of a watch: each request says where it goes on, and the answer how far it
/// went, so a watch can go on at any node.
/// </summary>
public sealed class WatchHandler(NodeContext node, ReadHandler reads, WatchHandlerOptions options, TimeProvider time)
{
    private readonly AccessGate _access = new(node);

    /// <param name="hub">Asks the hub the same.</param>
    public async ValueTask<WatchAnswer> NextAsync(
        KeyspaceId keyspace, WatchRequest request, Func<IGrainFactory, CancellationToken, ValueTask<WatchAnswer>> hub, CancellationToken cancellation)
    {
        if (request.Prefix.Length > Limits.MaxKeyBytes)
        {
            return Refuse(ReadStatus.Invalid, node.Answer(node.Store.Progress), $"The prefix has {request.Prefix.Length} bytes; the limit is {Limits.MaxKeyBytes}.");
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
            return await reads.AnswerAsync(request.Requirement, view => Judge(view, keyspace, request, prefixes) ?? Begin(view, keyspace, request), hub, Refuse, cancellation).ConfigureAwait(false);
        }

        var start = time.GetTimestamp();
        var wait = request.MaxWait < options.MaxWait ? request.MaxWait : options.MaxWait;
        var eventual = request.Requirement with { Consistency = ReadConsistency.Eventual };
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, options.Stopping);
        while (true)
        {
            if (await WaitAsync(after, wait - time.GetElapsedTime(start), bound.Token).ConfigureAwait(false) == WaitResult.Full)
            {
                return Refuse(ReadStatus.Overloaded, node.Answer(node.Store.Progress), null);
            }

            cancellation.ThrowIfCancellationRequested();
            var from = after;
            var answer = await reads.AnswerAsync(
                eventual, view => Judge(view, keyspace, request, prefixes) ?? Read(view, keyspace, request, prefixes, from), hub, Refuse, cancellation).ConfigureAwait(false);
            if (answer.Status == ReadStatus.TooOld && node.Role != NodeRole.Hub && from.Revision.Next < node.Store.Progress.Oldest)
            {
                // The hub may have what this node has cut, or never had: its log began with a copy.
                return await reads.ForwardAsync(hub, cancellation).ConfigureAwait(false)
                    ?? Refuse(ReadStatus.Unavailable, answer.Context, $"{answer.Problem} The hub, which may have it, is unreachable.");
            }

            if (answer.Status != ReadStatus.Ok || answer.Changes.Length > 0 || time.GetElapsedTime(start) >= wait)
            {
                return answer;
            }

            if (options.Stopping.IsCancellationRequested)
            {
                // Not an answer without changes: whoever gets that asks again at once.
                return Refuse(ReadStatus.Unavailable, answer.Context, "The node is shutting down.");
            }

            after = answer.To;
            await Task.Delay(options.Pace, time, bound.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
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

    private async ValueTask<WaitResult> WaitAsync(LogPosition after, TimeSpan wait, CancellationToken bound)
    {
        try
        {
            return await node.Store.Watches.WaitAsync(after.Revision.Next, wait, time, bound).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The node stops, or the caller has gone: there is an answer all the same, or nobody to hear it.
            return WaitResult.TimedOut;
        }
    }

    /// <summary>Where a new watch begins: behind everything that this View has.</summary>
    private WatchAnswer Begin(View view, KeyspaceId keyspace, WatchRequest request) => Missing(view, keyspace) is { } missing
        ? Refuse(missing == ReadStatus.KeyspaceDeleted ? ReadStatus.KeyspaceNotFound : missing, node.Answer(view.Progress), null)
        : Answer(view, request, default, view.Position);

    private WatchAnswer Read(View view, KeyspaceId keyspace, WatchRequest request, WatchPrefixes prefixes, LogPosition after)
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

        if (position.Revision <= after.Revision)
        {
            // Nothing new, or a node that is behind the one that was asked before.
            return Answer(view, request, default, after);
        }

        if (Missing(view, keyspace) is { } missing)
        {
            return Refuse(missing, node.Answer(view.Progress), null);
        }

        if (after.Revision.Next < view.Progress.Oldest)
        {
            return Refuse(ReadStatus.TooOld, node.Answer(view.Progress), $"The changes after revision {after.Revision} are no longer in the change log; it starts at {view.Progress.Oldest}.") with
            {
                Oldest = view.Progress.Oldest,
            };
        }

        var changes = new ByteWriter(1024);
        var authors = new ByteWriter(16);
        var guards = new ByteWriter(0);
        var to = position.Revision;
        var left = options.MaxRecords;
        long read = 0;
        long elsewhere = 0;
        var most = Math.Clamp(request.MaxBytes, 1, Limits.MaxBatchBytes);
        using var records = view.OpenChanges(keyspace);
        if (request.Requirement.OnBehalf is { } principal
            && ReadableSince(view, principal, keyspace, prefixes, after.Revision.Next) is var since && after.Revision.Next < since && records.Seek(after.Revision.Next) && records.Record.Header.Revision < since)
        {
            // As for the past: it may be what he was not to read. His cursor goes on where the keyspace has not changed in between.
            return Refuse(ReadStatus.TooOld, node.Answer(view.Progress), $"'{principal}' may read this since revision {since}; earlier changes are not shown.") with { Oldest = since };
        }

        for (var more = records.Seek(after.Revision.Next); more; more = records.Next())
        {
            if (ChangeBlock.TryPackBelow(records.Record, prefixes.All, withValues: true, changes, ref elsewhere) && request is { WithAuthors: true, Requirement.OnBehalf: null })
            {
                authors.WriteVarint(records.Record.Header.LogTime.Value);
                authors.WriteBytes(records.Record.Principal);
                if (!records.Record.OverriddenGuards.IsEmpty)
                {
                    guards.WriteVarint(records.Record.Header.Revision.Value);
                    guards.WriteBytes(records.Record.OverriddenGuards);
                }
            }

            read += records.Record.MutationBytes.Length;
            if (changes.Length + elsewhere >= most || read >= Limits.MaxReadBytes || --left == 0)
            {
                to = records.Record.Header.Revision;
                break;
            }
        }

        var answer = Answer(view, request, new(changes.WrittenMemory), position with { Revision = to });
        if (changes.Length > 0 && view.Progress.HasStubs)
        {
            node.Values?.Admission.OnWatched(view, keyspace, request, answer);
        }

        return answer with { Authors = new(authors.WrittenMemory), Guards = new(guards.WrittenMemory) };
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

    private WatchAnswer Answer(View view, WatchRequest request, Payload changes, LogPosition to) =>
        new(ReadStatus.Ok, node.Answer(view.Progress), changes, to, view.Progress.Oldest, null) { HasMorePrefixes = request.MorePrefixes.Length > 0 };

    private static WatchAnswer Refuse(ReadStatus status, AnswerContext context, string? problem) => new(status, context, default, default, default, problem);
}
