using System.CommandLine;
using Quicksilver.Peers.Results;
using Quicksilver.Testing;

namespace Quicksilver.Peers.Fleet;

/// <summary>The command line of <c>bench/fleet.sh</c>.</summary>
internal static class FleetCommand
{
    public static Command Create()
    {
        var readers = Count("--readers", 200, "The number of readers.");
        var starting = new Option<int>("--starting") { Description = "How many readers may start at the same time. Default: all." };
        var earlier = Count("--earlier", 40, "The readers that the servers have served before, at most as many as --readers.");
        var keys = Count("--keys", 20_000, "The keys that each reader loads.");
        var rounds = Count("--rounds", 5, "How often each way is measured, in turn.");
        var seconds = Count("--seconds", 8, "The measured time at each rate of puts.");
        var warmup = Count("--warmup", 20, "Seconds of 100 puts per second before that.");
        var timeout = Count("--timeout", 180, "Seconds after which a start or a put counts as failed.");
        var start = new Option<int>("--start-timeout") { Description = "The StartTimeout of each table in seconds, if not its default." };
        var memory = new Option<int?>("--memory") { Description = "The limit of each node of Quicksilver in MiB. Needs root." };
        var only = Text("--only", $"The ways, with commas between them: {string.Join(", ", FleetWay.Names)}.");
        var bin = Text("--bin", "Takes the node, qs and the readers' client from this artifacts/bin of a Release build.");
        var node = Text("--node", "The node's program, or its directory.");
        var results = Text("--results", "A file that the ratios are appended to, as lines of JSON.");
        var data = Text("--data", "The directory for the servers' data; one below it is made and deleted.");
        var command = new Command("fleet", "Measures readers that keep one list in memory, compared with etcd and NATS KV.")
        {
            readers, starting, earlier, keys, rounds, seconds, warmup, timeout, start, memory, only, bin, node, results, data,
            new Option<bool>("--no-build") { Description = "The script builds and publishes nothing." },
        };
        command.SetAction(async (parsed, stop) =>
        {
            int Positive(Option<int> count) => parsed.GetValue(count) is var value and > 0
                ? value
                : throw new UsageException($"{count.Name} is {parsed.GetValue(count)}; it must be at least 1.");
            try
            {
                var parent = Path.GetFullPath(parsed.GetValue(data) ?? Path.GetTempPath());
                var options = new FleetOptions
                {
                    Data = Path.Combine(parent, $"quicksilver-fleet-{Environment.ProcessId}"),
                    Ways = [.. (parsed.GetValue(only)?.Split(',') ?? FleetWay.Names).Distinct()],
                    Readers = Positive(readers),
                    Starting = Positive(parsed.GetResult(starting) is null ? readers : starting),
                    EarlierReaders = Positive(earlier),
                    Keys = Positive(keys),
                    Rounds = Positive(rounds),
                    Seconds = Positive(seconds),
                    WarmupSeconds = Positive(warmup),
                    Timeout = TimeSpan.FromSeconds(Positive(timeout)),
                    StartTimeout = parsed.GetResult(start) is null ? null : TimeSpan.FromSeconds(Positive(start)),
                    MemoryMiB = parsed.GetValue(memory),
                    Build = new(parsed.GetValue(bin), parsed.GetValue(node)),
                };
                return await RunAsync(options, parsed.GetValue(results), stop);
            }
            catch (UsageException e)
            {
                await Console.Error.WriteLineAsync(e.Message, CancellationToken.None);
                return 2;
            }
        });
        return command;
    }

    private static async Task<int> RunAsync(FleetOptions options, string? results, CancellationToken stop)
    {
        if (options.MemoryMiB < 1)
        {
            throw new UsageException($"--memory is {options.MemoryMiB}; it must be at least 1.");
        }

        if (options.MemoryMiB is not null && MemoryGroup.Missing is { } missing)
        {
            throw new UsageException($"--memory needs {missing}.");
        }

        var report = await new FleetBench(options, TimeProvider.System).RunAsync(stop);
        report.Print();
        if (report.HasFailed)
        {
            await Console.Error.WriteLineAsync("A round failed: its figures do not count, and no results are written.",
                CancellationToken.None);
            return 1;
        }

        if (results is not null)
        {
            Ratio.Append(results, report.Ratios());
        }

        return 0;
    }

    private static Option<int> Count(string name, int usual, string description) =>
        new(name) { Description = description, DefaultValueFactory = _ => usual };

    private static Option<string?> Text(string name, string description) => new(name) { Description = description };
}
