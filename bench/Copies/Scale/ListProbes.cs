using System.Collections.Concurrent;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using static Quicksilver.Copies.ScaleCluster;

namespace Quicksilver.Copies;

/// <summary>What other users of a cluster feel of a list: reads, a kill switch in another keyspace, and small writes.</summary>
internal sealed class ListProbes(ScaleCluster cluster, QuicksilverClient hub, QuicksilverClient region, CancellationToken stop)
{
    public const string Switches = "switches";

    private const int Callers = 64;

    /// <summary>Writes a key at the hub, and returns its revision when the region has it, and so all earlier writes.</summary>
    public async Task<Revision> LevelAsync()
    {
        var put = await hub.Keyspace(Switches).PutAsync("level", "", cancellation: stop);
        while ((await region.Keyspace(Switches).GetAsync("level", ReadOptions.Eventual, stop))?.Revision != put.Revision)
        {
            await Task.Delay(10, stop);
        }

        return put.Revision;
    }

    /// <summary>
    /// Milliseconds during some work, until the region has all of it: 200 gets a second of the list at each node, and 10 flips a second,
    /// each from the call at the hub until a table in the region has it.
    /// </summary>
    public async Task<List<(string Name, double Value)>> DuringAsync(Func<Task> work, string keyspace, int keys)
    {
        await using var table = await region.Keyspace(Switches).OpenTableAsync<string>(cancellation: stop);
        var until = Task.Run(async () => { await work(); await LevelAsync(); }, stop);
        var all = await Task.WhenAll(
            MeasureAsync("get at the hub", 200, i => GetAsync(hub, i)), MeasureAsync("get in the region", 200, i => GetAsync(region, i)),
            MeasureAsync("kill switch", 10, FlipAsync));
        return [.. all.SelectMany(figures => figures)];

        async Task GetAsync(QuicksilverClient client, long i) =>
            await client.Keyspace(keyspace).GetAsync(JsonRows.Key(i * 7_919 % keys), ReadOptions.Eventual, stop);

        // Not WaitForAsync, which may ask the hub.
        async Task FlipAsync(long i)
        {
            var arrived = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var put = await hub.Keyspace(Switches).PutAsync("checkout", $"{i}", cancellation: stop);
            using var listener = table.OnChange(_ => Check());
            Check();
            await arrived.Task.WaitAsync(stop);

            void Check() => _ = table.Current.Revision >= put.Revision && arrived.TrySetResult();
        }

        async Task<(string, double)[]> MeasureAsync(string name, int rate, Func<long, Task> call)
        {
            var times = new ConcurrentBag<double>();
            var (median, p99) = await cluster.LatencyAsync(rate, async i => times.Add(1e3 * await TimeAsync(() => call(i))), until);
            return [($"{name}, p50", median), ($"{name}, p99", p99), ($"{name}, longest", Math.Max(p99, times.Max()))];
        }
    }

    /// <summary>The median milliseconds of a put by one caller, and the puts a second of many callers.</summary>
    public async Task<(double Milliseconds, double Rate)> SmallWritesAsync(int puts)
    {
        var (times, value) = (new List<double>(), new byte[100]);
        async Task PutAsync(int i) => await hub.Keyspace(Keyspace).PutAsync($"k{i % 1_000}", value, cancellation: stop);
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = Callers, CancellationToken = stop };
        var seconds = await TimeAsync(() => Parallel.ForAsync(0, puts, parallel, async (i, _) => await PutAsync(i)));
        while (times.Count < puts / 50)
        {
            times.Add(1e3 * await TimeAsync(() => PutAsync(times.Count)));
        }

        return (times.Order().ElementAt(times.Count / 2), puts / seconds);
    }
}
