using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Shards;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs region shard</c></summary>
internal static class ShardCommands
{
    /// <summary>Least time between two lines about one node.</summary>
    private static readonly TimeSpan ProgressPeriod = TimeSpan.FromSeconds(2);

    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var region = new Argument<string>("region") { Description = "The region, for example eu" };
        var nodes = new Argument<string[]>("nodes") { Description = "Nodes of the region", Arity = ArgumentArity.OneOrMore };
        var old = new Argument<string>("old") { Description = "The owner to replace; it need not be running" };
        var replacement = new Argument<string>("new") { Description = "The running node that takes its shards" };
        var owners = new Option<string>("--owners") { Description = "The nodes that keep values, separated by commas. All others are edges", HelpName = "NODES", Required = true };
        var copies = new Option<int?>("--copies") { Description = "Owners of each shard. Default: unchanged, at first 2" };
        copies.Validators.Add(Checks.Between(1, ShardTable.MaxCopies));
        var shards = new Option<int?>("--shards") { Description = "Number of shards. Default: unchanged, at first 32" };
        shards.Validators.Add(Checks.Between(1, Limits.SlotCount));
        var keyspaces = new Option<string?>("--keyspaces") { Description = "Patterns of the keyspaces to shard, separated by commas. Default: unchanged, at first '*'", HelpName = "PATTERNS" };
        var cacheOnly = new Option<bool>("--cache-only") { Description = "Owners keep no values either, and share their caches; --cache-only false ends that" };
        var isNew = new Option<bool>("--new") { Description = "The nodes of the region have not started yet. They then never need the disk for all values" };
        var dryRun = new Option<bool>("--dry-run") { Description = "Check and show the change, and change nothing" };
        var skipDisk = new Option<bool>("--skip-disk-check") { Description = "Begin even if a node seems to lack the disk space" };

        Command Changing(Verb verb, Func<ParseResult, ShardRequest> read, bool begins = true)
        {
            verb.Arguments.Insert(0, region);
            verb.Options.Add(dryRun);
            if (begins)
            {
                verb.Options.Add(skipDisk);
            }

            return add(verb, (parsed, run) => ChangeAsync(
                run, ReplicationCommands.ParseRegion(parsed.GetRequiredValue(region)), read(parsed), parsed.GetValue(dryRun), !(begins && parsed.GetValue(skipDisk))));
        }

        var shard = new Command("shard", "Divides the values of a region among its nodes")
        {
            Changing(
                new(
                    "set", Needs.Change, "Shards a region, or changes the given settings, and waits for the move",
                    "qs region shard set eu --owners eu-0,eu-1,eu-2")
                {
                    owners, copies, shards, keyspaces, cacheOnly, isNew,
                },
                parsed => new ShardRequest.Update(
                    ParseNodes(Split(parsed.GetRequiredValue(owners), owners)), parsed.GetValue(copies), parsed.GetValue(shards),
                    parsed.GetValue(keyspaces) is not { } text ? null
                        : Subscription.TryCreate(Split(text, keyspaces), out var patterns, out var problem) ? patterns
                        : throw new FormatException($"--keyspaces: {problem}."),
                    parsed.IsGiven(cacheOnly) ? parsed.GetValue(cacheOnly) : null) { IsNewRegion = parsed.GetValue(isNew) }),
            Changing(
                new("join", Needs.Change, "Makes running nodes owners, and waits for the move", "qs region shard join eu eu-3") { nodes },
                parsed => new ShardRequest.Join(ParseNodes(parsed.GetRequiredValue(nodes)))),
            Changing(
                new(
                    "leave", Needs.Change, "Moves the shards of owners to the others, and waits for the move",
                    "qs region shard leave eu eu-3") { nodes },
                parsed => new ShardRequest.Leave(ParseNodes(parsed.GetRequiredValue(nodes)))),
            Changing(
                new(
                    "replace", Needs.Change, "Moves the shards of an owner to another node, and waits for the move",
                    "qs region shard replace eu eu-1 eu-3") { old, replacement },
                parsed => new ShardRequest.Replace(HubCommands.Parse(parsed.GetRequiredValue(old)), HubCommands.Parse(parsed.GetRequiredValue(replacement)))),
            Changing(
                new("resume", Needs.Change, "Finishes a move whose command was interrupted", "qs region shard resume eu"),
                _ => new ShardRequest.Resume(), begins: false),
            Changing(
                new("cancel", Needs.Change, "Ends an unfinished move: the owners remain as before it", "qs region shard cancel eu"),
                _ => new ShardRequest.Cancel(), begins: false),
            Changing(
                new("off", Needs.Change, "Gives every node of a region all values again", "qs region shard off eu"),
                _ => new ShardRequest.Off()),
            ShardStatusCommand.Build(add),
        };
        return new("region", "Changes how a region stores its data") { shard };
    }

    private static string[] Split(string text, Option option) => text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) is [_, ..] parts
        ? parts
        : throw new FormatException($"{option.Name} is empty. Write names, separated by commas.");

    private static List<NodeId> ParseNodes(string[] names) => [.. names.Select(HubCommands.Parse)];

    private static async Task<int> ChangeAsync(Invocation run, RegionName region, ShardRequest request, bool isDryRun, bool checksDisk)
    {
        await using var connection = run.Connect();
        var cluster = new ShardCluster(region, run.Client, connection, run.Deadline, run.Time);
        var move = new ShardMove(region, cluster, TimeProvider.System);
        var isWaiting = false;
        try
        {
            var plan = await move.PlanAsync(request, checksDisk, run.Cancellation);
            Show(run, region, plan, request);
            var progress = Progress(run);
            var (row, leftOut) = isDryRun ? new(plan.Row, []) : await move.RunAsync(
                plan,
                waits =>
                {
                    isWaiting = true;
                    progress(waits);
                },
                run.Cancellation);
            foreach (var (node, what) in leftOut)
            {
                run.Warn($"{node} was left out: it {what}. It applies the change when it replicates again.");
            }

            if (run.Json)
            {
                run.WriteJson(json =>
                {
                    json.WriteString("region", region.Value);
                    json.WriteString("outcome", isDryRun ? "planned" : "done");
                    json.WriteNumber("revision", row.Revision.Value);
                    ShardTableJson.Write(json, "layout", plan.Target);
                    ShardJson.Write(json, "leftOut", leftOut.Select(node => node.Node.Value));
                });
            }
            else
            {
                run.WriteLine(isDryRun ? "Nothing was changed (--dry-run)." : $"Region {region} has {ShardChange.Describe(plan.Target)}.");
            }

            return ExitCodes.Ok;
        }
        catch (ShardRefusalException e)
        {
            foreach (var line in e.Message.Split('\n'))
            {
                await run.Errors.WriteLineAsync($"qs: {line}");
            }

            return e.IsConflict ? ExitCodes.ConditionFailed : ExitCodes.Error;
        }
        catch (Exception e) when (isWaiting && e is OperationCanceledException or QuicksilverException)
        {
            await run.Errors.WriteLineAsync($"qs: The move is not finished, and the region still serves. Continue with 'qs region shard resume {region}'.");
            throw;
        }
    }

    private static void Show(Invocation run, RegionName region, ShardPlan plan, ShardRequest request)
    {
        foreach (var warning in plan.Warnings)
        {
            run.Warn(warning);
        }

        var change = plan.Change;
        if (plan.Row is { Table.Next: null, Problem: null } && change.IsNone)
        {
            run.Errors.WriteLine($"qs: {(request is ShardRequest.Cancel or ShardRequest.Resume ? "No move is under way in" : "Nothing needs to move in")} region {region}.");
        }
        else if (!run.Json && !change.IsNone && !plan.IsNewRegion)
        {
            run.WriteLine($"Moving region {region} to {ShardChange.Describe(change.To)}.");
            foreach (var node in change.From.Nodes.Union(change.To.Nodes))
            {
                var before = change.From.ShardCount == 0 ? "all" : $"{change.From.ShardsOf(node).Count()}";
                var after = change.To.ShardCount == 0 ? "all" : $"{change.To.ShardsOf(node).Count()}";
                run.WriteLine($"  {node}: {before} -> {after} shards, fetches {(int)Math.Ceiling(100 * change.Gained(node))} % of the values");
            }
        }
    }

    /// <summary>Writes a line when the state of a node has changed.</summary>
    private static Action<IReadOnlyList<ShardWait>> Progress(Invocation run)
    {
        var said = new Dictionary<NodeId, (string What, long At)>();
        return waits =>
        {
            foreach (var (node, what) in waits)
            {
                if (!said.TryGetValue(node, out var last) || (last.What != what && TimeProvider.System.GetElapsedTime(last.At) >= ProgressPeriod))
                {
                    said[node] = (what, TimeProvider.System.GetTimestamp());
                    run.Errors.WriteLine($"qs: waiting: {node} {what}.");
                }
            }
        };
    }
}
