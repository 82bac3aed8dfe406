using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs hub move</c></summary>
internal static class MoveCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add) => add(
        new Verb(
            "move", Needs.Change,
            "Confirms that members run with their data at the new addresses in Hub:Members, and no longer at the old ones. Needs no leader",
            "qs hub move", "qs hub move --gateway 10.0.2.1:30000"),
        (_, run) => RunAsync(run));

    private static async Task<int> RunAsync(Invocation run)
    {
        var limit = HubCommands.Longer(run.Deadline);
        await using var administrator = run.HubAdministrator;
        var answer = await administrator.MoveAsync(limit, run.Cancellation);
        if (answer.Status == HubAnswerStatus.Refused)
        {
            return await HubCommands.RefuseAsync(run, answer.Problem!);
        }

        foreach (var member in answer.Moved)
        {
            HubCommands.Say(run, member.Node, "moved", $"{member.Node} moved to {member.Endpoint}.");
        }

        foreach (var node in answer.Silent)
        {
            run.Warn($"{node} does not answer. If it has a new address, start it with that, and run this command again at its gateway.");
        }

        if (answer.Moved.Length == 0)
        {
            run.Warn("no member that answers has a new address. Correct Hub:Members on each member, and restart it. "
                + "A machine that was set up by init or join has no such setting: see maintenance.md#move-members-to-new-addresses.");
        }

        try
        {
            var leader = (await administrator.MembersAsync(limit, run.Cancellation)).Leader;
            HubCommands.Say(run, leader, "leads", $"{leader} is the leader.");
            return ExitCodes.Ok;
        }
        catch (QuicksilverException e)
        {
            throw new QuicksilverException(e.Code, $"The hub has no leader yet: a majority of its members must run. {e.Message}", e.Outcome, e);
        }
    }
}
