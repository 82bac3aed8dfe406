using System.CommandLine;
using System.Diagnostics;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Load;

/// <summary>Measures the steps of rollouts: their time, the memory of the leader, and the latency of other writes meanwhile.</summary>
internal static class Rollouts
{
    public static Command CreateCommand()
    {
        var gateway = new Option<string>("--gateway") { Description = "Of the hub's leader, as HOST:PORT.", Required = true };
        var pid = new Option<int>("--pid") { Description = "Process of that node, for its memory.", Required = true };
        var keys = new Option<int[]>("--keys") { Description = "Of a keyspace; several.", DefaultValueFactory = _ => [10_000, 100_000] };
        var rounds = new Option<int>("--rounds") { Description = "Rollouts of each kind.", DefaultValueFactory = _ => 3 };
        var command = new Command("rollouts", "Rolls out changes of one key and of all keys.") { gateway, pid, keys, rounds };
        command.SetAction(async (parsed, stop) =>
        {
            var options = new QuicksilverClientOptions { Deadline = TimeSpan.FromSeconds(20) };
            options.Gateways.Add(parsed.GetRequiredValue(gateway));
            await using var admin = new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance);
            await using var other = new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance);
            using var leader = Process.GetProcessById(parsed.GetValue(pid));
            await other.Catalog.CreateAsync("others", cancellation: stop);
            var meter = new StepMeter(other.Keyspace("others"), leader, TimeProvider.System);

            // So that the node has compiled the code of steps.
            await MeasureAsync(await StagedLoad.CreateAsync(admin, "warm-up", 20_000, stop), 20_000, 1, meter, stop);
            foreach (var count in parsed.GetRequiredValue(keys))
            {
                var staged = await StagedLoad.CreateAsync(admin, $"staged-{count}", count, stop);
                foreach (var changed in new[] { 1, count })
                {
                    Show($"{changed:N0} of {count:N0} keys", await MeasureAsync(staged, changed, parsed.GetValue(rounds), meter, stop));
                }
            }
        });
        return command;
    }

    private static async Task<List<StepResult>> MeasureAsync(
        StagedLoad staged, int changed, int rounds, StepMeter meter, CancellationToken stop)
    {
        var steps = new List<StepResult>();
        for (var round = 0; round < rounds; round++)
        {
            await staged.ChangeAsync(changed, stop);

            // What the change itself costs must not count as the latency without a step.
            await Task.Delay(TimeSpan.FromSeconds(changed == 1 ? 0 : 2), TimeProvider.System, stop);
            do
            {
                steps.Add(await meter.MeasureAsync(() => staged.StepAsync(stop), stop));
            }
            while (staged.IsRunning);
        }

        return steps;
    }

    private static void Show(string what, List<StepResult> steps)
    {
        static double P99(List<double> values) => values.Order().ElementAt((int)(0.99 * (values.Count - 1)));
        var times = steps.ConvertAll(static step => step.Time.TotalMilliseconds);
        List<double> before = [.. steps.SelectMany(static step => step.Before)];
        List<double> during = [.. steps.SelectMany(static step => step.During)];
        Console.WriteLine(
            $"{what,-24} step {Watches.Median(times),5:f0} ms ({times.Min():f0} to {times.Max():f0}), "
            + $"memory +{steps.Max(static step => step.GrownBytes) >> 20} MiB at most; "
            + $"p99 of other puts {P99(during):f1} ms ({during.Count}), "
            + $"before {P99(before):f1} ms ({before.Count}), ratio {P99(during) / P99(before):f2}");
    }
}
