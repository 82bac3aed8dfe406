using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Commands;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Rollouts;

/// <summary>The option <c>--wait</c>: waits until every instance has the latest change of a keyspace.</summary>
internal static class Receipt
{
    private const double DefaultSeconds = 10;

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(200);

    public static Option<double> WaitOption()
    {
        var timed = TimeOptions.Seconds("--wait", "", 0, 0.1, 3_600).CustomParser!;
        return new("--wait")
        {
            Description = $"Wait up to this long, by default {DefaultSeconds}s, until all instances have the change",
            HelpName = "TIME", Arity = ArgumentArity.ZeroOrOne,
            CustomParser = result => result.Tokens.Count == 0 ? DefaultSeconds : timed(result),
        };
    }

    /// <summary>Returns the last census, and the exit code. It names the instances that lack the change.</summary>
    /// <param name="key">If it is given, only the instances that read this key count.</param>
    public static async Task<(ReaderCensus Census, int Code)> WaitAsync(Invocation run, KeyspaceName keyspace, string? key, double seconds)
    {
        await using var connection = run.Connect();
        var began = run.Time.GetTimestamp();
        ReaderReceipt? receipt = null;
        while (true)
        {
            var census = await ReaderCensus.TakeAsync(connection, keyspace, run.Deadline, run.Cancellation);
            receipt = ReaderReceipt.Of(census, key, receipt?.Goals, run.Time.GetUtcNow());
            if (receipt.IsComplete || run.Time.GetElapsedTime(began).TotalSeconds >= seconds)
            {
                foreach (var text in receipt.Details().Append(receipt.Summary(keyspace)))
                {
                    await run.Errors.WriteLineAsync($"qs: {text}");
                }

                if (key is null && receipt.Census.Latest.Count > 1)
                {
                    await WarnOfStagedWritesAsync(run, RolloutNames.AsStable(keyspace.Value) ?? keyspace.Value);
                }

                var failure = receipt.Census.NotAsked.Count > 0 ? ExitCodes.Unavailable : ExitCodes.Differs;
                return (receipt.Census, receipt.IsComplete ? ExitCodes.Ok : failure);
            }

            await Task.Delay(Period, run.Time, run.Cancellation);
        }
    }

    private static async Task WarnOfStagedWritesAsync(Invocation run, string name)
    {
        try
        {
            var pending = new RolloutClient(run.Client).CompareAsync(RolloutNames.Stable(name), RolloutNames.Next(name), run.Cancellation);
            if (await pending.AnyAsync(run.Cancellation))
            {
                run.Warn($"'{RolloutNames.Next(name)}' has writes that have not passed all rings, and this receipt does not cover them. "
                    + $"To wait for those, run 'qs rollout wait {name}'.");
            }
        }
        catch (QuicksilverException)
        {
            // An operator needs no right to read the keys.
            run.Warn($"'{name}' is staged, so this receipt covers only what each ring has got so far.");
        }
    }
}
