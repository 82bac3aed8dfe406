using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>
/// Asks the upstream for the values behind stubs, by an eventual read that names the stubs. <see cref="DownstreamValues"/> answers it.
/// Safe for concurrent use.
/// </summary>
internal sealed class UpstreamValues
{
    /// <summary>More than a chain of regions and relays has. It ends a read that goes round while nodes change their upstreams.</summary>
    public const byte MaxHops = 16;

    private readonly IValueSources _sources;
    private readonly ValueCounts _counts;
    private readonly Outage _outage;
    private readonly SharedFetches _shared;

    public UpstreamValues(IValueSources sources, ValueCounts counts, TimeProvider time)
    {
        (_sources, _counts, _outage) = (sources, counts, new(time));
        _shared = new(AskAsync);
    }

    public Task FetchAsync(ValueFetch fetch) => fetch.HasMissing && fetch.Hops < MaxHops ? _shared.FetchAsync(fetch) : Task.CompletedTask;

    private async Task AskAsync(ValueFetch fetch)
    {
        var keys = ReadBlocks.PackKeys([.. fetch.Wanted.Select(wanted => wanted.Key)]);
        var request = new GetManyRequest(new(ReadConsistency.Eventual, default, default, false), keys)
        {
            Hops = (byte)(fetch.Hops + 1), Stubs = FetchBlocks.PackStubs(fetch.Wanted), IsBulk = !fetch.FillsCache,
        };
        _counts.AddUpstreamCall();
        var answer = await _sources.AskUpstreamAsync(fetch.Keyspace, request).ConfigureAwait(false);
        if (answer is null || answer.Status is ReadStatus.Unavailable or ReadStatus.ValueUnavailable)
        {
            _outage.OnFailure(fetch);
        }
        else
        {
            _outage.OnAnswer();
            fetch.IsOverloaded = answer.Status == ReadStatus.Overloaded;
        }

        try
        {
            if (answer?.Status == ReadStatus.Ok)
            {
                Unpack(answer, fetch);
            }
        }
        catch (MalformedDataException)
        {
            // What was read before counts, because each value is checked.
        }

        // Without rows the position still tells: the keyspace may have been deleted.
        if (answer is not null && fetch.HasMissing)
        {
            fetch.OnLacked(answer.Context.Position);
        }
    }

    private void Unpack(GetManyAnswer answer, ValueFetch fetch)
    {
        var reader = new ByteReader(answer.Rows.Span);
        if (reader.ReadCount(Limits.MaxKeysPerRead, "the number of rows") != fetch.Wanted.Count)
        {
            return;
        }

        var isSameHistory = answer.Context.Position.History == fetch.Position.History;
        for (var i = 0; i < fetch.Wanted.Count; i++)
        {
            var state = ReadBlocks.ReadRow(ref reader, out var row);
            fetch.IsWorthRetry |= state == RowState.AskAgain;
            if (state == RowState.Found && !row.IsReference && !fetch.TryTake(i, row.Value.ToArray(), ValueSource.Upstream)
                && isSameHistory && row.Revision == fetch.Wanted[i].Revision)
            {
                _counts.AddMismatch();
            }
        }
    }
}
