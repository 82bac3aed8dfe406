using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Commands;
using Quicksilver.Cli.Differences;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Rollouts;

/// <summary><c>qs rollout diff</c></summary>
internal static class DiffCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        var keysOnly = new Option<bool>("--keys-only") { Description = "Leave the values out" };
        var verb = new Verb("diff", Needs.Read, "Shows the changes that have not reached all rings", "qs rollout diff routes")
        {
            keyspace, keysOnly,
        };
        return add(verb, async (parsed, run) =>
        {
            run.EndWithReader();
            var (name, rollouts) = (KeyspaceName.Parse(parsed.GetRequiredValue(keyspace)).Value, new RolloutClient(run.Client));
            await rollouts.ReadAsync(name, ReadOptions.Session, run.Cancellation);
            await foreach (var difference in rollouts.CompareAsync(RolloutNames.Stable(name), RolloutNames.Next(name), run.Cancellation))
            {
                await WriteAsync(run, difference, withValues: !parsed.GetValue(keysOnly));
            }

            return ExitCodes.Ok;
        });
    }

    private static async Task WriteAsync(Invocation run, KeyDifference difference, bool withValues)
    {
        var change = difference.Before is null ? "create" : difference.After is null ? "delete" : "update";
        if (!run.Json)
        {
            var lines = withValues ? await ValueDifference.DescribeAsync(difference.Before, difference.After, run.Cancellation) : "";
            run.WriteLines($"{change} {Terminal.Line(difference.Key.ToString())}{lines}");
            return;
        }

        (string Name, Entry? Entry)[] sides = [("before", difference.Before), ("after", difference.After)];
        run.WriteJson(json =>
        {
            json.WriteString("change", change);
            RowJson.WriteBytes(json, "key", difference.Key.Span);
            foreach (var side in sides.Where(side => withValues && side.Entry is { IsLeftOut: false }))
            {
                RowJson.WriteBytes(json, side.Name, side.Entry!.Value.Span);
            }
        });
    }
}
