using System.Globalization;
using HdrHistogram;
using Quicksilver.Peers.Reads;
using Quicksilver.Peers.Results;
using Spectre.Console;

namespace Quicksilver.Peers.Propagation;

/// <summary>
/// Each peer in turn, one put at a time: how long until it is acknowledged, and until it is seen at the copy. The first minute of the
/// servers is reported separately, because .NET optimizes the code of a node during that time.
/// </summary>
internal static class PropagationBench
{
    private static readonly TimeSpan FirstMinute = TimeSpan.FromMinutes(1);
    private static readonly int[] Percentiles = [50, 99];

    private sealed record Result(string Peer, string Way, string Phase, int Round)
    {
        public LongHistogram Acknowledged { get; } = new(1, 60_000_000, 3);

        public LongHistogram Visible { get; } = new(1, 60_000_000, 3);
    }

    public static async Task<Outcome> RunAsync(BenchOptions options, int puts, TimeProvider time, CancellationToken stop)
    {
        var peers = options.Peers(["etcd-tls", "quicksilver-tls"], "etcd", "quicksilver", "redis", "nats", "other-tls");
        var results = new List<Result>();
        for (var round = 1; round <= options.Rounds; round++)
        {
            foreach (var name in BenchOptions.InTurn(peers, round))
            {
                var directory = Directory.CreateDirectory(Path.Combine(options.Data, $"{name}-{round}"));
                await MeasureAsync(name, directory.FullName, round);
                directory.Delete(recursive: true);
            }
        }

        Write(results);
        var ratios = Ratios(results).ToList();
        ratios.ForEach(Console.WriteLine);
        return new(ratios);

        async Task MeasureAsync(string name, string directory, int round)
        {
            await using IPropagator peer = name switch
            {
                "etcd" => new EtcdPropagator(new(), time),
                "etcd-tls" => new EtcdPropagator(new(new(directory, time)), time),
                "redis" => new RedisPropagator(time),
                "nats" => new NatsPropagator(time),
                _ => new QuicksilverPropagator(options.NodeOf(name), PeerKind.HasTls(name), time),
            };
            await peer.StartAsync(directory, stop);
            var started = time.GetTimestamp();
            var first = new Result(name, peer.Way, "first minute", round);
            await PutWhileAsync(peer, first, () => time.GetElapsedTime(started) < FirstMinute, stop);
            var warm = new Result(name, peer.Way, "warm", round);
            await PutWhileAsync(peer, warm, () => warm.Visible.TotalCount < puts, stop);
            results.AddRange(first, warm);
        }
    }

    private static async Task PutWhileAsync(IPropagator peer, Result result, Func<bool> continues, CancellationToken stop)
    {
        var random = new Random(result.Round);
        for (var i = 0; continues(); i++)
        {
            var key = string.Create(CultureInfo.InvariantCulture, $"key-{result.Phase[0]}{i:00000000}");
            var (acknowledged, visible) = await peer.PutAsync(key, Sizes.Value(random), stop);
            result.Acknowledged.RecordValue(Math.Max(1, (long)acknowledged.TotalMicroseconds));
            result.Visible.RecordValue(Math.Max(1, (long)visible.TotalMicroseconds));
        }

        await Console.Error.WriteLineAsync(
            $"round {result.Round}, {result.Peer}, {result.Phase}: {result.Visible.TotalCount} puts, "
            + $"visible p50 {Milliseconds(result.Visible, 50)} ms, p99 {Milliseconds(result.Visible, 99)} ms", CancellationToken.None);
    }

    private static IEnumerable<Ratio> Ratios(List<Result> results) =>
        from percentile in Percentiles
        from ours in results
        from theirs in results
        where PeerKind.AreCompared(ours.Peer, theirs.Peer) && (theirs.Round, theirs.Phase) == (ours.Round, ours.Phase)
        group ours.Visible.GetValueAtPercentile(percentile) / (double)theirs.Visible.GetValueAtPercentile(percentile)
            by (theirs.Peer, theirs.Phase, Percentile: percentile) into cell
        select Ratio.Of($"put visible in a region, {cell.Key.Phase}, p{cell.Key.Percentile}", cell.Key.Peer, cell, isTime: true);

    private static void Write(List<Result> results)
    {
        var table = new Table().Border(TableBorder.Simple).AddColumns("peer", "how", "when", "acknowledged p50 ms", "visible p50 ms", "visible p99 ms");
        foreach (var peer in results.GroupBy(result => (result.Peer, result.Way, result.Phase)))
        {
            string Median(Func<Result, LongHistogram> times, double percentile) =>
                Comparison.Milliseconds(Comparison.Median(peer.Select(result => (double)times(result).GetValueAtPercentile(percentile))));
            table.AddRow(
                peer.Key.Peer, peer.Key.Way, peer.Key.Phase,
                Median(result => result.Acknowledged, 50), Median(result => result.Visible, 50), Median(result => result.Visible, 99));
        }

        if (Console.IsOutputRedirected)
        {
            AnsiConsole.Profile.Width = 200;
        }

        AnsiConsole.Write(table);
    }

    private static string Milliseconds(LongHistogram times, double percentile) =>
        (times.GetValueAtPercentile(percentile) / 1e3).ToString("0.00", CultureInfo.InvariantCulture);
}
