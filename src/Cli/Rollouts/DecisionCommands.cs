using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Commands;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Rollouts;

/// <summary><c>qs rollout next|accept</c>, by which a person lets a change pass.</summary>
internal static class DecisionCommands
{
    private const int MaxNamedKeys = 10;

    public static Command Next(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var (keyspace, change) = (ValueCommands.KeyspaceArgument(), ChangeOption());
        var skip = new Option<bool>("--skip-bake")
        {
            Description = "Let the ring pass although its bake has not ended. That stays in the result as a doubt",
        };
        var inParts = new Option<bool>("--in-parts") { Description = "Start a change that is held because it exceeds one transaction" };
        var verb = new Verb(
            "next", Needs.Write, "Approves the change in a ring that has passed its bake", "qs rollout next routes --change 57")
        {
            keyspace, change, skip, inParts,
        };
        return add(verb, async (parsed, run) =>
        {
            var name = parsed.GetRequiredValue(keyspace);
            var state = await RolloutCommands.ReadAsync(run, name);
            var (order, command) = parsed.GetValue(skip)
                ? (RolloutDecisions.Skip(state), RolloutDecisions.CommandToSkip(name, state))
                : (RolloutDecisions.Approve(state), RolloutDecisions.CommandToApprove(name, state));

            // A skip needs the name of the change only if it also takes the place of a person's decision.
            var decides = state.AwaitsDecision || (state.Ring > 0 && state.Plan!.ApprovedRing == state.Ring);
            var decision = new Decision(order with { InParts = parsed.GetValue(inParts) }, command, decides);
            return await SendAsync(run, name, state, decision, parsed.GetValue(change));
        });
    }

    public static Command Accept(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var (keyspace, change) = (ValueCommands.KeyspaceArgument(), ChangeOption());
        var verb = new Verb(
            "accept", Needs.Write,
            "Lets one change pass with a collapse, or with the new exceptions or doubts that its status lists. They stay in its result",
            "qs rollout accept routes --change 57")
        {
            keyspace, change,
        };
        return add(verb, async (parsed, run) =>
        {
            var name = parsed.GetRequiredValue(keyspace);
            var state = await RolloutCommands.ReadAsync(run, name);
            var done = state.AwaitsDecision
                ? null
                : $"neither a collapse nor the listed exceptions stop this change; follow it with 'qs rollout wait {name}'";
            var decision = new Decision(RolloutDecisions.Accept(state), RolloutDecisions.CommandToAccept(name, state), true, done);
            return await SendAsync(run, name, state, decision, parsed.GetValue(change));
        });
    }

    /// <param name="Command">The same command with the name of the present change.</param>
    /// <param name="Done">What to say afterwards; by default the new state.</param>
    private sealed record Decision(RolloutOrder Order, string Command, bool NeedsName, string? Done = null);

    private static Option<long?> ChangeOption() => new("--change")
    {
        Description = "The change that you have checked, as 'qs rollout status' and 'qs rollout wait' name it. "
            + "Without it, a terminal shows the keys and asks",
        HelpName = "N",
    };

    private static async Task<int> SendAsync(Invocation run, string name, RolloutState state, Decision decision, long? seen)
    {
        if (state.Phase == RolloutPhase.Idle)
        {
            // The hub rejects it, and first tells a caller without the right to steer about that.
            return await RolloutCommands.OrderAsync(run, name, decision.Order);
        }

        // The order would be sent after the copy, for a step that the person has not seen.
        var refusal = state.Phase is RolloutPhase.Copying or RolloutPhase.Finishing or RolloutPhase.Aborting
            ? $"Nothing was changed, because the hub is busy: {RolloutWords.Describe(state)}. See 'qs rollout status {name}'."
            : RolloutDecisions.RefusalOf(name, state, decision.Order);
        if (refusal is null && seen is not null && seen != state.Change)
        {
            refusal = $"Nothing was changed, because change {seen} is not the present one of '{name}'. "
                + $"See 'qs rollout status {name}' and 'qs rollout diff {name}'.";
        }
        else if (refusal is null && seen is null && decision.NeedsName)
        {
            var keys = await DescribeAsync(run, name, state);
            refusal = await Confirmation.AskAsync(run, $"{keys} To let it pass, type 'yes': ") switch
            {
                "yes" => null,
                null => $"Nothing was changed, because the command does not name the change. {keys} "
                    + $"If that is the change that you have checked, run '{decision.Command}'.",
                _ => "Nothing was changed.",
            };
        }

        if (refusal is null)
        {
            return await RolloutCommands.OrderAsync(run, name, decision.Order, decision.Done);
        }

        await run.Errors.WriteLineAsync($"qs: {refusal}");
        return ExitCodes.ConditionFailed;
    }

    private static async Task<string> DescribeAsync(Invocation run, string name, RolloutState state)
    {
        var changed = state.Ring > 0 ? RolloutNames.Ring(name, 1) : RolloutNames.Next(name);
        try
        {
            var keys = await new RolloutClient(run.Client).CompareAsync(RolloutNames.Stable(name), changed, run.Cancellation)
                .Select(difference => Terminal.Line(difference.Key.ToString())).Take(MaxNamedKeys + 1).ToListAsync(run.Cancellation);
            return $"Change {state.Change} has {string.Join(", ", keys.Take(MaxNamedKeys))}{(keys.Count > MaxNamedKeys ? " and more keys" : "")}.";
        }
        catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.KeyspaceNotFound or QuicksilverErrorCode.AccessDenied)
        {
            // To steer takes no right to read the stable copy.
            return $"The present change of '{name}' is {state.Change}.";
        }
    }
}
