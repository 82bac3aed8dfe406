using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>Asks the upstream for values, by an eventual read. A value that is on its way already is not asked for again. Safe for concurrent use.</summary>
internal sealed class UpstreamValues(IValueSources sources, ValueCounts counts)
{
    /// <summary>Most values that are on their way, and most bytes of them. Beyond that a read is answered Overloaded.</summary>
    public const int MaxValues = 20_000, MaxBytes = 64 << 20;

    /// <summary>More than a chain of regions and relays has. It ends a read that goes round while nodes change their upstreams.</summary>
    public const byte MaxHops = 16;

    private readonly Lock _gate = new();
    private readonly Dictionary<(KeyspaceId, WantedValue), (Task<Supplied> Call, int Number)> _pending = [];
    private long _pendingBytes;

    /// <param name="Position">Of the upstream; the default if it did not answer.</param>
    private sealed record Supplied(LogPosition Position, byte[]?[] Values);

    public async Task FetchAsync(ValueFetch fetch)
    {
        var missing = fetch.Missing();
        if (missing.Count == 0 || fetch.Hops >= MaxHops)
        {
            return;
        }

        var call = new TaskCompletionSource<Supplied>(TaskCreationOptions.RunContinuationsAsynchronously);
        List<WantedValue> asked;
        List<(Task<Supplied> Call, int Number)> awaited;
        lock (_gate)
        {
            asked = [.. missing.Select(i => fetch.Wanted[i]).Distinct().Where(wanted => !_pending.ContainsKey((fetch.Keyspace, wanted)))];
            var bytes = asked.Sum(wanted => wanted.Stub.Length);
            if (_pending.Count + asked.Count > MaxValues || _pendingBytes + bytes > MaxBytes)
            {
                fetch.IsOverloaded = true;
                return;
            }

            _pendingBytes += bytes;
            for (var i = 0; i < asked.Count; i++)
            {
                _pending.Add((fetch.Keyspace, asked[i]), (call.Task, i));
            }

            awaited = missing.ConvertAll(i => _pending[(fetch.Keyspace, fetch.Wanted[i])]);
        }

        if (asked.Count > 0)
        {
            await AskAsync(fetch, asked, call).ConfigureAwait(false);
        }

        for (var i = 0; i < missing.Count; i++)
        {
            var supplied = await awaited[i].Call.ConfigureAwait(false);
            if (supplied.Values[awaited[i].Number] is not { } value || !fetch.TryTake(missing[i], value, ValueSource.Upstream))
            {
                fetch.OnLacked(supplied.Position);
            }
        }
    }

    private async Task AskAsync(ValueFetch fetch, List<WantedValue> asked, TaskCompletionSource<Supplied> call)
    {
        var supplied = new Supplied(default, new byte[asked.Count][]);
        try
        {
            var request = new GetManyRequest(new(ReadConsistency.Eventual, default, default, false), ReadBlocks.PackKeys(asked.ConvertAll(wanted => wanted.Key)))
            {
                Hops = (byte)(fetch.Hops + 1),
            };
            counts.AddUpstreamCall();
            if (await sources.AskUpstreamAsync(fetch.Keyspace, request).ConfigureAwait(false) is { } answer)
            {
                // Without rows the position still tells: the keyspace may have been deleted.
                supplied = supplied with { Position = answer.Context.Position };
                Unpack(answer, asked, answer.Context.Position.History == fetch.Position.History, supplied.Values);
            }
        }
        catch (MalformedDataException)
        {
            // What was read before counts, because each value is checked.
        }
        finally
        {
            lock (_gate)
            {
                asked.ForEach(wanted => _pending.Remove((fetch.Keyspace, wanted)));
                _pendingBytes -= asked.Sum(wanted => wanted.Stub.Length);
            }

            call.SetResult(supplied);
        }
    }

    private void Unpack(GetManyAnswer answer, List<WantedValue> asked, bool isSameHistory, byte[]?[] values)
    {
        var reader = new ByteReader(answer.Rows.Span);
        if (answer.Status != ReadStatus.Ok || reader.ReadCount(Limits.MaxKeysPerRead, "the number of rows") != asked.Count)
        {
            return;
        }

        for (var i = 0; i < asked.Count; i++)
        {
            if (ReadBlocks.ReadRow(ref reader, out var row) != RowState.Found || row.IsReference)
            {
                continue;
            }

            if (asked[i].Stub.Matches(row.Value))
            {
                values[i] = row.Value.ToArray();
            }
            else if (isSameHistory && row.Revision == asked[i].Revision)
            {
                counts.AddMismatch();
            }
        }
    }
}
