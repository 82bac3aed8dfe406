using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>How a node answers questions about the past.</summary>
internal sealed record HistoryHandlerOptions
{
    /// <summary>Records that are looked at for one answer, where none of their keys is wanted. Default 10,000, which take about 35 ms.</summary>
    public int MaxRecords { get; init; } = 10_000;
}

/// <summary>
/// Tells from this node's change log what keys were. Nothing leads from a key to its records, so they are searched, the newest first, a bounded number for
/// each answer; the answer says where to go on, at any node. What a region's log does not reach, the hub answers.
/// </summary>
internal sealed class HistoryHandler(NodeContext node, ReadHandler reads, HistoryHandlerOptions options)
{
    private const HistoryFlags InKeyOrder = HistoryFlags.Kept | HistoryFlags.DeletedKeyspace;

    private const HistoryFlags OfVersions = HistoryFlags.Versions | HistoryFlags.ValuesOnly;

    private const string SkewedTime =
        "The hub's time has differed from the wall clock since then, so it is not known which revision is meant. Name a revision instead";

    private readonly AccessGate _access = new(node);

    /// <param name="hub">Asks the hub the same.</param>
    public async ValueTask<HistoryAnswer> ReadAsync(
        KeyspaceId keyspace, HistoryRequest request, Func<HistoryRequest, IGrainFactory, CancellationToken, ValueTask<HistoryAnswer>> hub, CancellationToken cancellation)
    {
        if (ProblemOf(request) is { } problem)
        {
            return Refuse(ReadStatus.Invalid, node.Answer(node.Store.Progress), problem);
        }

        ValueTask<HistoryAnswer> Forward(IGrainFactory grains, CancellationToken stop) => hub(request, grains, stop);
        var read = new DelegatedRead<HistoryAnswer>(
            request.Requirement, (view, stubs) => Judge(view, keyspace, request) ?? Read(view, keyspace, request, stubs), Forward, Refuse)
        {
            Values = new(keyspace),
        };
        var answer = await reads.RunAsync(read, cancellation).ConfigureAwait(false);
        if (answer.End == HistoryEnd.Rights && node.Role != NodeRole.Hub && answer.Oldest > Revision.None.Next
            && (request.Flags & InKeyOrder) == 0)
        {
            // Only the hub knows the rights from before this node's log.
            request = request with { UpTo = answer.From, Time = null };
            return await reads.ForwardAsync(Forward, cancellation).ConfigureAwait(false) is { Status: ReadStatus.Ok } more
                && more.Changes.Length >= answer.Changes.Length ? more : answer;
        }

        if (answer.Status != ReadStatus.TooOld || node.Role == NodeRole.Hub)
        {
            return answer;
        }

        if (await reads.ForwardAsync(Forward, cancellation).ConfigureAwait(false) is { } told)
        {
            return told;
        }

        // The value is here all the same, where it is that of the key today.
        return (request.Flags & HistoryFlags.ValuesOnly) == 0
            ? await ReadAsync(keyspace, request with { Flags = request.Flags | HistoryFlags.ValuesOnly }, hub, cancellation).ConfigureAwait(false)
            : Refuse(ReadStatus.Unavailable, answer.Context, $"{answer.Problem} The hub, which may have more, did not answer.");
    }

    private static string? ProblemOf(HistoryRequest request)
    {
        var isPrefix = (request.Flags & HistoryFlags.Prefix) != 0;
        if (request.Flags == OfVersions)
        {
            return VersionBlock.Read(request.Versions) is [.., var last] && last.Revision == request.UpTo
                ? null
                : $"The request must name 1 to {VersionBlock.MaxVersions} versions in ascending order, up to its revision.";
        }

        return (request.Flags & ~(HistoryFlags.Prefix | HistoryFlags.KeysOnly | HistoryFlags.ValuesOnly | InKeyOrder)) != 0 ? $"The request has flags {(byte)request.Flags}, which this node does not all support."
            : request.Key.Length > Limits.MaxKeyBytes || (request.Key.Length == 0 && !isPrefix) ? $"The key has {request.Key.Length} bytes; it must have 1 to {Limits.MaxKeyBytes}."
            : (request.Flags & HistoryFlags.Kept) != 0 && (!isPrefix || request.Limit == 0) ? "Kept rows are listed by prefix, at least one at a time."
            : request.Start.Length > Limits.MaxKeyBytes + 1 || request.UpTo is { Value: < 0 } ? "The start of the request is no key, or its revision is negative."
            : request.Limit is < 0 or > Limits.MaxScanRows ? $"The limit is {request.Limit}; it must be 0 to {Limits.MaxScanRows}."
            : null;
    }

    /// <summary>Whoever may not read a key now does not hear what it was.</summary>
    private HistoryAnswer? Judge(View view, KeyspaceId keyspace, HistoryRequest request) =>
        (keyspace == KeyspaceId.Catalog && request is { Flags: HistoryFlags.DeletedKeyspace, Requirement.OnBehalf: { } principal }
            ? JudgeDeleted(view, principal, Encoding.Latin1.GetString(request.Key.Span))
            : _access.Judge(view, request.Requirement.OnBehalf, keyspace, (view, keyspace, request), AccessGate.MayReadPast)) is { } refusal
            ? Refuse(refusal.Status, node.Answer(view.Progress), refusal.Problem)
            : null;

    /// <summary>The right to read is not enough, because the name of a deleted keyspace may belong to another team now.</summary>
    private ReadRefusal? JudgeDeleted(View view, string principal, string name) =>
        _access.Admit(view, principal, out var who)
        ?? (AdminRights.Permits(who, AdminOperation.ChangeCluster) && who.May(AccessRight.Read, name, [])
            ? null
            : new(ReadStatus.Denied, $"To read a deleted keyspace needs the rights --maintain and --read {Names.Shown(name)}"));

    /// <summary>TooOld where the hub may know more.</summary>
    private HistoryAnswer Read(View view, KeyspaceId keyspace, HistoryRequest request, StubRead? stubs)
    {
        if (WatchHandler.Missing(view, keyspace) is { } missing)
        {
            return Refuse(missing == ReadStatus.KeyspaceDeleted ? ReadStatus.KeyspaceNotFound : missing, node.Answer(view.Progress), null);
        }

        if (request.UpTo > view.Position.Revision)
        {
            return Refuse(ReadStatus.NotYet, node.Answer(view.Progress), node.PauseProblem);
        }

        if (request.Flags == OfVersions)
        {
            return ReadVersions(view, keyspace, request);
        }

        // What was before may be what he was not to read.
        var since = request.Requirement.OnBehalf is { } principal
            ? _access.PastReadableSince(view, principal, keyspace, request.Key.Span)
            : Revision.None;
        if ((request.Flags & InKeyOrder) != 0)
        {
            return node.Role != NodeRole.Hub ? TooOld(view)
                : (request.Flags & HistoryFlags.Kept) != 0 ? KeptRowReader.ReadKept(node, view, keyspace, request, since)
                : keyspace == KeyspaceId.Catalog ? KeptRowReader.ReadDeleted(node, view, request)
                : Refuse(ReadStatus.Invalid, node.Answer(view.Progress), "Deleted keyspaces are read from the catalog.");
        }

        var skew = request.Time is { } wall ? node.Clock.SkewAt(wall) : null;
        var corrections = request.Time is null ? TimeCorrections.None : view.Corrections;
        var lead = corrections.Offset + (skew ?? TimeSpan.Zero);
        if (request.Time < corrections.LastAt || (skew is null && request.Time?.Add(lead) < node.Clock.SkewedUntil))
        {
            return Refuse(ReadStatus.Invalid, node.Answer(view.Progress), SkewedTime);
        }

        // Only the hub knows when its time was wrong. A region answers by its own log if the hub does not.
        if (request.Time is not null && node.Role != NodeRole.Hub && (request.Flags & HistoryFlags.ValuesOnly) == 0)
        {
            return TooOld(view);
        }

        if ((request.Time is { } time ? FindLast(view, time.Add(lead)) : request.UpTo ?? view.Position.Revision) is not { } from)
        {
            return node.Role == NodeRole.Hub
                ? Answer(view, new(view, request, default, 0) { Since = default, IsHub = true }, HistoryEnd.Log) with { Skew = lead }
                : TooOld(view);
        }

        var search = new Search(view, request, from, options.MaxRecords)
        {
            Since = since, IsHub = node.Role == NodeRole.Hub, Stubs = stubs,
            NamesAuthors = _access.AuthorsShown(view, request.Requirement.OnBehalf, keyspace).Include(request.Key.Span),
        };
        if (request.Limit == 0)
        {
            return Answer(view, search, HistoryEnd.More) with { Skew = lead };
        }

        return search.Run(keyspace) is not { } end ? TooOld(view, search.Oldest)
            : search.Refusal is { } refusal ? Refuse(ReadStatus.Invalid, node.Answer(view.Progress), refusal)
            : Answer(view, search, end);
    }

    private HistoryAnswer ReadVersions(View view, KeyspaceId keyspace, HistoryRequest request)
    {
        var reader = new VersionReader(view, keyspace, prefix => request.Requirement.OnBehalf is { } principal
            ? _access.PastReadableSince(view, principal, keyspace, prefix.Span)
            : Revision.None);
        reader.Read(VersionBlock.Read(request.Versions)!, Math.Min(options.MaxRecords, VersionBlock.MaxRevisions));
        return reader.LacksAny && node.Role != NodeRole.Hub ? TooOld(view) : new(
            ReadStatus.Ok, node.Answer(view.Progress), new(reader.Changes.WrittenMemory), default, default, default, HistoryEnd.Asked,
            view.Progress.Oldest, null);
    }

    /// <summary>The last revision that was committed at or before a time; null where another node may know better.</summary>
    private Revision? FindLast(View view, LogTime time)
    {
        if (time >= view.Progress.LogTime)
        {
            // A region may not have heard yet of what was committed by then.
            return node.Role == NodeRole.Hub ? view.Position.Revision : null;
        }

        var next = ChangeLog.FirstSince(view, new(time.Value + 1));
        return next > view.Progress.Oldest || next == Revision.None.Next ? new(next.Value - 1) : null;
    }

    private HistoryAnswer TooOld(View view) => TooOld(view, view.Progress.Oldest);

    private HistoryAnswer TooOld(View view, Revision oldest) =>
        Refuse(ReadStatus.TooOld, node.Answer(view.Progress), $"The change log of this node begins at revision {oldest}.")
            with { Oldest = oldest };

    private HistoryAnswer Answer(View view, Search search, HistoryEnd end) => new(
        ReadStatus.Ok, node.Answer(view.Progress), new(search.Changes.WrittenMemory), new(search.Authors.WrittenMemory),
        search.From, search.Next, end, search.Oldest, null)
    {
        CompleteFrom = search.CompleteFrom, NextKey = new(search.NextKey),
    };

    private static HistoryAnswer Refuse(ReadStatus status, AnswerContext context, string? problem) =>
        new(status, context, default, default, default, default, HistoryEnd.Unspecified, default, problem);

    /// <summary>One look back at a View.</summary>
    private sealed class Search(View view, HistoryRequest request, Revision from, int maxRecords)
    {
        private readonly bool _isPrefix = (request.Flags & HistoryFlags.Prefix) != 0;
        private readonly bool _withValues = (request.Flags & HistoryFlags.KeysOnly) == 0;

        // Bytes of large values that the answer refers to.
        private long _elsewhere;

        // Bytes of the records and bulk parts that were read.
        private long _read;

        public required Revision Since { get; init; }

        public required bool IsHub { get; init; }

        public bool NamesAuthors { get; init; }

        public StubRead? Stubs { get; init; }

        public Revision From { get; } = from;

        /// <summary>Everything behind this was looked at.</summary>
        public Revision Next { get; private set; } = from;

        /// <inheritdoc cref="HistoryAnswer.CompleteFrom"/>
        public Revision? CompleteFrom { get; private set; }

        /// <summary>The log begins later than it says if the search has met a bulk record without its parts.</summary>
        public Revision Oldest { get; private set; } = view.Progress.Oldest;

        /// <inheritdoc cref="HistoryAnswer.NextKey"/>
        public byte[] NextKey { get; private set; } = [];

        /// <summary>Not null if the first revision is too large for a caller that does not take pages.</summary>
        public string? Refusal { get; private set; }

        public ByteWriter Changes { get; } = new(1024);

        public ByteWriter Authors { get; } = new(64);

        /// <summary>Why it has no more; null where nothing was found here that the hub may have.</summary>
        public HistoryEnd? Run(KeyspaceId keyspace)
        {
            var start = From;
            if (!_isPrefix)
            {
                // A row that is there carries its last change, which need not be searched.
                using var row = view.Get(keyspace, request.Key.Span);
                if (row.Found && row.Row.Revision <= From)
                {
                    start = row.Row.Revision;
                    if (start > request.After && (start < view.Progress.Oldest || start < Since))
                    {
                        return TryTakeAuthored(keyspace, start) ? HistoryEnd.Rights : TakeRow(row.Row);
                    }
                }
            }

            return Look(keyspace, start);
        }

        /// <summary>A writer sees who made the present value, even if that was before it had its rights.</summary>
        private bool TryTakeAuthored(KeyspaceId keyspace, Revision revision)
        {
            if (!NamesAuthors || revision < view.Progress.Oldest)
            {
                return false;
            }

            using var past = view.OpenPast(keyspace);
            if (!past.Seek(revision) || past.Record.Header.Revision != revision || !view.HasChangesOf(past.Record) || !Take(past.Record))
            {
                return false;
            }

            Next = new(revision.Value - 1);
            return true;
        }

        /// <summary>What the key is today, where its record is gone, or is of before the right to read more than this.</summary>
        private HistoryEnd? TakeRow(DataRow row)
        {
            if (!IsHub && row.Revision >= Since && (request.Flags & HistoryFlags.ValuesOnly) == 0)
            {
                return null;
            }

            // Without its value the search is made again.
            if (_withValues && row.IsStub && !StateReader.Required(Stubs).TryResolve(view, request.Key.Span, ref row))
            {
                return HistoryEnd.More;
            }

            ChangeBlock.Pack(view, request.Key.Span, row, _withValues, Changes);
            Authors.WriteVarint(0);
            Authors.WriteBytes(default);
            Next = new(row.Revision.Value - 1);
            return row.Revision < Since ? HistoryEnd.Rights : IsHub ? HistoryEnd.Log : HistoryEnd.More;
        }

        private HistoryEnd? Look(KeyspaceId keyspace, Revision start)
        {
            var (found, left) = (0, maxRecords);
            using var past = view.OpenPast(keyspace);
            for (var more = past.Seek(start); more; more = past.Previous())
            {
                var revision = past.Record.Header.Revision;
                if (revision <= request.After)
                {
                    return HistoryEnd.Asked;
                }

                if (revision < Since)
                {
                    return HistoryEnd.Rights;
                }

                if (past.Record.IsBulk && BulkPage.MayChange(past.Record, request) && !view.HasChangesOf(past.Record))
                {
                    return EndAtLostParts(keyspace, revision);
                }

                found += Take(past.Record) ? 1 : 0;
                if (NextKey.Length > 0)
                {
                    return EndWithin(revision);
                }

                Next = new(revision.Value - 1);
                _read += past.Record.MutationBytes.Length;
                if (found == request.Limit || Changes.Length + _elsewhere >= Limits.MaxBatchBytes
                    || _read >= Limits.MaxReadBytes || --left == 0)
                {
                    return HistoryEnd.More;
                }
            }

            if (request.After.Next >= view.Progress.Oldest || past.IsWhole || IsHub)
            {
                return request.After.Next >= view.Progress.Oldest ? HistoryEnd.Asked : past.IsWhole ? HistoryEnd.Keyspace : TakeKept(keyspace);
            }

            // The hub goes on from here, or from the beginning.
            Next = new(view.Progress.Oldest.Value - 1);
            return From > Next ? HistoryEnd.More : null;
        }

        /// <summary>The record may have changed the keys, so older records and kept rows prove nothing.</summary>
        private HistoryEnd? EndAtLostParts(KeyspaceId keyspace, Revision revision)
        {
            (Oldest, Next) = (revision.Next, revision);
            if (!_isPrefix)
            {
                using var row = view.Get(keyspace, request.Key.Span);
                if (row.Found && row.Row.Revision == revision)
                {
                    return TakeRow(row.Row);
                }
            }

            return IsHub ? HistoryEnd.Log : From > Next ? HistoryEnd.More : null;
        }

        /// <summary>A caller that does not take pages first gets the later revisions, because it may need no more.</summary>
        private HistoryEnd EndWithin(Revision revision)
        {
            Next = revision;
            if (!request.TakesPages)
            {
                NextKey = [];
                Refusal = From > revision ? null
                    : $"Revision {revision} is a bulk transaction with more changes than this client can list. Upgrade the client or qs";
            }

            return HistoryEnd.More;
        }

        /// <summary>At the beginning of the hub's log: what the key was before it. A principal hears that if it had its present rights by then.</summary>
        private HistoryEnd TakeKept(KeyspaceId keyspace)
        {
            if (Since >= view.Progress.Oldest || keyspace == KeyspaceId.Catalog)
            {
                return HistoryEnd.Log;
            }

            CompleteFrom = KeptRows.CompleteFrom(view);
            if (!_isPrefix)
            {
                using var kept = KeptRows.Get(view, keyspace, request.Key.Span);
                if (kept.Found && kept.Row.Revision <= From && kept.Row.Revision > request.After)
                {
                    TakeRow(kept.Row);
                }
            }

            return HistoryEnd.Log;
        }

        private bool Take(in RecordView record)
        {
            if (!(record.IsBulk ? TakeBulk(record)
                : _isPrefix ? ChangeBlock.TryPackBelow(view, record, [request.Key.Memory], _withValues, Changes, ref _elsewhere)
                : ChangeBlock.TryPack(view, record, request.Key.Span, _withValues, Changes, ref _elsewhere)))
            {
                return false;
            }

            Authors.WriteVarint(view.ToWall(record.Header.LogTime).Value);
            Authors.WriteBytes(NamesAuthors ? record.Principal : default);
            return true;
        }

        private bool TakeBulk(in RecordView record)
        {
            if (!BulkPage.MayChange(record, request))
            {
                return false;
            }

            var page = BulkPage.Read(view, record, request);
            (_read, NextKey) = (_read + page.ReadBytes, page.NextKey);
            if (page.Count == 0 || (NextKey.Length > 0 && !request.TakesPages))
            {
                return false;
            }

            page.WriteTo(Changes, record.Header.Revision);
            _elsewhere += page.ElsewhereBytes;
            return true;
        }
    }
}
