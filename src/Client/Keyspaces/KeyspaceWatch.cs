using System.Runtime.CompilerServices;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>
/// One watch of a keyspace: asks for what comes after its cursor, again and again, whoever answers. The cursor moves only with what was told, so
/// nothing is lost or told twice over lost answers, gateways and nodes.
/// </summary>
internal sealed class KeyspaceWatch(KeyspaceName name, KeyspaceClient keyspace, QuicksilverClient client, WatchOptions options)
{
    /// <summary>Longest wait of one request at a node.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);

    /// <summary>Longest list of guards that a writer has overridden.</summary>
    private const int MaxGuardBytes = 1_024;

    public async IAsyncEnumerable<WatchEvent> RunAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        var isNamed = options.From is null;
        var isResumed = !isNamed;
        var cursor = options.From ?? await BeginAsync(cancellation).ConfigureAwait(false);
        if (isNamed)
        {
            yield return new WatchEvent.Progress(cursor);
        }

        while (true)
        {
            // Who resumes hears at once whether there is anything, also of a cluster where nothing changes.
            var answer = await AskAsync(cursor.Keyspace, cursor.Cluster, cursor.Position, isResumed ? TimeSpan.Zero : MaxWait, cancellation).ConfigureAwait(false);
            switch (answer.Status)
            {
                case ReadStatus.TooOld:
                    yield return new WatchEvent.TooOld(cursor, answer.Oldest);
                    yield break;
                case ReadStatus.KeyspaceDeleted:
                    yield return new WatchEvent.KeyspaceDeleted(cursor);
                    yield break;
                case ReadStatus.Ok:
                    break;
                default:
                    throw ReadErrorMapper.ToException(answer.Status, answer.Context, answer.Problem, name.Value);
            }

            if (!isNamed && (await ResolveAsync(cancellation).ConfigureAwait(false)).Id != cursor.Keyspace)
            {
                throw new QuicksilverException(QuicksilverErrorCode.InvalidRequest, $"The cursor belongs to another keyspace than '{name}'.");
            }

            isNamed = true;
            var told = cursor.Position.Revision;
            foreach (var changed in Unpack(answer, cursor))
            {
                var whole = options.WithLargeValues ? await LoadAsync(changed, cancellation).ConfigureAwait(false) : changed;
                yield return whole;
                if (whole is WatchEvent.TooOld or WatchEvent.KeyspaceDeleted)
                {
                    yield break;
                }

                told = changed.Revision;
            }

            if (answer.To.Revision > cursor.Position.Revision)
            {
                cursor = cursor with { Position = answer.To };
            }

            // Also behind changes: who reads up to a revision must hear that there is nothing more before it.
            if (answer.To.Revision > told || (isResumed && answer.Changes.Length == 0))
            {
                yield return new WatchEvent.Progress(cursor);
            }

            isResumed = false;
        }
    }

    /// <summary>One revision with its large values; the last event where they are no longer there.</summary>
    private async ValueTask<WatchEvent> LoadAsync(WatchEvent.Changed changed, CancellationToken cancellation)
    {
        if (!changed.Changes.Any(static change => change is Change.Put { Entry.IsLeftOut: true }))
        {
            return changed;
        }

        // Into a copy: the answer has more revisions, whose values must not all be in memory.
        Change[] changes = [.. changed.Changes];
        for (var i = 0; i < changes.Length; i++)
        {
            if (changes[i] is not Change.Put { Entry.IsLeftOut: true } put)
            {
                continue;
            }

            try
            {
                changes[i] = put with { Entry = await TryAgainAsync(() => put.Entry.LoadAsync(cancellation), static _ => null, cancellation).ConfigureAwait(false) };
            }
            catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.TooOld or QuicksilverErrorCode.KeyspaceNotFound)
            {
                return await EndAsync(changed, e, cancellation).ConfigureAwait(false);
            }
        }

        return changed with { Changes = changes };
    }

    /// <summary>What a watch ends with where a large value is gone. Throws where that is not the reason, but who reads has no right to it any more.</summary>
    private async Task<WatchEvent> EndAsync(WatchEvent.Changed changed, QuicksilverException gone, CancellationToken cancellation)
    {
        // Only a watch knows its keyspace by what it was: for other reads one that was deleted, replaced or is for others now is all the same.
        var before = changed.Cursor with { Position = changed.Cursor.Position with { Revision = new(changed.Revision.Value - 1) } };
        var answer = await AskAsync(before.Keyspace, before.Cluster, before.Position, TimeSpan.Zero, cancellation).ConfigureAwait(false);
        return answer.Status switch
        {
            ReadStatus.KeyspaceDeleted => new WatchEvent.KeyspaceDeleted(before),
            ReadStatus.TooOld => new WatchEvent.TooOld(before, answer.Oldest),
            ReadStatus.Ok => gone.Code == QuicksilverErrorCode.TooOld ? new WatchEvent.TooOld(before, changed.Revision.Next) : throw gone,
            _ => throw ReadErrorMapper.ToException(answer.Status, answer.Context, answer.Problem, name.Value),
        };
    }

    private async Task<WatchCursor> BeginAsync(CancellationToken cancellation)
    {
        for (var mayFollow = true; ;)
        {
            var found = await ResolveAsync(cancellation).ConfigureAwait(false);
            var answer = await AskAsync(found.Id, client.SessionState.Cluster, null, MaxWait, cancellation).ConfigureAwait(false);
            switch (answer.Status)
            {
                case ReadStatus.Ok:
                    return new(answer.Context.Cluster, found.Id, answer.To);
                case ReadStatus.ForeignPosition when mayFollow && client.SessionState.Follow(answer.Context):
                    mayFollow = false;
                    continue;
                case ReadStatus.KeyspaceNotFound when await keyspace.ResolveAgainAsync(client.Requests.Begin(), cancellation).ConfigureAwait(false) != found:
                    continue;
                default:
                    throw ReadErrorMapper.ToException(answer.Status, answer.Context, answer.Problem, name.Value);
            }
        }
    }

    private Task<KeyspaceInfo> ResolveAsync(CancellationToken cancellation) =>
        TryAgainAsync(() => keyspace.ResolveAsync(ReadOptions.Session, client.Requests.Begin(), cancellation), static _ => null, cancellation);

    private async Task<WatchAnswer> AskAsync(KeyspaceId id, ClusterUuid cluster, LogPosition? after, TimeSpan maxWait, CancellationToken cancellation)
    {
        var requirement = client.SessionState.Require(ReadOptions.Session) with { Cluster = cluster };
        var answer = await TryAgainAsync(
            () =>
            {
                var deadline = client.Requests.Begin();
                var wait = deadline.Left / 2 < maxWait ? deadline.Left / 2 : maxWait;
                var request = new WatchRequest(requirement, new(options.Prefix), after, Limits.MaxBatchBytes, wait) { WithAuthors = options.WithAuthors };
                return client.Requests.ReadAsync(
                    node => node.WatchAsync(id, request),
                    static answer => answer.Status.IsFinal(), deadline, cancellation);
            },
            answer => answer.Status is ReadStatus.Unavailable or ReadStatus.Overloaded or ReadStatus.NotYet
                ? ReadErrorMapper.ToException(answer.Status, answer.Context, answer.Problem, name.Value)
                : null,
            cancellation).ConfigureAwait(false);
        if (answer.Status == ReadStatus.Ok)
        {
            client.SessionState.Learn(answer.Context, answer.To);
        }

        return answer;
    }

    /// <summary>For as long as it takes: a watch outlives what it asks.</summary>
    private async Task<T> TryAgainAsync<T>(Func<ValueTask<T>> ask, Func<T, QuicksilverException?> problemOf, CancellationToken cancellation)
    {
        for (var backoff = new Backoff(TimeSpan.FromMilliseconds(50)); ;)
        {
            QuicksilverException problem;
            try
            {
                var answer = await ask().ConfigureAwait(false);
                if (problemOf(answer) is not { } found)
                {
                    return answer;
                }

                problem = found;
            }
            catch (QuicksilverException e) when (e.IsTransient)
            {
                problem = e;
            }

            options.Trouble?.Invoke(problem);
            await Task.Delay(backoff.Next(problem.RetryAfter, TimeSpan.MaxValue)!.Value, client.Requests.Time, cancellation).ConfigureAwait(false);
        }
    }

    private List<WatchEvent.Changed> Unpack(WatchAnswer answer, WatchCursor cursor)
    {
        var events = new List<WatchEvent.Changed>();
        var reader = new ByteReader(answer.Changes.Span);
        var authors = new ByteReader(answer.Authors.Span);
        var guards = new ByteReader(answer.Guards.Span);
        var guarded = guards.Remaining > 0 ? new Revision(guards.ReadVarint()) : Revision.None;
        var last = cursor.Position.Revision;
        while (reader.Remaining > 0)
        {
            var revision = new Revision(reader.ReadVarint());
            if (revision <= last || revision > answer.To.Revision)
            {
                throw reader.Malformed($"revision {revision} comes after {last}, in an answer that goes to {answer.To.Revision}");
            }

            var changes = new Change[reader.ReadCount(Limits.MaxMutations, "the number of changes")];
            for (var i = 0; i < changes.Length; i++)
            {
                var key = Key.From(ReadBlocks.ReadKey(ref reader));
                changes[i] = ReadBlocks.ReadChange(ref reader, out var row) switch
                {
                    RowState.Found => new Change.Put(key, keyspace.ToEntry(key, row, answer.Context.Position)),
                    RowState.PrefixDeleted => new Change.PrefixDeleted(key),
                    _ => new Change.Deleted(key),
                };
            }

            var changed = new WatchEvent.Changed(cursor with { Position = answer.To with { Revision = revision } }, revision, changes);
            if (authors.Remaining > 0)
            {
                changed = changed with
                {
                    CommittedAt = DateTimeOffset.FromUnixTimeMilliseconds(authors.ReadVarint()),
                    Principal = authors.ReadBytes(Names.MaxLength, "the principal's length") is { IsEmpty: false } name ? System.Text.Encoding.ASCII.GetString(name) : null,
                };
            }

            if (guarded == revision)
            {
                changed = changed with { OverriddenGuards = System.Text.Encoding.ASCII.GetString(guards.ReadBytes(MaxGuardBytes, "the names' length")) };
                guarded = guards.Remaining > 0 ? new Revision(guards.ReadVarint()) : Revision.None;
            }

            events.Add(changed);
            last = revision;
        }

        return events;
    }
}
