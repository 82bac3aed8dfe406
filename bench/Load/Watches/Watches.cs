using System.CommandLine;
using System.Security.Cryptography;

namespace Quicksilver.Load;

/// <summary>Measures the idle CPU of a node with many watches and how soon all get a put, alone or in turn with another node.</summary>
internal static class Watches
{
    /// <summary>The warm-up has few watches and many puts, so that the node soon compiles the paths of both.</summary>
    private const int WarmUpWatches = 500;
    private const int WarmUpUnrelated = 100;

    private sealed record Cell(WatchKind Kind, int Count, int Rounds)
    {
        /// <summary>Null unless it is like <c>equal-5000</c> or <c>equal-5000x3</c>.</summary>
        public static Cell? Parse(string text)
        {
            if (text.Split('-') is not [var name, var size] || !Enum.TryParse<WatchKind>(name, ignoreCase: true, out var kind))
            {
                return null;
            }

            var numbers = size.Split('x', 2).Select(static number => int.TryParse(number, out var value) ? value : 0).ToList();
            return numbers.Min() > 0 ? new(kind, numbers[0], numbers.Count == 2 ? numbers[1] : 1) : null;
        }

        public override string ToString() => $"{Kind}-{Count}".ToLowerInvariant();
    }

    public static Command CreateCommand()
    {
        var urls = new Option<string[]>("--url")
        {
            Description = "The node's HTTP port. With a second node, they take turns.",
            DefaultValueFactory = _ => ["http://127.0.0.1:8081"],
        };
        var pids = new Option<int[]>("--pid") { Description = "Process of each node, for memory and CPU.", DefaultValueFactory = _ => [] };
        var cells = new Option<string>("--cells")
        {
            Description =
                "KIND-WATCHES or KIND-WATCHESxROUNDS, with commas. KIND is equal, or what each has of its own: prefix, principal.",
            DefaultValueFactory = _ => "equal-5000,prefix-5000,principal-5000,equal-500",
        };
        var keys = new Option<int>("--keys") { Description = "Keys of 100 bytes that each watch loads.", DefaultValueFactory = _ => 10 };
        var puts = new Option<int>("--puts") { Description = "Puts that are measured in a round.", DefaultValueFactory = _ => 7 };
        var unrelated = new Option<int>("--unrelated")
        {
            Description = "Puts per second that no watch follows, to this keyspace and another one in turn.", DefaultValueFactory = _ => 20,
        };
        var command = new Command("watches", "Connects many HTTP watches to a node.")
        {
            urls, pids, cells, keys, puts, unrelated,
        };
        command.SetAction(async (parsed, stop) =>
        {
            var wanted = parsed.GetRequiredValue(cells).Split(',').Select(Cell.Parse).ToList();
            var (putCount, rate) = (parsed.GetValue(puts), parsed.GetValue(unrelated));
            if (wanted.Contains(null) || putCount < 1 || parsed.GetValue(keys) < 0 || rate is < 0 or > 1_000)
            {
                await Console.Error.WriteLineAsync(
                    "--cells must be like equal-5000x5,prefix-500, --puts at least 1, --keys at least 0, and --unrelated 0 to 1000.",
                    stop);
                return 2;
            }

            using var handler = new SocketsHttpHandler { UseProxy = false };
            using var http = new HttpClient(handler);
            var processes = parsed.GetRequiredValue(pids).Cast<int?>().ToList();
            var nodes = parsed.GetRequiredValue(urls)
                .Select((url, i) => new WatchedNode(http, new(url), processes.ElementAtOrDefault(i), TimeProvider.System)).ToList();
            var principals = wanted.Max(static cell => cell!.Kind == WatchKind.Principal ? cell.Count : 0);
            var signers = Enumerable.Range(0, principals).Select(static _ => ECDsa.Create(ECCurve.NamedCurves.nistP256)).ToArray();
            foreach (var node in nodes)
            {
                await node.FillAsync(parsed.GetValue(keys), signers, stop);
            }

            var (kind, count) = (principals >= WarmUpWatches ? WatchKind.Principal : WatchKind.Equal, WarmUpWatches);
            await Task.WhenAll(nodes.Select(node => node.MeasureAsync(kind, count, putCount, WarmUpUnrelated, stop)));

            foreach (var cell in wanted)
            {
                await MeasureAsync(nodes, cell!, putCount, rate, stop);
            }

            return 0;
        });
        return command;
    }

    public static double Median(IEnumerable<double> values)
    {
        var sorted = values.Order().ToList();
        return (sorted[(sorted.Count - 1) / 2] + sorted[sorted.Count / 2]) / 2;
    }

    private static async Task MeasureAsync(List<WatchedNode> nodes, Cell cell, int puts, int unrelated, CancellationToken stop)
    {
        var rounds = nodes.Select(static _ => new List<WatchRound>()).ToList();
        for (var round = 0; round < cell.Rounds; round++)
        {
            for (var turn = 0; turn < nodes.Count; turn++)
            {
                var i = (round + turn) % nodes.Count;
                rounds[i].Add(await nodes[i].MeasureAsync(cell.Kind, cell.Count, puts, unrelated, stop));
                Show($"{cell} round {round + 1}", i, [rounds[i][^1]]);
            }
        }

        for (var i = 0; i < nodes.Count && cell.Rounds > 1; i++)
        {
            Show($"{cell} median", i, rounds[i]);
        }

        foreach (var other in rounds.Skip(1))
        {
            var ratios = rounds[0].Zip(other, static (one, its) => one.Median / its.Median).ToList();
            var ratio = $"{Median(ratios):f2} ({ratios.Min():f2} to {ratios.Max():f2})";
            Console.WriteLine($"{cell}: time until all have a put, this to other: {ratio}");
        }
    }

    private static void Show(string what, int node, List<WatchRound> rounds) => Console.WriteLine(
        $"{what,-24} {(node == 0 ? "this" : "other"),-5}  CPU {Median(rounds.Select(static round => round.Cpu)),5:f1} % "
        + $"at {Median(rounds.Select(static round => round.Unrelated)),2:f0} puts/s  "
        + $"all have a put: {Median(rounds.Select(static round => round.Median)),4:f0} ms, "
        + $"slowest {rounds.Max(static round => round.Slowest),4:f0}  {rounds.Max(static round => round.MemoryMiB)} MiB");
}
