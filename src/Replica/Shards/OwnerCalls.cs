using System.Collections.Concurrent;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>Asks the owners of shards for values: one call for each shard, and the next owner as soon as one is slow or lacks a value. Safe for concurrent use.</summary>
internal sealed class OwnerCalls(NodeId self, IValueSources sources, ValueCounts counts, TimeProvider time)
{
    /// <summary>After this time the next owner is asked too.</summary>
    public static readonly TimeSpan HedgeAfter = TimeSpan.FromMilliseconds(20);

    /// <summary>For how long an owner that was slow is asked last, unless it answers before.</summary>
    private static readonly TimeSpan SilentFor = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<NodeId, long> _silentSince = new();
    private readonly ConcurrentDictionary<NodeId, Outage> _outages = new();

    /// <summary>Differs among the nodes of a region, so that they share the copies of a shard.</summary>
    private readonly int _turn = self.Value.Sum(letter => letter);

    /// <summary>Fetches what is missing and the owners of a layout have.</summary>
    public Task FetchAsync(ValueFetch fetch, ShardLayout layout) => Task.WhenAll(
        fetch.Missing().GroupBy(i => layout.ShardOf(SlotId.Of(fetch.Keyspace, fetch.Wanted[i].Key.Span))).Select(shard => FetchAsync(fetch, layout, shard.Key, [.. shard])));

    private async Task FetchAsync(ValueFetch fetch, ShardLayout layout, int shard, List<int> numbers)
    {
        var owners = layout.Owners[shard];

        // In a cache-only region an owner asks the upstream for the other nodes, but not for an owner, nor for a relay that may
        // be that upstream.
        var isLocal = fetch.IsForDownstream || (layout.IsCacheOnly && owners.Contains(self));
        var order = owners.Select((_, i) => owners[(i + _turn + shard) % owners.Count]).Where(owner => owner != self).OrderBy(IsSilent).ToList();
        var calls = new List<Task>();
        foreach (var owner in order)
        {
            var call = CallAsync(fetch, new(new(fetch.Keyspace, (ushort)shard), owner), numbers.FindAll(fetch.IsMissing), isLocal);
            calls.Add(call);
            if (!call.IsCompleted && owner != order[^1])
            {
                await call.WaitAsync(HedgeAfter, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!call.IsCompleted)
                {
                    _silentSince[owner] = time.GetTimestamp();
                }
            }

            if (!numbers.Exists(fetch.IsMissing))
            {
                return;
            }
        }

        while (calls.Count > 0 && numbers.Exists(fetch.IsMissing))
        {
            calls.Remove(await Task.WhenAny(calls).ConfigureAwait(false));
        }
    }

    private bool IsSilent(NodeId owner) => _silentSince.TryGetValue(owner, out var since) && time.GetElapsedTime(since) < SilentFor;

    private async Task CallAsync(ValueFetch fetch, ShardCopy copy, List<int> numbers, bool isLocal)
    {
        if (numbers.Count == 0)
        {
            return;
        }

        var request = new FetchRequest(fetch.Position, FetchBlocks.PackWanted(numbers.ConvertAll(i => fetch.Wanted[i])))
        {
            IsLocal = isLocal, IsBulk = !fetch.FillsCache,
        };
        var outage = _outages.GetOrAdd(copy.Node, static (_, clock) => new(clock), time);
        if (await sources.AskOwnerAsync(copy, request).ConfigureAwait(false) is not { } answer || !TryRead(answer, numbers.Count, out var values))
        {
            _silentSince[copy.Node] = time.GetTimestamp();
            outage.OnFailure(fetch);
            return;
        }

        outage.OnAnswer();
        if (answer.State == CopyState.Filling)
        {
            _silentSince[copy.Node] = time.GetTimestamp();
        }
        else
        {
            _silentSince.TryRemove(copy.Node, out _);
        }

        for (var i = 0; i < values.Length; i++)
        {
            if (values[i] is not { } value)
            {
                fetch.OnLacked(answer.Position);
            }
            else if (!fetch.TryTake(numbers[i], value, ValueSource.Owner))
            {
                counts.AddMismatch();
            }
        }
    }

    private static bool TryRead(FetchAnswer answer, int count, out byte[]?[] values)
    {
        try
        {
            values = FetchBlocks.ReadValues(answer.Values, count);
            return true;
        }
        catch (MalformedDataException)
        {
            values = [];
            return false;
        }
    }
}
