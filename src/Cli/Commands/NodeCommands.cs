using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Shards;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs node retire</c></summary>
internal static class NodeCommands
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var name = new Argument<string>("node") { Description = "The node of a region that is gone, for example eu-1" };
        var keep = new Option<bool>(RetiredMachine.KeepOption) { Description = "Leaves its certificate valid, so that it can start again" };
        var retire = add(
            new Verb(
                "retire", Needs.Change, "Stops reporting a permanently removed node as missing, and revokes it if it has joined",
                "qs node retire eu-1") { name, keep },
            async (parsed, run) =>
            {
                var node = HubCommands.Parse(parsed.GetRequiredValue(name));
                var machine = run.HasAllRights || parsed.GetValue(keep) ? null : await RetiredMachine.ReadAsync(run, node);
                if (await run.Inspector.RetireAsync(node, run.Cancellation) is { } refusal)
                {
                    return await HubCommands.RefuseAsync(run, refusal);
                }

                await (machine?.RevokeAsync(run) ?? Task.CompletedTask);
                HubCommands.Say(run, node, "retired", $"{node} was retired{(machine?.Rows.Count > 0 ? ", and its certificate is revoked" : "")}.");
                if (machine?.Rows.Count == 0)
                {
                    run.Warn($"no key of {node} was revoked. If its certificate was made by hand, revoke its file with qs certificates revoke.");
                }

                await WarnOfShardsAsync(run, node);
                return ExitCodes.Ok;
            });
        return new("node", "Changes which nodes the regions are expected to have") { retire };
    }

    /// <summary>Owners do not follow the roster: the shards of a retired node lack a copy until they are moved.</summary>
    private static async Task WarnOfShardsAsync(Invocation run, NodeId node)
    {
        try
        {
            foreach (var (region, row) in await ShardCluster.ListAsync(run.Client, run.Cancellation))
            {
                if (row.Table.Current.Nodes.Concat(row.Table.Next?.Nodes ?? []).Contains(node))
                {
                    run.Warn($"{node} still owns shards of region {region}. 'qs region shard status {region}' names the command that moves them.");
                }
            }
        }
        catch (QuicksilverException e)
        {
            run.Warn($"Could not check whether {node} owns shards: {e.Message}");
        }
    }
}
