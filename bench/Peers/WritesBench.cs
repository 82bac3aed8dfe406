using Quicksilver.Load;
using Quicksilver.Peers.Reads;
using Quicksilver.Peers.Results;

namespace Quicksilver.Peers;

/// <summary>Writes to each peer in turn. Each round has new servers, and only one peer's run at a time: writes leave work behind.</summary>
internal static class WritesBench
{
    private static readonly string[] UsualCells = ["put-1", "put-64", "put-256", "transaction-16"];

    public static async Task<Outcome> RunAsync(BenchOptions options, TimeProvider time, CancellationToken stop)
    {
        var peers = options.Peers(["etcd", "quicksilver", "etcd-tls", "quicksilver-tls"], "quicksilver-unmerged", "quicksilver-any");
        var cells = (options.Cells.Count > 0 ? options.Cells : UsualCells).Distinct().Select(name => CellName.Parse(name, "put", "transaction")).ToList();
        var results = new List<Measured>();
        for (var round = 1; round <= options.Rounds; round++)
        {
            foreach (var name in BenchOptions.InTurn(peers, round))
            {
                var directory = Directory.CreateDirectory(Path.Combine(options.Data, $"{name}-{round}"));
                await MeasureAsync(name, directory.FullName, round);
                directory.Delete(recursive: true);
            }
        }

        Comparison.Write(results);
        var ratios = Ratios(results).ToList();
        ratios.ForEach(Console.WriteLine);
        return new(ratios, results.Sum(result => result.Cell.Errors));

        async Task MeasureAsync(string name, string directory, int round)
        {
            await using IPeer peer = name switch
            {
                "etcd" => new EtcdPeer(),
                "etcd-tls" => new EtcdPeer(new(directory, time)),
                _ => new QuicksilverPeer(options.NodeOf(name), PeerKind.Variant(name), time),
            };
            await peer.StartAsync(directory, stop);

            // Nodes compile their code meanwhile, which etcd need not.
            await DriveAsync(64, peer is EtcdPeer ? options.Warmup : options.Settle, TimeSpan.Zero, peer.Put());
            foreach (var (kind, callers) in cells)
            {
                var (what, operation) = kind == "put" ? ("put", peer.Put()) : ("100 puts", peer.Transaction());
                var result = await DriveAsync(callers, options.Duration, options.Warmup, operation);
                results.Add(new(name, peer.Way, what, callers, round, result));
                await Console.Error.WriteLineAsync($"round {round}, {name}, {what}, {callers} callers: {result.PerSecond:0}/s, p50 {result.Latencies[0].P50 / 1000:0.00} ms, p99 {result.Latencies[0].P99 / 1000:0.00} ms, errors {result.Errors}",
                    CancellationToken.None);
            }

            await Console.Error.WriteLineAsync($"round {round}, {name}: the largest server has {peer.LargestResidentBytes() >> 20} MiB",
                CancellationToken.None);
        }

        Task<CellResult> DriveAsync(int callers, TimeSpan duration, TimeSpan warmup, Operation operation) => Driver.RunAsync(
            new() { Scenario = ScenarioKind.Put, Gateways = [], Concurrency = [callers], Seed = results.Count + 1, Duration = duration, Warmup = warmup },
            callers, operation, time, stop);
    }

    /// <summary>Of a client with default options at the leader, where etcd is asked too.</summary>
    private static IEnumerable<Ratio> Ratios(List<Measured> results) =>
        from ours in results
        from theirs in results
        where (ours.Peer, theirs.Peer) is ("quicksilver", "etcd" or "other") or ("quicksilver-tls", "etcd-tls")
        where (theirs.What, theirs.Callers, theirs.Round) == (ours.What, ours.Callers, ours.Round)
        group ours.Cell.PerSecond / theirs.Cell.PerSecond by (ours.What, ours.Callers, theirs.Peer) into cell
        select Ratio.Of($"{cell.Key.What}, {CellName.CallersText(cell.Key.Callers)}", cell.Key.Peer, cell);
}
