using System.CommandLine;
using System.Net;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Trust;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs hub list|add|remove|repair|transfer|move|upgrade|correct-time|dismiss-restore</c></summary>
internal static class HubCommands
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var hub = new Command("hub", "Lists and changes the voting members of the hub. A certificate needs a gateway of a hub node");
        hub.Subcommands.Add(List(add));
        hub.Subcommands.Add(Add(add));
        hub.Subcommands.Add(Remove(add));
        hub.Subcommands.Add(Repair(add));
        hub.Subcommands.Add(Transfer(add));
        hub.Subcommands.Add(MoveCommand.Build(add));
        hub.Subcommands.Add(Upgrade(add));
        hub.Subcommands.Add(CorrectTime(add));
        hub.Subcommands.Add(DismissRestoreCommand.Build(add));
        return hub;
    }

    private static Command List(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add) => add(
        new Verb("list", Needs.See, "Lists the voting members, and as 'invited' the nodes that are approved to join", "qs hub list"),
        async (_, run) =>
        {
            await using var administrator = run.HubAdministrator;
            var (hub, unreached) = await administrator.DescribeAsync(run.Deadline, run.Cancellation);
            foreach (var member in hub.Members)
            {
                Write(run, member, member.Node == hub.Leader ? "leader" : "follower");
            }

            foreach (var invited in hub.Invited)
            {
                Write(run, invited, "invited");
            }

            if (unreached is not null)
            {
                await run.Errors.WriteLineAsync($"qs: attention: {unreached}.");
            }

            return ExitCodes.Ok;
        });

    private static Argument<string> NodeArgument(string description) => new("node") { Description = description };

    private static Option<double> WaitOption(string description, double seconds) => new("--wait")
    {
        Description = description,
        DefaultValueFactory = _ => seconds,
        Validators = { Checks.Between(0, 86_400) },
    };

    private static Command Add(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var name = NodeArgument("Name of the node, for example hub-3");
        var endpoint = new Option<string>("--endpoint") { Description = "HOST:PORT of its Raft port, as in its own Hub:Members", Required = true };
        var wait = WaitOption("Seconds to wait until the node has joined", 300);
        return add(
            new Verb(
                "add", Needs.Change, "Adds a voting member: approves the node and waits until it has joined. A hub has at most five",
                "qs hub add hub-3 --endpoint 10.0.0.4:32000")
            { name, endpoint, wait },
            async (parsed, run) =>
            {
                var node = Parse(parsed.GetRequiredValue(name));
                var text = parsed.GetRequiredValue(endpoint);
                if (IPEndPoint.TryParse(text, out var place)
                    ? place.Port == 0 || place.Address.Equals(IPAddress.Any) || place.Address.Equals(IPAddress.IPv6Any)
                    : !GatewayAddress.TryParse(text, out _))
                {
                    throw new FormatException($"--endpoint is '{text}'; it must be the HOST:PORT of a Raft port.");
                }

                await using var administrator = run.HubAdministrator;
                if (await administrator.InviteAsync(new(node, place?.ToString() ?? text), Longer(run.Deadline), run.Cancellation) is { } refusal)
                {
                    return await RefuseAsync(run, refusal);
                }

                Say(run, node, "invited", $"{node} is approved. Waiting for it to join; start its process if nothing else does.");
                return await WaitAsync(run, administrator, node, parsed.GetValue(wait), "is a member.");
            });
    }

    private static Command Remove(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var name = NodeArgument("The member to remove, or the invited node to cancel");
        var force = new Option<bool>("--force") { Description = "Even if the member is healthy" };
        return add(
            new Verb(
                "remove", Needs.Steer, "Removes a member permanently. A hub of two cannot be reduced",
                "qs hub remove hub-2") { name, force },
            async (parsed, run) =>
            {
                var node = Parse(parsed.GetRequiredValue(name));
                await using var administrator = run.HubAdministrator;
                if (await administrator.RemoveAsync(node, parsed.GetValue(force), Longer(run.Deadline), run.Cancellation) is { } refusal)
                {
                    return await RefuseAsync(run, refusal);
                }

                Say(run, node, "removed", $"{node} was removed. Stop its process.");
                await FormerHubMachine.WarnAfterRemovalAsync(run, node);
                return ExitCodes.Ok;
            });
    }

    private static Command Repair(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var name = NodeArgument("The member to rebuild, for example hub-2");
        var force = new Option<bool>("--force") { Description = "Even if the member is healthy" };
        var wait = WaitOption("Seconds to wait until the node has joined again", 300);
        return add(
            new Verb(
                "repair", Needs.Steer, "Rebuilds a member that lost its data, from a snapshot of another member",
                "qs hub repair hub-2") { name, force, wait },
            async (parsed, run) =>
            {
                var node = Parse(parsed.GetRequiredValue(name));
                await using var administrator = run.HubAdministrator;
                if (await administrator.RepairAsync(node, parsed.GetValue(force), Longer(run.Deadline), run.Cancellation) is { } refusal)
                {
                    return await RefuseAsync(run, refusal);
                }

                Say(run, node, "removed", $"{node} was removed. Waiting for it to join again; start its process if nothing restarts it.");
                return await WaitAsync(run, administrator, node, parsed.GetValue(wait), "is a member again.");
            });
    }

    private static Command Transfer(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var to = new Option<string?>("--to") { Description = "The new leader; any other member by default" };
        var wait = WaitOption("Seconds to wait for the new leader", 30);
        return add(
            new Verb(
                "transfer", Needs.Steer, "Transfers leadership and waits until the new leader is elected",
                "qs hub transfer --to hub-1") { to, wait },
            async (parsed, run) =>
            {
                NodeId? node = parsed.GetValue(to) is { } text ? Parse(text) : null;
                await using var administrator = run.HubAdministrator;
                var transfer = await administrator.TransferAsync(node, TimeSpan.FromSeconds(parsed.GetValue(wait)), run.Cancellation);
                if (transfer.Problem is { } problem)
                {
                    return await RefuseAsync(run, $"{problem} The leader is {transfer.Leader}.");
                }

                Say(run, transfer.Leader, "leads", $"{transfer.Leader} is the leader.");
                return ExitCodes.Ok;
            });
    }

    private static Command Upgrade(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add) => add(
        new Verb(
            "upgrade", Needs.Change,
            "Raises the feature level, which turns on the features that all members must know. Older versions cannot be used afterwards",
            "qs hub upgrade"),
        async (_, run) =>
        {
            if (await OpenTrustRules.FindAsync(run) is [_, ..] open)
            {
                return await RefuseAsync(run, $"The hub was not upgraded, because strangers can get rights.\n{string.Join('\n', open)}");
            }

            var lenient = await UpgradeCheck.FindLenientPlansAsync(run);
            await using var administrator = run.HubAdministrator;
            var refusal = await administrator.UpgradeAsync(Longer(run.Deadline), run.Cancellation);
            refusal ??= await UpgradeCheck.FindOldLeaderAsync(run);
            if (refusal is not null)
            {
                return await RefuseAsync(run, refusal);
            }

            if (run.Json)
            {
                run.WriteJson(json => json.WriteString("step", "upgraded"));
            }
            else
            {
                run.WriteLine("the hub is upgraded");
            }

            foreach (var name in lenient)
            {
                await run.Errors.WriteLineAsync(
                    $"qs: The plan of '{name}' is now strict: a collapse of successful answers takes a change back. "
                    + $"To let one change pass, run 'qs rollout accept {name}'.");
            }

            return ExitCodes.Ok;
        });

    private static Command CorrectTime(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add) => add(
        new Verb(
            "correct-time", Needs.Change,
            "Sets the hub's time back to the clocks of its members after a jump ahead. Keys keep the time to live that they have left",
            "qs hub correct-time"),
        async (_, run) =>
        {
            await using var administrator = run.HubAdministrator;
            var answer = await administrator.CorrectTimeAsync(Longer(run.Deadline), run.Cancellation);
            if (answer.Status == HubAnswerStatus.Refused)
            {
                return await RefuseAsync(run, answer.Problem!);
            }

            if (run.Json)
            {
                run.WriteJson(json => json.WriteString("step", answer.Problem is null ? "right" : "corrected"));
            }
            else
            {
                run.WriteLine(answer.Problem ?? "The hub's time needs no correction.");
            }

            return ExitCodes.Ok;
        });

    internal static NodeId Parse(string text) => NodeId.TryParse(text, out var node) ? node : throw new FormatException($"'{text}' is not the name of a node.");

    internal static async Task<int> RefuseAsync(Invocation run, string refusal)
    {
        await run.Errors.WriteLinesAsync($"qs: {refusal}");
        return ExitCodes.Error;
    }

    private static async Task<int> WaitAsync(Invocation run, HubAdministrator administrator, NodeId node, double seconds, string text)
    {
        await administrator.WaitForMemberAsync(node, TimeSpan.FromSeconds(seconds), run.Cancellation);
        Say(run, node, "joined", $"{node} {text}");
        return ExitCodes.Ok;
    }

    /// <summary>A leader that is to be removed hands over first, which takes an election.</summary>
    internal static TimeSpan Longer(TimeSpan deadline) => deadline > TimeSpan.FromSeconds(20) ? deadline : TimeSpan.FromSeconds(20);

    internal static void Say(Invocation run, NodeId node, string step, string text)
    {
        if (run.Json)
        {
            run.WriteJson(json =>
            {
                json.WriteString("node", node.Value);
                json.WriteString("step", step);
            });
        }
        else
        {
            run.WriteLine(text);
        }
    }

    private static void Write(Invocation run, HubMemberInfo member, string role)
    {
        if (run.Json)
        {
            run.WriteJson(json =>
            {
                json.WriteString("node", member.Node.Value);
                json.WriteString("endpoint", member.Endpoint);
                json.WriteString("role", role);
            });
        }
        else
        {
            run.WriteLine($"{member.Node,-10} {member.Endpoint,-22} {role}");
        }
    }
}
