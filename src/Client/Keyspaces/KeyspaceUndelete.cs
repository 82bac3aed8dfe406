using System.Text;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>
/// Copies the rows that the hub has kept of a deleted keyspace into one that exists, with ordinary transactions. It overwrites no key, so a run that was interrupted
/// can be repeated.
/// </summary>
internal sealed class KeyspaceUndelete(QuicksilverClient client, KeyspaceName name, KeyspaceName into)
{
    private static readonly ReadOptions s_existing = ReadOptions.Linearizable with { WithLargeValues = false };

    private readonly IKeyspace _target = client.Keyspace(into.Value);
    private Revision? _deletedAt;

    /// <param name="Large">Null for a value that is in the row.</param>
    private sealed record OldRow(Key Key, byte[] Value, byte[] Metadata, LogTime ExpiresAt, ValueReference? Large);

    public async ValueTask<UndeleteResult> RunAsync(IProgress<long>? progress, CancellationToken cancellation)
    {
        var (catalog, _) = await ReadAsync([], limit: 0, cancellation).ConfigureAwait(false);
        if (await client.Catalog.FindAsync(into.Value, ReadOptions.Linearizable, cancellation).ConfigureAwait(false) is null)
        {
            await client.Catalog.CreateAsync(into.Value, ReadSettings(catalog[0].Value), cancellation).ConfigureAwait(false);
        }

        var (restored, existing) = (0L, 0L);
        for (byte[] start = []; ;)
        {
            // A page fits a transaction: it ends after the row that reaches a megabyte.
            var (rows, hasMore) = await ReadAsync(start, Limits.MaxConditions, cancellation).ConfigureAwait(false);
            foreach (var part in rows.Where(row => row.Large is not null).Chunk(1).Append([.. rows.Where(row => row.Large is null)]))
            {
                var (put, found) = await PutAsync(part, cancellation).ConfigureAwait(false);
                (restored, existing) = (restored + put, existing + found);
            }

            progress?.Report(restored + existing);
            if (!hasMore)
            {
                return new(_deletedAt!.Value, restored, existing);
            }

            start = [.. rows[^1].Key.Span, 0];
        }
    }

    private static KeyspaceSettings ReadSettings(byte[] bytes)
    {
        var reader = new ByteReader(bytes);
        return KeyspaceSettingsFormat.Read(ref reader);
    }

    private async ValueTask<(int Put, int Existing)> PutAsync(OldRow[] rows, CancellationToken cancellation)
    {
        while (rows.Length > 0)
        {
            var present = await _target.GetManyAsync([.. rows.Select(row => row.Key)], s_existing, cancellation).ConfigureAwait(false);
            var mutations = new List<Mutation>();
            foreach (var row in rows.Where((_, i) => present[i] is null))
            {
                TimeSpan? left = row.ExpiresAt == LogTime.None ? null : TimeSpan.FromMilliseconds(row.ExpiresAt.Value - client.Requests.Time.GetUtcNow().ToUnixTimeMilliseconds());
                if (!(left <= TimeSpan.Zero))
                {
                    mutations.Add(Mutation.Put(row.Key, row.Large is { } large ? await ReadValueAsync(row.Key, large, cancellation).ConfigureAwait(false) : row.Value, row.Metadata, left));
                }
            }

            if (mutations.Count == 0
                || (await _target.CommitAsync([.. mutations.Select(put => Condition.Absent(put.Key))], mutations, cancellation: cancellation)
                    .ConfigureAwait(false)).Status != CommitStatus.ConditionFailed)
            {
                return (mutations.Count, present.Count(entry => entry is not null));
            }
        }

        return default;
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
