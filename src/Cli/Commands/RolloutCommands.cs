using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Rollouts;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs rollout</c>, and those of its commands that give the hub an order.</summary>
internal static class RolloutCommands
{
    private static readonly TimeSpan SlowOrder = TimeSpan.FromSeconds(5);

    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var rollout = new Command("rollout", "Releases the changes of a keyspace to one ring of regions after another");
        rollout.Subcommands.Add(SetCommand.Build(add));
        rollout.Subcommands.Add(RolloutReports.Status(add));
        rollout.Subcommands.Add(DiffCommand.Build(add));
        rollout.Subcommands.Add(RolloutReports.Wait(add));
        rollout.Subcommands.Add(Plain(add, OrderKind.Abort, "abort", "Takes the change back from all rings, and holds the keyspace"));
        rollout.Subcommands.Add(DecisionCommands.Next(add));
        rollout.Subcommands.Add(DecisionCommands.Accept(add));
        rollout.Subcommands.Add(Plain(add, OrderKind.Resume, "resume", "Ends a hold, so that the next rollout starts"));
        rollout.Subcommands.Add(Plain(add, OrderKind.Discard, "discard", "Sets all rings and KEYSPACE.next back to the stable copy"));
        rollout.Subcommands.Add(PushCommand.Build(add));
        rollout.Subcommands.Add(ProbeCommand.Build(add));
        rollout.Subcommands.Add(Plain(add, OrderKind.Off, "off", "Ends staging, and deletes the rings and KEYSPACE.next"));
        return rollout;
    }

    private static Command Plain(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add, OrderKind kind, string word, string description)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        return add(new Verb(word, Needs.Write, description, $"qs rollout {word} routes") { keyspace }, async (parsed, run) =>
        {
            var name = parsed.GetRequiredValue(keyspace);
            var plan = (await ReadAsync(run, name)).Plan;
            var chosen = kind == OrderKind.Off ? await StagingCheck.FindChosenAsync(run, name, plan!) : null;

            // The state after a resume is "no rollout is running" for a moment, which would mislead.
            var done = kind switch
            {
                OrderKind.Resume => $"{name} is not held; follow it with 'qs rollout wait {name}'",
                OrderKind.Discard => await DescribeDiscardAsync(run, name),
                _ => null,
            };
            var code = await OrderAsync(run, name, new(kind), done);
            if (code == ExitCodes.Ok && chosen is not null)
            {
                run.Warn(chosen);
            }

            return code;
        });
    }

    private static async Task<string> DescribeDiscardAsync(Invocation run, string name)
    {
        const int MaxNamed = 10;
        var next = RolloutNames.Next(name);
        var audit = $"'qs history {next} KEY' still lists the discarded values";
        try
        {
            var keys = await new RolloutClient(run.Client).CompareAsync(RolloutNames.Stable(name), next, run.Cancellation)
                .Select(difference => difference.Key).Take(MaxNamed + 1).ToListAsync(run.Cancellation);
            var named = string.Join(", ", keys.Take(MaxNamed)) + (keys.Count > MaxNamed ? " and more keys" : "");
            return keys.Count == 0
                ? $"{next} and all rings match the stable copy."
                : $"discarded the changes of {named}; {audit}";
        }
        catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.KeyspaceNotFound or QuicksilverErrorCode.AccessDenied)
        {
            // To steer takes no right to read the stable copy.
            return $"discarded the changes of {next}; {audit}";
        }
    }

    internal static Task<RolloutState> ReadAsync(Invocation run, string name) =>
        new RolloutClient(run.Client).ReadAsync(KeyspaceName.Parse(name).Value, ReadOptions.Linearizable, run.Cancellation);

    /// <param name="done">What to say to people; by default the new state.</param>
    internal static async Task<int> OrderAsync(Invocation run, string name, RolloutOrder order, string? done = null)
    {
        var ordering = new RolloutClient(run.Client).OrderAsync(name, order, run.Cancellation);
        await ((Task)ordering).WaitAsync(SlowOrder, run.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!ordering.IsCompleted)
        {
            await run.Errors.WriteLineAsync(
                $"qs: Waiting for the hub, which continues even if you stop this command. See 'qs rollout status {name}'.");
        }

        var state = await ordering;
        if (state.Refusal is { } refusal)
        {
            await run.Errors.WriteLineAsync($"qs: {refusal}");
            return ExitCodes.ConditionFailed;
        }

        // A check can take seconds if a node is down. People read first that the order is done, and only JSON waits for the regions.
        var finding = order.Kind is OrderKind.Abort or OrderKind.Discard or OrderKind.Push ? RingReach.FindAsync(run, name) : null;
        RolloutReports.Write(run, name, state, run.Json && finding is not null ? await finding : null, done);
        RingReach.Report(run, finding is null ? [] : [await finding]);
        return ExitCodes.Ok;
    }
}
