using System.Globalization;
using Quicksilver.Peers.Results;

namespace Quicksilver.Peers.Reads;

/// <summary>HTTP gets by <c>wrk</c> at a region and at an empty handler, in turn. Both get the same requests.</summary>
internal static class HttpBench
{
    private const string Empty = "kestrel";

    private sealed record Result(string Peer, int Round, double PerSecond, long Errors);

    public static async Task<Outcome> RunAsync(BenchOptions options, TimeProvider time, CancellationToken stop)
    {
        var names = options.Peers(["quicksilver", Empty]);
        var script = Path.Combine(options.Data, "gets.lua");
        await File.WriteAllTextAsync(script, Script(options.Keys), stop);
        await using var clusters = new ReadClusters(options, new(options.Keys), time);
        var port = Servers.FreePort();
        var empty = EmptyServer.Start(port);
        var results = new List<Result>();
        try
        {
            await Servers.ListensAsync(port, stop);
            var peers = new List<(string Name, string Address, IReadOnlyList<int> Processes)>();
            foreach (var name in names)
            {
                var cluster = name == Empty ? null : await clusters.OfAsync(name, stop);
                peers.Add((name, cluster?.Region.Http ?? $"127.0.0.1:{port}", cluster?.Processes ?? [empty.Id]));
                await WrkAsync(peers[^1].Address, script, options.Settle, stop);
            }

            await Usage.IdleAsync([.. peers.SelectMany(peer => peer.Processes)], time, stop);
            for (var round = 1; round <= options.Rounds; round++)
            {
                foreach (var (name, address, processes) in BenchOptions.InTurn(peers, round))
                {
                    await WrkAsync(address, script, options.Warmup, stop);
                    var before = Usage.Now(processes);
                    var (requests, seconds, p50, p99, errors) = await WrkAsync(address, script, options.Duration, stop);
                    var used = Usage.Now(processes).Since(before).Of(processes);
                    results.Add(new(name, round, requests / seconds, errors));
                    Console.WriteLine($"round {round}, {name}: {requests / seconds:N0} gets/s, p50 {p50 / 1e3:0.000} ms, p99 {p99 / 1e3:0.000} ms, servers CPU {used.TotalMicroseconds / requests:0.0} µs a get, errors {errors}");
                }
            }
        }
        finally
        {
            await Servers.StopAsync([empty]);
        }

        var ratios = (
            from ours in results
            from theirs in results
            where ours.Peer == "quicksilver" && theirs.Peer != ours.Peer && theirs.Round == ours.Round
            group ours.PerSecond / theirs.PerSecond by theirs.Peer into peer
            select Ratio.Of("HTTP get, 64 connections", peer.Key == Empty ? "an empty Kestrel handler" : peer.Key, peer)).ToList();
        ratios.ForEach(Console.WriteLine);
        return new(ratios, results.Sum(result => result.Errors));
    }

    /// <summary>All requests are made before the clock starts: time that wrk takes would bring every ratio closer to 1.</summary>
    private static string Script(int keys) => $$"""
        local requests = {}

        function init()
          local head, tail = wrk.format("GET", "/v1/{{ReadCluster.Keyspace}}/@"):match("^(.-)@(.*)$")
          for i = 1, {{keys}} do
            local number = tostring(i - 1)
            requests[i] = head .. string.rep("k", {{Sizes.KeyBytes}} - #number) .. number .. tail
          end
          math.randomseed(os.time())
        end

        function request()
          return requests[math.random({{keys}})]
        end

        function done(summary, latency)
          local e = summary.errors
          print(string.format("%d %d %d %d %d", summary.requests, summary.duration, latency:percentile(50), latency:percentile(99),
            e.connect + e.read + e.write + e.status + e.timeout))
        end
        """;

    /// <summary>Runs for whole seconds, one at least. The percentiles are in microseconds; an answer of 400 or more is an error.</summary>
    private static async Task<(long Requests, double Seconds, long P50, long P99, long Errors)> WrkAsync(string address, string script, TimeSpan duration, CancellationToken stop)
    {
        var seconds = Math.Max(1, (int)Math.Ceiling(duration.TotalSeconds));
        var (output, _) = await Programs.RunAsync("wrk", ["--threads", "1", "--connections", "64", "--duration", $"{seconds}s", "--script", script, $"http://{address}"], stop);
        var figures = Array.ConvertAll(output.TrimEnd().Split('\n')[^1].Split(' '), figure => long.Parse(figure, CultureInfo.InvariantCulture));
        return (figures[0], figures[1] / 1e6, figures[2], figures[3], figures[4]);
    }
}
