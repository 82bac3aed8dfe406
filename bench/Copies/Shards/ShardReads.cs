using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Copies;

/// <summary>Eventual gets through the SDK, at the edge, at an owner and at the full copy.</summary>
internal sealed class ShardReads(ShardedNodes nodes, TimeSpan round, TimeProvider time, CancellationToken stop)
{
    /// <summary>Not the relay.</summary>
    private const string Owner = "eu-1";
    private const int Rounds = 7;

    private long _cold;

    private TimeSpan WarmUp => 4 * round;

    /// <summary>Keys that are read again and again: 2 % of all, which the cache of the edge holds.</summary>
    private int HotKeys => nodes.Values.Count / 50;

    /// <summary>A key that the edge has not read since all others, so that its cache does not have it.</summary>
    private Key NextCold() => ValueSet.KeyOf(nodes.Values.Scattered(_cold++));

    /// <summary>Brings keys into the cache of the edge, and returns them.</summary>
    public async Task<Key[]> ReadColdAsync(int count)
    {
        Key[] keys = [.. Enumerable.Range(0, count).Select(_ => NextCold())];
        foreach (var batch in keys.Chunk(200))
        {
            foreach (var (key, entry) in batch.Zip(await nodes.At(ShardedNodes.Edge).GetManyAsync(batch, ReadOptions.Eventual, stop)))
            {
                Require(entry?.Value.Span.SequenceEqual(ValueSet.ValueOf(ValueSet.NumberOf(key))) == true, key);
            }
        }

        return keys;
    }

    public async Task AbsentAsync()
    {
        const int Gets = 10_000;
        var before = await UpstreamCallsAsync();
        foreach (var keyspace in new[] { nodes.At(ShardedNodes.Edge), nodes.At(Owner) })
        {
            await Parallel.ForAsync(0, Gets, new ParallelOptions { MaxDegreeOfParallelism = 16, CancellationToken = stop }, async (i, token) =>
            {
                Key key = $"{ValueSet.KeyOf(nodes.Values.Scattered(i))}-absent";
                Require(await keyspace.GetAsync(key, ReadOptions.Eventual, token) is null, key);
            });
        }

        Console.WriteLine($"  upstream calls of the region for {Gets:N0} absent keys each at the edge and at an owner: {await UpstreamCallsAsync() - before}; for all reads before: {before}");
    }

    private async Task<double> UpstreamCallsAsync() =>
        (await Task.WhenAll(ShardedNodes.Owners.Append(ShardedNodes.Edge).Select(node => nodes.MetricAsync(node, "quicksilver_values_upstream_calls_total")))).Sum();

    public async Task MissAsync()
    {
        // Each of six owners must have answered often enough to be compiled.
        await PairsAsync(4 * WarmUp);
        var before = await SourcesAsync();
        var (miss, local) = await PairsAsync(Rounds * round);
        Console.WriteLine($"  one caller, each key at the edge and then at the full copy; {await SourcesSinceAsync(before)}");
        Console.WriteLine($"  ms, p50 and p99: miss {Percentile(miss, 50):0.000} {Percentile(miss, 99):0.000}, local get {Percentile(local, 50):0.000} {Percentile(local, 99):0.000}");
        Console.WriteLine($"  a miss takes {Percentile(miss, 50) / Percentile(local, 50):0.00} times a local get, at p50");
    }

    private async Task<(List<double> Miss, List<double> Local)> PairsAsync(TimeSpan duration)
    {
        var (edge, control) = (nodes.At(ShardedNodes.Edge), nodes.At(ShardedNodes.Control));
        List<double> miss = [], local = [];
        for (var start = time.GetTimestamp(); time.GetElapsedTime(start) < duration;)
        {
            var key = NextCold();
            miss.Add(await MillisecondsAsync(edge, key, time.GetTimestamp()));
            local.Add(await MillisecondsAsync(control, key, time.GetTimestamp()));
        }

        return (miss, local);
    }

    public async Task RatesAsync()
    {
        var shards = (await nodes.StatusAsync())[Owner].Shards!;
        Key[] owned =
        [
            .. Enumerable.Range(0, nodes.Values.Count).Select(i => ValueSet.KeyOf(nodes.Values.Scattered(i)))
                .Where(key => shards.Owned.Contains((ushort)(SlotId.Of(nodes.KeyspaceId, key.Span).Value * shards.ShardCount / Limits.SlotCount))).Take(HotKeys),
        ];
        Console.WriteLine($"  gets/s of {HotKeys:N0} keys, medians of {Rounds} rounds that alternate with the full copy");
        await CompareAsync("owned", Owner, owned);
        await CompareAsync("cached", ShardedNodes.Edge, await ReadColdAsync(HotKeys));
    }

    private async Task CompareAsync(string what, string node, Key[] keys)
    {
        var (sharded, control) = (nodes.At(node), nodes.At(ShardedNodes.Control));
        var before = await SourcesAsync(node);
        foreach (var callers in (int[])[1, 64])
        {
            await RateAsync(sharded, keys, callers, WarmUp);
            await RateAsync(control, keys, callers, WarmUp);
            List<double> own = [], full = [];
            for (var i = 0; i < Rounds; i++)
            {
                own.Add(await RateAsync(sharded, keys, callers, round));
                full.Add(await RateAsync(control, keys, callers, round));
            }

            var ratios = own.Zip(full, (one, other) => one / other).ToList();
            Console.WriteLine(
                $"  {what,-7}{callers,3} callers: {Percentile(own, 50),8:N0} against {Percentile(full, 50),8:N0}: "
                + $"{Percentile(ratios, 50):0.00}, from {ratios.Min():0.00} to {ratios.Max():0.00}");
        }

        Console.WriteLine($"  {what}: {await SourcesSinceAsync(before, node)}");
    }

    private async Task<double> RateAsync(IKeyspace keyspace, Key[] keys, int callers, TimeSpan duration)
    {
        var start = time.GetTimestamp();
        var gets = await Task.WhenAll(Enumerable.Range(0, callers).Select(_ => Task.Run(
            async () =>
            {
                var (random, count) = (new Random(), 0);
                for (; time.GetElapsedTime(start) < duration; count++)
                {
                    var key = keys[random.Next(keys.Length)];
                    Require(await keyspace.GetAsync(key, ReadOptions.Eventual, stop) is not null, key);
                }

                return count;
            },
            stop)));
        return gets.Sum() / time.GetElapsedTime(start).TotalSeconds;
    }

    /// <summary>Leaves the owners and the hub stopped.</summary>
    public async Task DeadUpstreamAsync()
    {
        var (edge, keys) = (nodes.At(ShardedNodes.Edge), await ReadColdAsync(HotKeys));
        await RateAsync(edge, keys, 1, WarmUp);
        var idle = await HitsAsync(edge, keys, missesEvery: int.MaxValue);
        foreach (var node in ShardedNodes.Owners.Append(ShardedNodes.Hub))
        {
            nodes.Pause(node);
        }

        var busy = await HitsAsync(edge, keys, missesEvery: 20);
        Console.WriteLine($"  1,000 hits/s and 50 misses/s of one client, with the owners and the hub stopped by SIGSTOP; {busy.Waiting} misses wait at the end");
        Console.WriteLine(
            $"  ms of hits, p50 and p99: without misses {Percentile(idle.Hits, 50):0.00} {Percentile(idle.Hits, 99):0.00}, "
            + $"with them {Percentile(busy.Hits, 50):0.00} {Percentile(busy.Hits, 99):0.00}");
    }

    /// <summary>A get each millisecond, whose latency counts from its intended start.</summary>
    private async Task<(List<double> Hits, int Waiting)> HitsAsync(IKeyspace edge, Key[] keys, int missesEvery)
    {
        var gets = (int)(10 * round.TotalMilliseconds);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(1), time);
        var (hits, misses, start) = (new List<Task<double>>(), new List<Task>(), time.GetTimestamp());
        for (var i = 0; i < gets; await timer.WaitForNextTickAsync(stop))
        {
            for (; i < gets && i <= time.GetElapsedTime(start).TotalMilliseconds; i++)
            {
                if ((i + 1) % missesEvery == 0)
                {
                    misses.Add(edge.GetAsync(NextCold(), ReadOptions.Eventual, end.Token).AsTask());
                }

                hits.Add(MillisecondsAsync(edge, keys[i % keys.Length], start + (i * time.TimestampFrequency / 1_000)));
            }
        }

        var result = ((await Task.WhenAll(hits)).ToList(), misses.Count(miss => !miss.IsCompleted));
        await end.CancelAsync();
        await Task.WhenAll(misses).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return result;
    }

    private async Task<double> MillisecondsAsync(IKeyspace keyspace, Key key, long start)
    {
        Require(await keyspace.GetAsync(key, ReadOptions.Eventual, stop) is not null, key);
        return time.GetElapsedTime(start).TotalMilliseconds;
    }

    private async Task<ValueSources> SourcesAsync(string node = ShardedNodes.Edge) => (await nodes.StatusAsync())[node].Shards!.Values;

    /// <summary>Shows that the gets were of the kind that was meant.</summary>
    private async Task<string> SourcesSinceAsync(ValueSources before, string node = ShardedNodes.Edge)
    {
        var now = await SourcesAsync(node);
        return $"{node} had {now.Cache - before.Cache:N0} values from its cache, {now.Owner - before.Owner:N0} from owners, "
            + $"{now.Log - before.Log:N0} from its log and {now.Upstream - before.Upstream:N0} from the upstream";
    }

    private static double Percentile(List<double> values, int percent) => values.Order().ElementAt(values.Count * percent / 100);

    private static void Require(bool isRight, Key key)
    {
        if (!isRight)
        {
            throw new InvalidOperationException($"The answer for {key} is wrong.");
        }
    }
}
