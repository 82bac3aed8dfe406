using System.Runtime.CompilerServices;
using System.Text;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Asks for the past of one keyspace, as often as it takes: each answer is bounded, and says where to go on.</summary>
internal sealed partial class KeyspaceHistory(KeyspaceClient keyspace, QuicksilverClient client) : IKeyspaceHistory
{
    private const int PageSize = 1_000;

    public KeyspaceName Name => keyspace.Name;

    public KeyspaceClient Keyspace => keyspace;

    /// <inheritdoc/>
    public async IAsyncEnumerable<KeyVersion> ListAsync(Key key, [EnumeratorCancellation] CancellationToken cancellation)
    {
        Revision? before = null;
        do
        {
            var page = await ReadPageAsync(key, before, PageSize, cancellation).ConfigureAwait(false);
            foreach (var version in page.Versions)
            {
                yield return version;
            }

            before = page.Next;
        }
        while (before is not null);
    }

    /// <inheritdoc/>
    public async ValueTask<HistoryPage> ReadPageAsync(Key key, Revision? before, int limit, CancellationToken cancellation)
    {
        KeyspaceClient.ThrowIfEmpty(key);
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(limit, Limits.MaxScanRows);
        if (before is { Value: < 1 })
        {
            throw new ArgumentOutOfRangeException(nameof(before), before, "The revision must be at least 1.");
        }

        var staged = await StagedPast.FindAsync(client, Name.Value, cancellation).ConfigureAwait(false);
        if (staged is not null)
        {
            try
            {
                return await staged.ReadPageAsync(key, before, limit, cancellation).ConfigureAwait(false);
            }
            catch (QuicksilverException e) when (StagedPast.IsOutOfReach(e))
            {
                // An embedded replica has only the copies for readers, and a principal may have a right to one copy only.
            }
        }

        var own = await ReadOwnPageAsync(key, before, limit, cancellation).ConfigureAwait(false);
        return staged is not null || await StagedPast.IsHiddenAsync(client, Name.Value, cancellation).ConfigureAwait(false)
            ? own with { Versions = [.. own.Versions.Select(version => version with { Rollout = VersionOutcome.Unknown })] }
            : own;
    }

    /// <summary>As <see cref="ReadPageAsync"/>, but of one copy if the keyspace is staged.</summary>
    internal async ValueTask<HistoryPage> ReadOwnPageAsync(Key key, Revision? before, int limit, CancellationToken cancellation)
    {
        var answer = await AskAsync(key.Memory, HistoryFlags.None, before is { } end ? new Revision(end.Value - 1) : null, Revision.None, limit, cancellation).ConfigureAwait(false);
        return new(Unpack(answer), answer.End == HistoryEnd.More ? answer.Next.Next : null, answer.End == HistoryEnd.Log ? answer.Oldest : null);
    }

    /// <inheritdoc/>
    public async ValueTask<Entry?> GetAsync(Key key, Revision at, CancellationToken cancellation) =>
        await GetAsync(key, at, withLargeValue: true, cancellation).ConfigureAwait(false);

    /// <inheritdoc/>
    public async ValueTask<Entry?> GetAsync(Key key, Revision at, bool withLargeValue, CancellationToken cancellation)
    {
        KeyspaceClient.ThrowIfEmpty(key);
        ArgumentOutOfRangeException.ThrowIfNegative(at.Value, nameof(at));
        var own = await keyspace.Binding.ResolveAsync(ReadOptions.Session, client.Requests.Begin(), cancellation).ConfigureAwait(false);
        if (at >= own.CreatedAt && await GetOwnAsync(key, at, withLargeValue, cancellation).ConfigureAwait(false) is { } entry)
        {
            return entry;
        }

        if (await StagedPast.FindBeforeCopyAsync(client, Name.Value, at, cancellation).ConfigureAwait(false) is { } staged)
        {
            return await staged.Stable.History.GetAsync(key, at, withLargeValue, cancellation).ConfigureAwait(false);
        }

        await ThrowIfBeforeKeyspaceAsync(at, cancellation).ConfigureAwait(false);
        return null;
    }

    private async ValueTask<Entry?> GetOwnAsync(Key key, Revision at, bool withLargeValue, CancellationToken cancellation)
    {
        for (Revision? upTo = at; ;)
        {
            var answer = await AskAsync(key.Memory, HistoryFlags.ValuesOnly, upTo, Revision.None, 1, cancellation).ConfigureAwait(false);
            if (Unpack(answer) is [var version, ..])
            {
                return withLargeValue && version.Entry is { } entry ? await entry.LoadAsync(cancellation).ConfigureAwait(false) : version.Entry;
            }

            switch (answer.End)
            {
                case HistoryEnd.More:
                    upTo = answer.Next;
                    break;
                case HistoryEnd.Log when at >= answer.CompleteFrom:
                    return null;
                case HistoryEnd.Rights or HistoryEnd.Log:
                    // Whoever has no right to the past need not hear which change was the first: that takes a search of the whole log.
                    var (isUnchanged, first) = await CompareWithTodayAsync(key, at, findFirst: answer.End == HistoryEnd.Log, cancellation).ConfigureAwait(false);
                    if (isUnchanged)
                    {
                        return null;
                    }

                    throw answer.End == HistoryEnd.Rights ? Denied(keyspace.Name) : Gone(key, at, first, answer.Oldest);
                default:
                    return null;
            }
        }
    }

    internal async ValueTask ThrowIfBeforeKeyspaceAsync(Revision at, CancellationToken cancellation)
    {
        var found = await keyspace.Binding.ResolveAsync(ReadOptions.Session, client.Requests.Begin(), cancellation).ConfigureAwait(false);
        if (at < found.CreatedAt)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.TooOld, $"Keyspace '{keyspace.Name}' was created at revision {found.CreatedAt}, so there is nothing to read as of revision {at}. Name that revision or a later one.");
        }
    }

    internal static QuicksilverException Denied(KeyspaceName keyspace) => new(
        QuicksilverErrorCode.AccessDenied,
        $"These credentials got the right to read this later, so they do not show what keyspace '{keyspace}' was then. "
        + "Use a certificate of the cluster, or name a later revision.");

    /// <summary>
    /// No change up to a revision is told, and no value of today is as old. If the key was not changed since either, it did not exist then as it does not now;
    /// else it may have been anything.
    /// </summary>
    /// <param name="findFirst">False where any change will do.</param>
    /// <returns>Whether it is certain that it was not changed since, and the first change that is told.</returns>
    private async ValueTask<(bool IsUnchanged, Revision? First)> CompareWithTodayAsync(Key key, Revision at, bool findFirst, CancellationToken cancellation)
    {
        Revision? first = null;
        HistoryAnswer answer;
        Revision? upTo = null;
        do
        {
            answer = await AskAsync(key.Memory, HistoryFlags.KeysOnly | HistoryFlags.ValuesOnly, upTo, at, findFirst ? PageSize : 1, cancellation).ConfigureAwait(false);
            first = Unpack(answer) is [.., var version] ? version.Revision : first;
            upTo = answer.Next;
        }
        while (answer.End == HistoryEnd.More && (findFirst || first is null));

        return (first is null && answer.End == HistoryEnd.Asked, first);
    }

    /// <param name="first">Change of the key after the revision; null where it is today what it was when the log begins.</param>
    private static QuicksilverException Gone(Key key, Revision at, Revision? first, Revision oldest) => new(
        QuicksilverErrorCode.TooOld,
        $"What '{key}' was at revision {at} is no longer retained: the change log begins at revision {oldest}. The key can be read as of revision {first ?? new Revision(oldest.Value - 1)} or later.");

    /// <inheritdoc/>
    public async ValueTask<Revision> FindRevisionAsync(DateTimeOffset time, CancellationToken cancellation)
    {
        var answer = await keyspace.ReadAsync(
            (found, node) => node.HistoryAsync(
                found.Id, new(client.SessionState.Require(ReadOptions.Session), default, HistoryFlags.Prefix, null, Revision.None, 0) { Time = new(Math.Max(0, time.ToUnixTimeMilliseconds())) }),
            ReadOptions.Session, client.Requests.Begin(), cancellation).ConfigureAwait(false);
        if (ClockSkew.Of(answer.Context.LogTime, client.Requests.Time.GetUtcNow() + answer.Skew) is { } skew && ClockSkew.IsTooLarge(skew))
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.InvalidRequest,
                $"The hub's time is {ClockSkew.Describe(skew)} the clock of this machine, so it is not known which revision is meant. "
                + "Name a revision instead, and check the clocks with 'qs status'.");
        }

        return answer.End != HistoryEnd.Log
            ? answer.From
            : throw new QuicksilverException(
                QuicksilverErrorCode.TooOld, $"The change log does not reach back to {time.UtcDateTime:u}: it begins at revision {answer.Oldest}. Name that revision or a later time.");
    }

    /// <summary>One answer. What it has not looked at comes with the next one.</summary>
    internal ValueTask<HistoryAnswer> AskAsync(
        ReadOnlyMemory<byte> key, HistoryFlags flags, Revision? upTo, Revision after, int limit, CancellationToken cancellation, ReadOptions? options = null,
        ReadOnlyMemory<byte> start = default) =>
        AskAsync(new HistoryRequest(default, new(key), flags, upTo, after, limit) { Start = new(start) }, options, cancellation);

    /// <summary>Sends a request with the requirement of the session in place of its own.</summary>
    internal ValueTask<HistoryAnswer> AskAsync(HistoryRequest request, ReadOptions? options, CancellationToken cancellation) =>
        keyspace.ReadAsync(
            (found, node) => node.HistoryAsync(found.Id, request with
            {
                Requirement = client.SessionState.RequirePast(options ?? ReadOptions.Session, request.UpTo ?? request.After),
            }),
            ReadOptions.Session, client.Requests.Begin(), cancellation);

    /// <summary>
    /// All answers about a prefix, up to the first whose end is not <see cref="HistoryEnd.More"/>. The changes of a bulk transaction may be
    /// in several answers.
    /// </summary>
    /// <param name="options">For the first request, which fixes the newest revision.</param>
    internal async IAsyncEnumerable<HistoryAnswer> ListChangesAsync(
        ReadOnlyMemory<byte> prefix, HistoryFlags flags, Revision? upTo, Revision after, int limit,
        [EnumeratorCancellation] CancellationToken cancellation, ReadOptions? options = null)
    {
        var request = new HistoryRequest(default, new(prefix), flags, upTo, after, limit) { TakesPages = true };
        HistoryAnswer answer;
        do
        {
            yield return answer = await AskAsync(request, options, cancellation).ConfigureAwait(false);
            (request, options) = (request with { UpTo = answer.Next, Start = answer.NextKey }, null);
        }
        while (answer.End == HistoryEnd.More);
    }

    /// <summary>The versions of one key.</summary>
    internal List<KeyVersion> Unpack(HistoryAnswer answer)
    {
        var versions = new List<KeyVersion>();
        var reader = new ByteReader(answer.Changes.Span);
        var authors = new ByteReader(answer.Authors.Span);
        while (reader.Remaining > 0)
        {
            var revision = new Revision(reader.ReadVarint());
            if (reader.ReadCount(Limits.MaxMutations, "the number of changes") != 1)
            {
                throw reader.Malformed("a key has one version for each revision");
            }

            var key = Key.From(ReadBlocks.ReadKey(ref reader));
            var state = ReadBlocks.ReadChange(ref reader, out var row);
            var committedAt = authors.ReadVarint();
            var principal = authors.ReadBytes(Names.MaxLength, "the principal's length");
            versions.Add(new(revision, state == RowState.Found ? keyspace.ToEntry(key, row, answer.Context.Position) : null)
            {
                CommittedAt = committedAt == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(committedAt),
                Principal = principal.IsEmpty ? null : Encoding.ASCII.GetString(principal),
                DeletedPrefix = state == RowState.PrefixDeleted ? key : default(Key?),
            });
        }

        return versions;
    }
}
