using System.Globalization;
using System.Text;
using Quicksilver.Peers.Results;

namespace Quicksilver.Peers.Reads;

/// <summary>What one published <c>qs get</c> at a region costs, from the start of its process to the end.</summary>
internal static class CliBench
{
    private const int Runs = 10;

    /// <summary>User and system together, at most.</summary>
    private const double GoalSeconds = 0.25;

    public static async Task<Outcome> RunAsync(BenchOptions options, TimeProvider time, CancellationToken stop)
    {
        // What qs costs does not depend on the number of keys.
        var keys = new ReadKeys(1);
        var names = options.Peers(["quicksilver", "quicksilver-tls"], "quicksilver-certificate");
        await using var clusters = new ReadClusters(options, keys, time);
        var ratios = new List<Ratio>();
        foreach (var name in names)
        {
            var cluster = await clusters.OfAsync(name, stop);
            var (what, way) = ReadGoal.Variant(name) switch
            {
                null => (BenchOptions.IsOther(name) ? "qs get, other node" : "qs get", new[] { "--gateway", cluster.Region.Gateway }),
                "tls" => ("qs get, credentials", ["--gateway", cluster.Region.Http, "--credentials", cluster.Credentials]),
                _ => ("qs get, certificate", ["--gateway", cluster.Region.Gateway, "--certificate", cluster.Certificate!]),
            };
            string[] command = [Programs.Qs, "get", ReadCluster.Keyspace, Encoding.ASCII.GetString(keys.All[0]), .. way];

            // The first run reads the files, and lets the node compile its side.
            await TimeAsync(command, stop);
            await Usage.IdleAsync(cluster.Processes, time, stop);
            var runs = new List<(double User, double System, double Wall)>();
            while (runs.Count < Runs)
            {
                runs.Add(await TimeAsync(command, stop));
            }

            var used = runs.ConvertAll(run => run.User + run.System);
            var (user, system, wall) = (Comparison.Median(runs.Select(run => run.User)), Comparison.Median(runs.Select(run => run.System)), Comparison.Median(runs.Select(run => run.Wall)));
            Console.WriteLine($"{what}, median of {Runs}: CPU {Comparison.Median(used):0.000} s (user {user:0.000}, system {system:0.000}), wall {wall:0.000} s; goal: CPU at most {GoalSeconds} s");
            ratios.Add(Ratio.Of($"{what}, CPU time", $"{GoalSeconds} s", used.Select(seconds => seconds / GoalSeconds), goal: 1, isTime: true));
        }

        return new(ratios);
    }

    /// <summary>Seconds, as the shell has them: .NET cannot tell the processor time of a process that has ended.</summary>
    private static async Task<(double User, double System, double Wall)> TimeAsync(string[] command, CancellationToken stop)
    {
        var (_, errors) = await Programs.RunAsync("bash", ["-c", "TIMEFORMAT='%U %S %R'; time \"$@\"", "bash", .. command], stop);
        var seconds = Array.ConvertAll(errors.TrimEnd().Split('\n')[^1].Split(' '), figure => double.Parse(figure, CultureInfo.InvariantCulture));
        return (seconds[0], seconds[1], seconds[2]);
    }
}
