using System.CommandLine;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs hub dismiss-restore</c></summary>
internal static class DismissRestoreCommand
{
    private const string Warning =
        "If the restored hub still runs, or is started again, two hubs take writes. Every replica that reaches this hub drops the "
        + "writes of the restored one. Stop the restored hub and delete its data.";

    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var history = new Argument<string?>("history")
        {
            Description =
                "History of the restore, as 'qs status' names it. Without it, the command only lists the restores that nodes report",
            Arity = ArgumentArity.ZeroOrOne,
        };
        return add(
            new Verb(
                "dismiss-restore", Needs.Change, "Declares a restore a mistake, so that the hub from before it takes writes again",
                "qs hub dismiss-restore ffffffff6b2c1d009f3a5c7e1b2d4f60") { history },
            (parsed, run) => parsed.GetValue(history) is { } text ? DismissAsync(run, Parse(text)) : ListAsync(run));
    }

    private static HistoryId Parse(string text) => HistoryId.TryParse(text, out var history) && history.IsRestored
        ? history
        : throw new FormatException($"'{text}' is not the history of a restore. 'qs hub dismiss-restore' without an argument lists them.");

    private static async Task<int> ListAsync(Invocation run)
    {
        var nodes = (await run.Inspector.StatusAsync(run.Cancellation)).Nodes.Where(node => node.Restore is not null).ToList();
        if (nodes.Count == 0)
        {
            return await HubCommands.RefuseAsync(run, "No node that was reached waits for a restored hub.");
        }

        foreach (var node in nodes.OrderBy(node => node.Role != NodeRole.Hub).DistinctBy(node => node.Restore!.History))
        {
            await run.Errors.WriteLineAsync($"qs: {node.Node}: {node.Restore!.Report}. To dismiss that, run '{node.Restore.Command}'.");
        }

        return await HubCommands.RefuseAsync(run, $"Nothing was changed. {Warning}");
    }

    private static async Task<int> DismissAsync(Invocation run, HistoryId history)
    {
        await using var hub = run.HubAdministrator;
        var limit = HubCommands.Longer(run.Deadline);
        if (await hub.DismissRestoreAsync(history, isDryRun: true, limit, run.Cancellation) is { } refusal)
        {
            return await HubCommands.RefuseAsync(run, refusal);
        }

        var found = await run.Inspector.StatusAsync(run.Cancellation);
        if (!found.Nodes.Any(node => Knows(node, history)))
        {
            return await HubCommands.RefuseAsync(
                run, $"No node that was reached knows of the restore {history}. 'qs status' names the right one.");
        }

        if (await FindRestoredHubAsync(run, found.Nodes, history) is { } running)
        {
            return await HubCommands.RefuseAsync(
                run, $"The restored hub runs: {running.Node} answers at {running.Gateway}. Stop it and delete its data first.");
        }

        // All members are asked first: one that has recorded the dismissal tells the others, whatever they reach.
        var members = found.Nodes.Where(node => node.Role == NodeRole.Hub && history.Replaces(node.Position.History)).ToList();
        if (await AskAllAsync(run, members, history, isDryRun: true) is { } objection)
        {
            return await HubCommands.RefuseAsync(run, objection);
        }

        await run.Errors.WriteLineAsync($"qs: {Warning}");
        if (await hub.DismissRestoreAsync(history, isDryRun: false, limit, run.Cancellation) is { } failure)
        {
            return await HubCommands.RefuseAsync(run, failure);
        }

        if (await AskAllAsync(run, members, history, isDryRun: false) is { } late)
        {
            await run.Errors.WriteLineAsync($"qs: {late}");
        }

        foreach (var missed in found.Unreachable)
        {
            await run.Errors.WriteLineAsync(
                $"qs: {missed.Address} was not reached. It learns of the dismissal when it connects to the hub.");
        }

        return await AwaitLeaderAsync(run, hub, history, limit);
    }

    private static bool Knows(NodeStatus node, HistoryId history) =>
        node.Restore?.History == history || node.Position.History == history || node.DismissedRestores?.Contains(history) == true;

    /// <summary>Also looks from the nodes that reported the restore: they may still list the restored hub among their upstreams.</summary>
    private static async Task<NodeStatus?> FindRestoredHubAsync(Invocation run, IReadOnlyList<NodeStatus> nodes, HistoryId history)
    {
        var sources = nodes.Where(node => node.Restore?.History == history).Select(node => node.Restore!.Gateway).OfType<string>()
            .Except(nodes.Select(node => node.Gateway)).Where(gateway => GatewayAddress.TryParse(gateway, out _)).ToList();
        try
        {
            if (sources.Count > 0)
            {
                var inspector = new ClusterInspector(sources, TimeProvider.System, NullLoggerFactory.Instance)
                {
                    Certificate = run.Certificate, Relay = run.Relay,
                };
                nodes = [.. nodes, .. (await inspector.StatusAsync(run.Cancellation)).Nodes];
            }
        }
        catch (QuicksilverException e)
        {
            // The stray node is usually stopped by now.
            await RequireRelayAsync(run, e);
        }

        return nodes.FirstOrDefault(node => node.Role == NodeRole.Hub && node.Position.History == history);
    }

    /// <summary>With a token, the node that relays may have failed in place of the node that was asked.</summary>
    private static async Task RequireRelayAsync(Invocation run, QuicksilverException failure)
    {
        if (run.Relay is { } relay)
        {
            await relay.RequireAsync(AdminOperation.ChangeCluster, TimeSpan.Zero, run.Cancellation);
            run.Warn($"a node was not asked whether the restored hub runs: {failure.Message}");
        }
    }

    /// <summary>The first refusal, or null.</summary>
    private static async Task<string?> AskAllAsync(Invocation run, IEnumerable<NodeStatus> members, HistoryId history, bool isDryRun)
    {
        var refusals = await Task.WhenAll(members.Select(async member =>
        {
            await using var one = new HubAdministrator([member.Gateway], TimeProvider.System, NullLoggerFactory.Instance)
            {
                Certificate = run.Certificate, Relay = run.Relay,
            };
            try
            {
                return await one.DismissRestoreAsync(history, isDryRun, TimeSpan.Zero, run.Cancellation);
            }
            catch (QuicksilverException e)
            {
                // It learns of the dismissal from the other members.
                await (isDryRun ? RequireRelayAsync(run, e) : Task.CompletedTask);
                return null;
            }
        }));
        return Array.Find(refusals, refusal => refusal is not null);
    }

    private static async Task<int> AwaitLeaderAsync(Invocation run, HubAdministrator hub, HistoryId history, TimeSpan limit)
    {
        try
        {
            var leader = (await hub.MembersAsync(limit, run.Cancellation)).Leader;
            HubCommands.Say(
                run, leader, "dismissed", $"Dismissed the restore {history}. {leader} is the leader, and the hub accepts writes.");
            return ExitCodes.Ok;
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.Unavailable)
        {
            return await HubCommands.RefuseAsync(
                run, "The restore is dismissed, but the hub has no leader yet. Start a majority of its members, and check 'qs status'.");
        }
    }
}
