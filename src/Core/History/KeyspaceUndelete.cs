using System.Text;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Copies the rows that the hub has kept of a deleted keyspace into one that exists: at one revision if they fit, and else in batches.
/// It overwrites no key, so a run that was interrupted can be repeated.
/// </summary>
internal sealed class KeyspaceUndelete(QuicksilverClient client, KeyspaceName name, KeyspaceName into)
{
    /// <summary>Of one transaction, whose keys other writers create meanwhile.</summary>
    private const int MaxAttempts = 10;

    private static readonly ReadOptions s_existing = ReadOptions.Linearizable with { WithLargeValues = false };

    private readonly IKeyspace _target = client.Keyspace(into.Value);
    private Revision? _deletedAt;
    private long _restored;
    private long _existing;

    /// <param name="Large">Null for a value that is in the row.</param>
    private sealed record OldRow(Key Key, byte[] Value, byte[] Metadata, LogTime ExpiresAt, ValueReference? Large);

    public async ValueTask<UndeleteResult> RunAsync(IProgress<long>? progress, CancellationToken cancellation)
    {
        var (catalog, _) = await ReadAsync([], limit: 0, cancellation).ConfigureAwait(false);

        // Below feature level 10 readers see the empty keyspace, so it is created as late as possible.
        var (rows, hasMore) = await ReadAsync([], Limits.MaxKeysPerRead, cancellation).ConfigureAwait(false);
        var mark = new LoadMark(_target, default, LoadKind.Undelete);
        var isNew = await client.Catalog.FindAsync(into.Value, ReadOptions.Linearizable, cancellation).ConfigureAwait(false) is null;
        if (isNew)
        {
            await mark.CreateKeyspaceAsync(new(client), ReadSettings(catalog[0].Value), cancellation).ConfigureAwait(false);
        }

        var settings = new ListSettings
        {
            IfTooLarge = BatchReason.FirstLoad, BatchRows = Limits.MaxConditions, WritesEarly = true, Commit = CommitAbsentAsync,
            BeforeBatches = () => mark.BeginAsync(cancellation),
        };
        var list = new ListWriter(_target, settings, cancellation);
        await using var closing = list.ConfigureAwait(false);
        try
        {
            for (var done = 0L; ;)
            {
                await AddAsync(list, rows, cancellation).ConfigureAwait(false);
                progress?.Report(done += rows.Count);
                if (!hasMore)
                {
                    break;
                }

                (rows, hasMore) = await ReadAsync([.. rows[^1].Key.Span, 0], Limits.MaxKeysPerRead, cancellation).ConfigureAwait(false);
            }

            await list.WriteAsync().ConfigureAwait(false);
        }
        catch (Exception e) when ((list.Written > 0 || mark.IsMarked) && e is QuicksilverException or OperationCanceledException)
        {
            throw list.Interrupted(e, "undelete", mark.Advice ?? "Run it again for the rest.");
        }

        var isWhole = mark.IsMarked || (!isNew && list.Transactions <= 1);
        await mark.EndAsync(cancellation).ConfigureAwait(false);
        return new(_deletedAt!.Value, _restored, _existing) { Transactions = list.Transactions, IsAtomicForTables = isWhole };
    }

    private static KeyspaceSettings ReadSettings(byte[] bytes)
    {
        var reader = new ByteReader(bytes);
        return KeyspaceSettingsFormat.Read(ref reader);
    }

    private async Task AddAsync(ListWriter list, List<OldRow> rows, CancellationToken cancellation)
    {
        foreach (var row in await KeepAbsentAsync(rows, row => row.Key, cancellation).ConfigureAwait(false))
        {
            DateTimeOffset? expires = row.ExpiresAt == LogTime.None ? null : DateTimeOffset.FromUnixTimeMilliseconds(row.ExpiresAt.Value);
            if (!(expires <= client.Requests.Time.GetUtcNow()))
            {
                var value = row.Large is { } large ? await ReadValueAsync(row.Key, large, cancellation).ConfigureAwait(false) : row.Value;
                await list.AddAsync(new(Mutation.Put(row.Key, value, row.Metadata)) { IfRevision = Revision.None, Expires = expires })
                    .ConfigureAwait(false);
            }
        }
    }

    /// <summary>Counts the others as existing.</summary>
    private async Task<List<T>> KeepAbsentAsync<T>(IEnumerable<T> items, Func<T, Key> keyOf, CancellationToken cancellation)
    {
        var absent = new List<T>();
        foreach (var page in items.Chunk(Limits.MaxKeysPerRead))
        {
            var present = await _target.GetManyAsync([.. page.Select(keyOf)], s_existing, cancellation).ConfigureAwait(false);
            absent.AddRange(page.Where((_, i) => present[i] is null));
            Interlocked.Add(ref _existing, present.Count(entry => entry is not null));
        }

        return absent;
    }

    /// <summary>Leaves out the keys that another writer has created since they were read.</summary>
    private async ValueTask<CommitResult> CommitAbsentAsync(
        IReadOnlyCollection<Condition> conditions, IReadOnlyCollection<Mutation> puts, WriteOptions options, CancellationToken cancellation)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var result = await _target.CommitAsync(conditions, puts, options, cancellation).ConfigureAwait(false);
            if (result.Status != CommitStatus.ConditionFailed)
            {
                Interlocked.Add(ref _restored, puts.Count);
                return result;
            }

            puts = await KeepAbsentAsync(puts, put => put.Key, cancellation).ConfigureAwait(false);
            conditions = [.. puts.Select(put => Condition.Absent(put.Key))];
            if (puts.Count == 0)
            {
                return result with { Status = CommitStatus.Unchanged };
            }
        }

        throw new QuicksilverException(
            QuicksilverErrorCode.Overloaded,
            $"Other writers keep creating the same keys in keyspace '{into}'. Stop them, and run it again.",
            WriteOutcome.NotCommitted);
    }

    private async ValueTask<byte[]> ReadValueAsync(Key key, ValueReference reference, CancellationToken cancellation)
    {
        var value = new byte[reference.LengthBytes];
        for (var part = 0; part < reference.PartCount; part++)
        {
            var partKey = ValueKeys.PartOf(reference.Id, part);
            var (parts, _) = await ReadAsync(partKey.Span.ToArray(), limit: 1, cancellation).ConfigureAwait(false);
            if (parts is not [var row] || row.Key != partKey || !row.Value.AsSpan().TryCopyTo(value.AsSpan(part * reference.PartBytes)))
            {
                break;
            }
        }

        return ChainHash.DigestOf(value) == reference.Hash
            ? value
            : throw new QuicksilverException(QuicksilverErrorCode.Damaged, $"The large value of '{key}' in the deleted keyspace '{name}' is damaged. Write that key, and run this again for the others.");
    }

    private async ValueTask<(List<OldRow> Rows, bool HasMore)> ReadAsync(byte[] start, int limit, CancellationToken cancellation)
    {
        var answer = await client.ReadAsync(
            node => node.HistoryAsync(
                KeyspaceId.Catalog,
                new(client.SessionState.Require(ReadOptions.Linearizable), new(Encoding.ASCII.GetBytes(name.Value)), HistoryFlags.DeletedKeyspace, _deletedAt, Revision.None, limit)
                {
                    Start = new(start),
                }),
            ReadOptions.Linearizable, client.Requests.Begin(), cancellation).ConfigureAwait(false);
        if (answer.Status != ReadStatus.Ok)
        {
            throw ReadErrorMapper.ToException(answer.Status, answer.Context, answer.Problem, name.Value);
        }

        _deletedAt = answer.End != HistoryEnd.Log
            ? answer.From
            : throw new QuicksilverException(
                QuicksilverErrorCode.TooOld, $"The hub has no deleted keyspace '{name}': none was deleted within its retention. Check the name, or restore a backup.");
        return (Unpack(answer.Changes), answer.End == HistoryEnd.More);
    }

    private static List<OldRow> Unpack(Payload block)
    {
        var rows = new List<OldRow>();
        for (var reader = new ByteReader(block.Span); reader.Remaining > 0;)
        {
            reader.ReadVarint();
            reader.ReadCount(1, "the number of changes");
            var key = Key.From(ReadBlocks.ReadKey(ref reader));
            ReadBlocks.ReadChange(ref reader, out var row);
            rows.Add(new(key, row.IsReference ? [] : row.Value.ToArray(), row.Metadata.ToArray(), row.ExpiresAt, row.IsReference ? row.Reference : null));
        }

        return rows;
    }
}
