using System.Globalization;
using Quicksilver.Load;
using Quicksilver.Peers.Results;

namespace Quicksilver.Peers.Reads;

/// <summary>
/// Reads of each peer in turn, the same keys and the same driver. All peers are filled once and run to the end, so the two halves of a pair are
/// seconds apart; what the idle ones take of the machine is in the table. Reads beside writes come last, because writes change the stores.
/// </summary>
/// <param name="isOfApi">Quicksilver's own protocols beside each other, and etcd.</param>
/// <param name="writesPerSecond">Of the cell <c>mixed</c>.</param>
internal sealed class ReadsBench(BenchOptions options, bool isOfApi, int writesPerSecond, TimeProvider time)
{
    private const double Skew = 0.99;
    private const string Mixed = "mixed";

    private static readonly string[] UsualCells = ["get-1", "get-64", "get-256", "many-16", "many-zipf-16", Mixed];
    private static readonly string[] UsualPeers = ["quicksilver", "redis", "garnet", "quicksilver-tls", "redis-tls", "quicksilver-certificate"];
    private static readonly string[] ApiPeers = ["quicksilver", "etcd", "http", "grpc"];

    private readonly List<(string Name, IReadPeer Peer)> _peers = [];
    private readonly List<MeasuredRead> _reads = [];
    private readonly List<MixedReads> _mixed = [];
    private readonly Zipf _zipf = new(options.Keys, Skew);
    private int _seed;

    private List<int> Processes => [.. _peers.SelectMany(peer => peer.Peer.Processes).Distinct()];

    /// <summary>Measures, and prints tables.</summary>
    public async Task<Outcome> RunAsync(CancellationToken stop)
    {
        var usual = isOfApi ? ApiPeers : UsualPeers;
        var names = options.Peers(usual, [.. UsualPeers.Union(ApiPeers).Except(usual), "nats", "other-tls", "other-certificate"]);
        var wanted = options.Cells.Count > 0 ? options.Cells : isOfApi ? UsualCells[..^1] : UsualCells;
        var cells = wanted.Except([Mixed]).Select(name => CellName.Parse(name, "get", "many", "many-zipf")).ToList();
        var written = wanted.Contains(Mixed) ? names.FindAll(name => name is "quicksilver" or "other") : [];
        if (written.Count == 0 && options.Cells.Contains(Mixed))
        {
            throw new UsageException("--cells has 'mixed', which is measured of quicksilver and other; add one of them to --only.");
        }

        var keys = new ReadKeys(options.Keys);
        await using var clusters = new ReadClusters(options, keys, time);
        try
        {
            foreach (var name in names)
            {
                await StartAsync(name, keys, clusters, stop);
            }

            await SettleAsync(_peers, stop);
            for (var round = 1; round <= options.Rounds; round++)
            {
                foreach (var cell in cells)
                {
                    await InTurnAsync(cell, round, stop);
                }
            }

            foreach (var name in written)
            {
                await MixedAsync(name, await clusters.OfAsync(name, stop), stop);
            }
        }
        finally
        {
            foreach (var (_, peer) in _peers)
            {
                await peer.DisposeAsync();
            }
        }

        _peers.ForEach(peer => Console.WriteLine($"{peer.Name}: {peer.Peer.Way}"));
        return new(
            ReadsReport.Write(_reads, _mixed, writesPerSecond),
            _reads.Sum(read => read.Cell.Errors) + _mixed.Sum(mixed => mixed.Alone.Cell.Errors + mixed.Mixed.Cell.Errors + mixed.Writes.Errors));
    }

    private async Task StartAsync(string name, ReadKeys keys, ReadClusters clusters, CancellationToken stop)
    {
        var start = time.GetTimestamp();
        IReadPeer peer = name switch
        {
            "redis" or "redis-tls" or "garnet" => new RedisReader(name, keys, time),
            "etcd" => new EtcdReader(keys, time),
            "nats" => new NatsReader(keys, time),
            "http" or "grpc" => new ApiReader(await clusters.OfAsync(name, stop), keys, isGrpc: name == "grpc"),
            _ => new QuicksilverReader(await clusters.OfAsync(name, stop), hasCredentials: PeerKind.Variant(name) == "tls"),
        };
        _peers.Add((name, peer));
        await peer.StartAsync(Directory.CreateDirectory(Path.Combine(options.Data, name)).FullName, stop);
        await SayAsync($"{name}: filled after {time.GetElapsedTime(start).TotalSeconds:0} s, processes {string.Join(' ', peer.Processes)}");
    }

    private async Task SettleAsync(List<(string Name, IReadPeer Peer)> peers, CancellationToken stop)
    {
        // Keys and the garbage of filling are the same for all: not in the cells.
        GC.Collect();
        foreach (var (name, peer) in peers)
        {
            await SayAsync($"{name}: each key once: {await ReadAllAsync(peer, stop):0} keys/s");
            await RunAsync(64, options.Settle, null, peer.Get(Uniform), stop);
        }

        await Usage.IdleAsync(Processes, time, stop);
    }

    private async Task InTurnAsync(CellName cell, int round, CancellationToken stop)
    {
        foreach (var (name, peer) in BenchOptions.InTurn(_peers, round))
        {
            var (what, keys, operation) = cell.Kind switch
            {
                "get" => ("get", 1, peer.Get(Uniform)),
                "many" => ("get of 64 keys", ReadKeys.PerCall, peer.GetMany(Uniform)),
                _ => ("get of 64 keys, zipf", ReadKeys.PerCall, peer.GetMany(ByZipf)),
            };
            if (operation is not null)
            {
                _reads.Add(await CellAsync(name, peer, what, cell.Callers, keys, round, operation, stop));
            }
        }
    }

    /// <summary>Each key once, so that what a peer keeps of what was read is there when it is measured. Returns keys per second.</summary>
    private async Task<double> ReadAllAsync(IReadPeer peer, CancellationToken stop)
    {
        var next = -1;
        int InTurn(Random random) => Interlocked.Increment(ref next) % options.Keys;
        var many = peer.GetMany(InTurn);
        var (callers, keys, operation) = many is null ? (64, 1, peer.Get(InTurn)) : (16, ReadKeys.PerCall, many);
        var start = time.GetTimestamp();
        await Parallel.ForEachAsync(
            Enumerable.Range(0, (options.Keys + keys - 1) / keys),
            new ParallelOptions { MaxDegreeOfParallelism = callers, CancellationToken = stop },
            async (call, _) => await operation(new(call), []));
        return options.Keys / time.GetElapsedTime(start).TotalSeconds;
    }

    private int Uniform(Random random) => random.Next(options.Keys);

    private int ByZipf(Random random) => _zipf.Next(random);

    /// <summary>
    /// Reads alone and beside writes at the hub, at the region that replicates the writes and at the control region that does not. The machine has
    /// the same work in both cases. So what the control loses is due to shared cores, and what the region loses beyond that to the node's own code.
    /// </summary>
    private async Task MixedAsync(string name, ReadCluster cluster, CancellationToken stop)
    {
        const int Callers = 64;
        await cluster.StartControlAsync(stop);
        await using var control = new QuicksilverReader(cluster, isControl: true);
        await control.StartAsync(options.Data, stop);

        // Not measured: the code of writes is compiled meanwhile.
        var put = cluster.Put(ByZipf);
        await RunAsync(Callers, options.Settle, writesPerSecond, put, stop);
        await SettleAsync([($"{name}, control", control)], stop);
        IReadPeer[] regions = [_peers.Find(peer => peer.Name == name).Peer, control];
        for (var round = 1; round <= options.Rounds; round++)
        {
            foreach (var region in BenchOptions.InTurn(regions, round))
            {
                var what = region == control ? "get at the control, zipf" : "get, zipf";
                var alone = await CellAsync(name, region, what, Callers, 1, round, region.Get(ByZipf), stop);

                // From before the reads begin until after they have ended.
                var writing = RunAsync(Callers, options.Warmup + options.Duration + TimeSpan.FromSeconds(1), writesPerSecond, put, stop);
                var mixed = await CellAsync(name, region, $"{what}, beside writes", Callers, 1, round, region.Get(ByZipf), stop);
                var writes = await writing;
                _mixed.Add(new(region == control, alone, mixed, writes, [cluster.Hub.Pid, cluster.Region.Pid, cluster.Control.Pid]));
                await SayAsync($"round {round}, {name}, writes meanwhile: {writes.PerSecond:0}/s, not begun {writes.NotBegun}, errors {writes.Errors} {writes.FirstError}");
            }
        }
    }

    private async Task<MeasuredRead> CellAsync(
        string name, IReadPeer peer, string what, int callers, int keys, int round, Operation operation, CancellationToken stop)
    {
        await RunAsync(callers, options.Warmup, null, operation, stop);
        var before = Usage.Now(Processes);
        var cell = await RunAsync(callers, options.Duration, null, operation, stop);
        var used = Usage.Now(Processes).Since(before);
        if (cell.Latencies.Count == 0)
        {
            throw new InvalidOperationException($"{name}: '{what}' of {callers} callers never ended well. The first error: {cell.FirstError}");
        }

        var read = new MeasuredRead(name, what, callers, keys, round, cell, used, peer.Processes);
        await SayAsync($"round {round}, {name}, {what}, {callers} callers: {read.KeysPerSecond:0} keys/s, p50 {read.P50 / 1000:0.000} ms, p99 {read.P99 / 1000:0.000} ms, errors {cell.Errors} {cell.FirstError}");
        return read;
    }

    /// <summary>One phase of the driver, with random numbers of its own: keys that were just asked for would flatter every cache.</summary>
    /// <param name="rate">Null for a closed loop.</param>
    private Task<CellResult> RunAsync(int callers, TimeSpan duration, double? rate, Operation operation, CancellationToken stop) => Driver.RunAsync(
        new()
        {
            Scenario = ScenarioKind.Get, Gateways = [], Concurrency = [callers], Seed = ++_seed, Duration = duration, Warmup = TimeSpan.Zero, Rate = rate,
        },
        callers, operation, time, stop);

    private static Task SayAsync(FormattableString text) => Console.Error.WriteLineAsync(text.ToString(CultureInfo.InvariantCulture));
}
