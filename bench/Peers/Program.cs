using System.CommandLine;
using Quicksilver.Peers;
using Quicksilver.Peers.Fleet;
using Quicksilver.Peers.Propagation;
using Quicksilver.Peers.Reads;
using Quicksilver.Peers.Results;

var reads = new Option<bool>("--reads") { Description = "Measures reads at a region, beside Redis and Garnet, with and without TLS." };
var api = new Option<bool>("--api") { Description = "Measures reads by the SDK, over HTTP and over gRPC, beside etcd." };
var http = new Option<bool>("--http") { Description = "Measures HTTP gets by wrk, beside an empty Kestrel handler." };
var propagation = new Option<bool>("--propagation") { Description = "Measures when a put is seen at a copy, beside etcd, with TLS." };
var chart = new Option<string?>("--chart") { Description = "Measures nothing: draws a file of --results as SVG, beside that file." };
var only = new Option<string[]>("--only") { Description = "The peers, with commas between them. bench/README.md lists them." };
var cells = new Option<string[]>("--cells")
{
    Description = "The cells, with commas between them; N is the number of callers. Reads: get-N, many-N, many-zipf-N, mixed. Writes: put-N, transaction-N.",
};
var node = new Option<string?>("--node") { Description = "Another published node, or its directory. It is measured as the peer 'other', by the client of this build." };
var results = new Option<string?>("--results") { Description = "A file that the ratios are appended to, as lines of JSON." };
var noBuild = new Option<bool>("--no-build") { Description = "bench/peers.sh runs what it has built and published before." };
var rounds = new Option<int>("--rounds") { Description = "How often each peer is measured, in turn.", DefaultValueFactory = _ => 5 };
var seconds = new Option<double>("--seconds") { Description = "Measured time of each cell.", DefaultValueFactory = _ => 5 };
var warmup = new Option<double>("--warmup") { Description = "Time before, not measured.", DefaultValueFactory = _ => 2 };
var settle = new Option<double>("--settle") { Description = "Seconds of 64 callers at each way of calling a peer that has just started, before its first cell.", DefaultValueFactory = _ => 6 };
var data = new Option<string>("--data") { Description = "Directory for the data of all servers; one below it is made and deleted.", DefaultValueFactory = _ => Path.GetTempPath() };
var keys = new Option<int>("--keys") { Description = "Reads: keys that each peer is filled with.", DefaultValueFactory = _ => 1_000_000 };
var writes = new Option<int>("--writes") { Description = "Reads: puts per second of the cell 'mixed'.", DefaultValueFactory = _ => 2_000 };
var puts = new Option<int>("--puts") { Description = "Propagation: puts of each peer and round after its first minute.", DefaultValueFactory = _ => 3_000 };
var port = new Argument<int>("port");
var empty = new Command(EmptyServer.Command, "Answers every HTTP request on loopback with nothing; --http starts it.") { port };
empty.SetAction((parsed, stop) => EmptyServer.RunAsync(parsed.GetValue(port), stop));
var root = new RootCommand("Measures Quicksilver and its peers in turn on one machine. Without a choice of benchmark: writes to three members, beside etcd.")
{
    reads, api, http, propagation, chart, only, cells, node, results, noBuild, rounds, seconds, warmup, settle, data, keys, writes, puts, empty,
    FleetCommand.Create(), FleetReaders.CreateCommand(),
};
root.SetAction(async (parsed, stop) =>
{
    try
    {
        if (parsed.GetValue(chart) is { } file)
        {
            Console.WriteLine(Chart.Write(file));
            return 0;
        }

        var outcome = await MeasureAsync(parsed, stop);
        if (outcome.Errors > 0)
        {
            await Console.Error.WriteLineAsync($"{outcome.Errors} operations failed: the figures do not count, and no results are written.",
                CancellationToken.None);
            return 1;
        }

        if (parsed.GetValue(results) is { } path)
        {
            Ratio.Append(path, outcome.Ratios);
        }

        return 0;
    }
    catch (UsageException e)
    {
        await Console.Error.WriteLineAsync(e.Message, CancellationToken.None);
        return 2;
    }
});

// After Ctrl+C the servers must be ended: nodes outlive this process.
return await root.Parse(args).InvokeAsync(new() { ProcessTerminationTimeout = TimeSpan.FromSeconds(30) });

async Task<Outcome> MeasureAsync(ParseResult parsed, CancellationToken stop)
{
    Option<bool>[] kinds = [reads, api, http, propagation];
    if (kinds.Where(kind => parsed.GetValue(kind)).ToList() is [var first, var second, ..])
    {
        throw new UsageException($"{first.Name} and {second.Name} are two benchmarks; run one at a time.");
    }

    Option<int>[] counts = [rounds, keys, writes, puts];
    if (Array.Find(counts, count => parsed.GetValue(count) < 1) is { } wrong)
    {
        throw new UsageException($"{wrong.Name} is {parsed.GetValue(wrong)}; it must be at least 1.");
    }

    List<string> Names(Option<string[]> option) => [.. (parsed.GetValue(option) ?? []).SelectMany(names => names.Split(',', StringSplitOptions.RemoveEmptyEntries))];
    var options = new BenchOptions
    {
        Data = Path.GetFullPath(Path.Combine(parsed.GetRequiredValue(data), $"quicksilver-peers-{Environment.ProcessId}")),
        Rounds = parsed.GetValue(rounds), Keys = parsed.GetValue(keys), Duration = TimeSpan.FromSeconds(parsed.GetValue(seconds)),
        Warmup = TimeSpan.FromSeconds(parsed.GetValue(warmup)), Settle = TimeSpan.FromSeconds(parsed.GetValue(settle)), Only = Names(only), Cells = Names(cells),
        OtherNode = parsed.GetValue(node) is { } other ? Programs.NodeAt(other) : null,
    };
    var time = TimeProvider.System;
    Directory.CreateDirectory(options.Data);
    try
    {
        return await (parsed.GetValue(reads) || parsed.GetValue(api) ? new ReadsBench(options, parsed.GetValue(api), parsed.GetValue(writes), time).RunAsync(stop)
            : parsed.GetValue(http) ? HttpBench.RunAsync(options, time, stop)
            : parsed.GetValue(propagation) ? PropagationBench.RunAsync(options, parsed.GetValue(puts), time, stop)
            : WritesBench.RunAsync(options, time, stop));
    }
    finally
    {
        Directory.Delete(options.Data, recursive: true);
    }
}
