using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Load;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Storage;

namespace Quicksilver.Copies;

/// <summary>
/// The hit rate of the edge in a steady state, which takes millions of reads. So they run in this process, on a copy of the edge's data directory: stubs,
/// apply, <see cref="StubRead"/> and <see cref="ValueCache"/> are the product's, and this type stands in for the owners.
/// </summary>
internal sealed class HitRates : IValueSources
{
    private const double Skew = 0.99;

    private static readonly Workload[] Workloads =
    [
        new("large site: 20 % in use", CacheShare: 0.25, InUse: 0.2, NewKeyEvery: 214, WriteEvery: 0, WarmUp: 5),
        new("Zipf over all keys, 1 % writes", CacheShare: 0.1, InUse: 1, NewKeyEvery: 0, WriteEvery: 100, WarmUp: 1),
        new("large site: 20 % in use", CacheShare: 0.1, InUse: 0.2, NewKeyEvery: 214, WriteEvery: 0, WarmUp: 2),
        new("small site: 1 % in use", CacheShare: 0.1, InUse: 0.01, NewKeyEvery: 4_300, WriteEvery: 0, WarmUp: 0.5),
    ];

    private readonly NodeStore _store;
    private readonly KeyspaceId _keyspace;
    private readonly ValueResolver _resolver;
    private readonly ApplyBatch _batch;
    private readonly int[] _versions;

    /// <param name="InUse">The part of the keys that is read, by Zipf's law.</param>
    /// <param name="NewKeyEvery">After so many reads a key that is not in use takes the place of a random one; 0 for never.</param>
    /// <param name="WriteEvery">After so many reads a key is written, which is chosen as for a read; 0 for never.</param>
    /// <param name="WarmUp">Reads before those that count, in multiples of the number of values.</param>
    private sealed record Workload(string Name, double CacheShare, double InUse, int NewKeyEvery, int WriteEvery, double WarmUp);

    private HitRates(NodeStore store, KeyspaceId keyspace, int count)
    {
        (_store, _keyspace, _versions) = (store, keyspace, new int[count]);
        _resolver = new(store, this, TimeProvider.System);
        _batch = new(store);
    }

    /// <summary>Ends all nodes.</summary>
    public static async Task MeasureAsync(ShardedNodes nodes, CancellationToken stop)
    {
        await nodes.KillAllAsync();
        Console.WriteLine($"  not over the network: the product's read path and cache in this process, on the data of the edge, without the row cache; Zipf {Skew} within the keys in use");
        await Parallel.ForEachAsync(Workloads.Index(), stop, async (numbered, token) =>
        {
            var (workload, path) = (numbered.Item, $"{nodes.DataOf(ShardedNodes.Edge)}.{numbered.Index}");
            Copy(new(nodes.DataOf(ShardedNodes.Edge)), path);
            using var directory = DataDirectory.Take(path);
            using var store = NodeStore.Open(directory, new()
            {
                Node = NodeId.Parse(ShardedNodes.Edge), Region = RegionName.Parse(ShardedNodes.Region), HasRaftLog = false, BlockCacheBytes = 512L << 20,
                HotRows = 0, CacheBytes = nodes.Values.BytesOf(workload.CacheShare),
            });
            var (first, second) = await new HitRates(store, nodes.KeyspaceId, nodes.Values.Count).RunAsync(workload, nodes.Values, token);
            Console.WriteLine(
                $"  {workload.Name,-31} cache {100 * workload.CacheShare:0} %: {(first + second) / 2,5:0.0} % hits; "
                + $"halves {first:0.0} and {second:0.0}, after {workload.WarmUp * nodes.Values.Count:N0} reads");
        });
    }

    private static void Copy(DirectoryInfo from, string to)
    {
        DataDirectory.CreatePrivate(to);
        foreach (var file in from.EnumerateFiles())
        {
            file.CopyTo(Path.Combine(to, file.Name));
        }

        foreach (var below in from.EnumerateDirectories().Where(below => below.Name != "cache"))
        {
            Copy(below, Path.Combine(to, below.Name));
        }
    }

    /// <returns>The hits, %, in each half of as many reads as there are values.</returns>
    private async Task<(double First, double Second)> RunAsync(Workload workload, ValueSet values, CancellationToken stop)
    {
        var random = new Random(1);
        var next = (int)(workload.InUse * values.Count);
        var inUse = Enumerable.Range(0, next).Select(i => values.Scattered(i)).ToArray();
        var (zipf, reads) = (new Zipf(inUse.Length, Skew), 0L);
        await HitsAsync((int)(workload.WarmUp * values.Count));
        return (await HitsAsync(values.Count / 2), await HitsAsync(values.Count / 2));

        async Task<double> HitsAsync(int count)
        {
            var before = _resolver.Counts.Of(ValueSource.Cache);
            for (var i = 0; i < count; i++)
            {
                stop.ThrowIfCancellationRequested();
                await ReadAsync(ValueSet.KeyOf(inUse[zipf.Next(random)]), stop);
                reads++;
                if (workload.NewKeyEvery > 0 && reads % workload.NewKeyEvery == 0)
                {
                    inUse[random.Next(inUse.Length)] = values.Scattered(next++);
                }

                if (workload.WriteEvery > 0 && reads % workload.WriteEvery == 0)
                {
                    Write(inUse[zipf.Next(random)]);
                }
            }

            return 100.0 * (_resolver.Counts.Of(ValueSource.Cache) - before) / count;
        }
    }

    /// <summary>As a node answers a get.</summary>
    private async ValueTask ReadAsync(Key key, CancellationToken stop)
    {
        var read = new StubRead(_resolver, new(_keyspace));
        while (!TryRead(read, key))
        {
            if (!await read.FetchAsync(isPaused: false, stop))
            {
                throw new InvalidOperationException(read.Refusal.Problem);
            }
        }
    }

    private bool TryRead(StubRead read, Key key)
    {
        using var current = _store.AcquireView();
        return read.Run(current, (view, stubs) =>
        {
            using var get = MultiGet.Rent();
            get.Clear();
            get.Add(_keyspace, key.Span);
            get.Execute(view);
            return get.TryGetRow(0, out var row) && row.IsStub
                ? stubs!.TryResolve(view, key.Span, ref row)
                : throw new InvalidOperationException($"The edge has no stub for {key}.");
        });
    }

    private void Write(int number)
    {
        var mutations = new ByteWriter();
        mutations.WriteVarint(1);
        MutationFormat.Write(mutations, Mutation.Put(ValueSet.KeyOf(number), ValueSet.ValueOf(number, ++_versions[number])));
        var now = _store.Progress.LogTime;
        _batch.Begin();
        _batch.Append(_keyspace, now, new(now, 1, (ulong)_batch.Revision.Next.Value), default, default, mutations.WrittenSpan);
        _batch.Commit();
    }

    public ValueTask<FetchAnswer?> AskOwnerAsync(ShardCopy copy, FetchRequest request)
    {
        byte[]?[] values = [.. FetchBlocks.ReadWanted(request.Wanted).Select(wanted => ValueSet.NumberOf(wanted.Key)).Select(number => ValueSet.ValueOf(number, _versions[number]))];
        return ValueTask.FromResult<FetchAnswer?>(new(request.Position, FetchBlocks.PackValues(values), CopyState.Complete));
    }

    public ValueTask<GetManyAnswer?> AskUpstreamAsync(KeyspaceId keyspace, GetManyRequest request) => ValueTask.FromResult<GetManyAnswer?>(null);

    public void KeepLinks(IEnumerable<NodeId> owners)
    {
        // There are none.
    }

    public void OnBehind()
    {
        // It never is.
    }
}
