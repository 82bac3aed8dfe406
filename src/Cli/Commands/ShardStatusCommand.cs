using System.CommandLine;
using System.Globalization;
using System.Text;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Shards;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs region shard status</c></summary>
internal static class ShardStatusCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var region = new Argument<string?>("region") { Description = "Default: all sharded regions", Arity = ArgumentArity.ZeroOrOne };
        return add(
            new Verb(
                "status", Needs.See, "Shows owners and edges: copies, where their values come from, cache and disk",
                "qs region shard status", "qs region shard status eu") { region },
            (parsed, run) => RunAsync(run, parsed.GetValue(region) is { } name ? ReplicationCommands.ParseRegion(name) : null));
    }

    private static async Task<int> RunAsync(Invocation run, RegionName? only)
    {
        var inspection = await run.Inspector.StatusAsync(run.Cancellation);
        var rows = await ShardCluster.ListAsync(run.Client, run.Cancellation);
        if (only is { } named && !rows.ContainsKey(named) && !inspection.Nodes.Any(node => node.Region == named))
        {
            return Removal.NotFound(run, $"No region '{named}' is known. 'qs status' lists the nodes and their regions.");
        }

        List<RegionName> regions = only is null ? [.. rows.Keys] : [only.Value];
        if (regions.Count == 0)
        {
            await run.Errors.WriteLineAsync("qs: No region is sharded.");
        }

        var isDegraded = false;
        foreach (var region in regions)
        {
            isDegraded |= !Show(run, region, rows.GetValueOrDefault(region) ?? ShardRow.Of(null), [.. inspection.Nodes.Where(node => node.Region == region)]);
        }

        return isDegraded ? ExitCodes.Unavailable : ExitCodes.Ok;
    }

    /// <returns>False if an owner does not respond, or a shard has no copy.</returns>
    internal static bool Show(Invocation run, RegionName region, ShardRow row, List<NodeStatus> nodes)
    {
        var census = ShardCensus.Of(nodes);
        var silent = row.Table.Current.Nodes.Union(row.Table.Next?.Nodes ?? []).Except(nodes.Select(node => node.Node)).ToList();
        if (run.Json)
        {
            run.WriteJson(json => ShardTableJson.Write(json, region, row, census, nodes, silent));
        }
        else
        {
            run.WriteLine(row.Problem is not null
                ? $"Region {region} has a table that cannot be read: {row.Problem}."
                : $"Region {region} has {ShardChange.Describe(row.Table.Current)}{(row.Table.Next is { } next ? $", and is moving to {ShardChange.Describe(next)}" : "")}.");
            if (row.Revision != Revision.None)
            {
                WriteTable(run, row.Table.Current, nodes, silent);
            }
        }

        foreach (var problem in census?.Problems(region) ?? [])
        {
            run.Errors.WriteLine($"qs: attention: {problem.Text}");
        }

        return silent.Count == 0 && census is not { WithoutCopy: > 0 };
    }

    private static void WriteTable(Invocation run, ShardLayout current, List<NodeStatus> nodes, List<NodeId> silent)
    {
        var table = new TextTable(
            ("node", 0), ("role", 0), ("complete", 0), ("cache", 1), ("from cache", 2), ("owners", 4), ("log", 7), ("upstream", 5), ("unavailable", 6), ("disk free", 3), ("state", 0));
        foreach (var node in nodes)
        {
            if (node.Shards is not { } shards || !ShardCensus.GetsTable(node))
            {
                table.Add(node.Node.Value, "full", "", "", "", "", "", "", "", StatusCommand.Size(node.FreeBytes), "does not get the table");
                continue;
            }

            var values = shards.Values;
            var all = values.Cache + values.Owner + values.Log + values.Upstream + values.Unavailable;
            string Share(long count) => all == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $"{100.0 * count / all:0.0} %");
            table.Add(
                node.Node.Value, ShardCensus.PartOf(shards) ?? "full", shards.Owned.Length > 0 ? $"{shards.Complete.Length} of {shards.Owned.Length}" : "",
                $"{StatusCommand.Size(shards.CacheBytes)} of {StatusCommand.Size(shards.CacheMaxBytes)}", Share(values.Cache), Share(values.Owner), Share(values.Log),
                Share(values.Upstream), $"{values.Unavailable}", StatusCommand.Size(node.FreeBytes),
                shards.Problem ?? (shards.IsSettled ? "settled" : $"checking rows, {Forecast.Describe(shards.Progress, shards.Left)}"));
        }

        foreach (var owner in silent)
        {
            table.Add(owner.Value, "owner", $"0 of {current.ShardsOf(owner).Count()}", "", "", "", "", "", "", "", "does not respond");
        }

        run.Write(Encoding.UTF8.GetBytes(table.Render(run.Around.Width)));
    }
}
