using System.CommandLine;
using System.Globalization;
using Quicksilver.InProcess;
using Quicksilver.Peers.Results;
using Quicksilver.Storage.Native;

var keys = new Option<int>("--keys") { Description = "Keys, chosen uniformly.", DefaultValueFactory = _ => 1_000_000 };
var hotKeys = new Option<int>("--hot-keys") { Description = "Keys of the cell of hot keys, spread over all.", DefaultValueFactory = _ => 1_000 };
var keyBytes = new Option<int>("--key-bytes") { Description = "Bytes of a key.", DefaultValueFactory = _ => 24 };
var valueBytes = new Option<int>("--value-bytes") { Description = "Bytes of a value.", DefaultValueFactory = _ => 100 };
var seconds = new Option<double>("--seconds") { Description = "Measured time of each cell; a fifth of it before is not.", DefaultValueFactory = _ => 5 };
var rounds = new Option<int>("--rounds") { Description = "How often each way is measured, in turn.", DefaultValueFactory = _ => 3 };
var basePort = new Option<int>("--base-port") { Description = "First of four ports.", DefaultValueFactory = _ => 23_000 };
var data = new Option<string>("--data") { Description = "Directory for the data; one below it is made and deleted.", DefaultValueFactory = _ => Path.GetTempPath() };
var results = new Option<string?>("--results") { Description = "A file that the ratios are appended to, as lines of JSON." };
var noBuild = new Option<bool>("--no-build") { Description = "bench/inprocess.sh runs what it has built before." };
var root = new RootCommand("Measures TryGet of a replica in this process beside RocksDB's own gets on the same database, and beside LMDB.")
{
    keys, hotKeys, keyBytes, valueBytes, seconds, rounds, basePort, data, results, noBuild,
};
root.SetAction(async (parsed, stop) =>
{
    var (count, size, length) = (parsed.GetValue(keys), parsed.GetValue(valueBytes), parsed.GetValue(keyBytes));
    var directory = Path.Combine(parsed.GetRequiredValue(data), $"quicksilver-in-process-{Environment.ProcessId}");
    Directory.CreateDirectory(directory);
    var time = TimeProvider.System;
    int[] threadCounts = [1, 2];
    string[] ways = ["TryGet", "RocksDB", "LMDB"];
    (string Name, int Keys)[] spreads = [("any key", count), ("a hot key", Math.Clamp(parsed.GetValue(hotKeys), 1, count))];
    static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
    var rawOptions = NativeCall.Api.rocksdb_readoptions_create();
    try
    {
        await using var setup = await Setup.StartAsync(directory, parsed.GetValue(basePort), time, stop);
        await setup.FillAsync(count, length, size, seed: 1, time, stop);
        var keyspace = setup.Replica.Keyspace(Setup.Keyspace);
        var id = (await setup.Replica.Catalog.FindAsync(Setup.Keyspace, cancellation: stop))!.Id;
        var all = new Keys(id, count, length);
        var database = setup.Replica.Engines!.Store.Database;
        var duration = TimeSpan.FromSeconds(parsed.GetValue(seconds));
        using var lmdb = new Lmdb(Directory.CreateDirectory(Path.Combine(directory, "lmdb")).FullName, all, size);
        lmdb.Fill(seed: 1);

        Console.WriteLine(Text($"heap before reads: {GC.GetTotalMemory(forceFullCollection: true) >> 20} MiB"));

        // Each read of a row that the cache lacks brings it in, as in an application.
        var filling = time.GetTimestamp();
        for (var (before, seed) = (-1, 1_000); database.Hot.Count > before && database.Hot.Count < 0.99 * count; seed++)
        {
            before = database.Hot.Count;
            Cell.Measure(1, TimeSpan.FromSeconds(0.5), () => new TryGetReader(keyspace, all, size), count, 1, seed, time);
        }

        Console.WriteLine(Text($"{database.Hot.Count:N0} rows in the row cache after {time.GetElapsedTime(filling).TotalSeconds:0.0} s of reads by one thread"));
        Console.WriteLine(Text($"heap with these rows: {GC.GetTotalMemory(forceFullCollection: true) >> 20} MiB"));

        // One for each round.
        var cells = new Dictionary<(string Spread, int Threads, string Way), List<Cell>>();
        for (var round = 1; round <= parsed.GetValue(rounds); round++)
        {
            foreach (var (spread, threads, way) in from spread in spreads from threads in threadCounts from way in ways select (spread, threads, way))
            {
                stop.ThrowIfCancellationRequested();
                IReader Make() => way switch { "TryGet" => new TryGetReader(keyspace, all, size), "RocksDB" => new RawReader(database, rawOptions, all, size), _ => lmdb.NewReader() };
                var cell = Cell.Measure(threads, duration, Make, spread.Keys, count / spread.Keys, 10 * round, time);
                cells.TryAdd((spread.Name, threads, way), []);
                cells[(spread.Name, threads, way)].Add(cell);
                Console.WriteLine(Text($"round {round}, {spread.Name}, {threads} threads, {way}: {cell.PerSecond:N0}/s, {cell.BytesPerRead:0.00} bytes allocated each"));
            }
        }

        var ratios = new List<Ratio>();
        foreach (var (spread, _) in spreads)
        {
            IEnumerable<double> Rates(int threads, string way, int byThreads, string byWay) =>
                cells[(spread, threads, way)].Zip(cells[(spread, byThreads, byWay)], (cell, by) => cell.PerSecond / by.PerSecond);
            foreach (var (threads, peer) in from threads in threadCounts from peer in ways.Skip(1) select (threads, peer))
            {
                var what = $"embedded TryGet of {spread}, {threads} {(threads == 1 ? "thread" : "threads")}";
                ratios.Add(Ratio.Of(what, peer, Rates(threads, "TryGet", threads, peer)));
                Console.WriteLine(ratios[^1]);
            }

            Console.WriteLine($"{spread}, 2 threads to 1: {string.Join(", ", ways.Select(way => Text($"{way} {Ratio.MedianOf(Rates(2, way, 1, way)):0.00}")))}");
            Console.WriteLine(Text($"{spread}, allocated for a TryGet: {threadCounts.SelectMany(threads => cells[(spread, threads, "TryGet")]).Max(cell => cell.BytesPerRead):0.00} bytes"));
        }

        if (parsed.GetValue(results) is { } file)
        {
            Ratio.Append(file, ratios);
        }

        return 0;
    }
    finally
    {
        NativeCall.Api.rocksdb_readoptions_destroy(rawOptions);
        Directory.Delete(directory, recursive: true);
    }
});
return await root.Parse(args).InvokeAsync();
