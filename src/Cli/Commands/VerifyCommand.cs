using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Streams;
using Quicksilver.Cli.Wording;
using Quicksilver.Cluster;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs verify</c></summary>
internal static class VerifyCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var reachable = new Option<bool>("--reachable") { Description = "Do not fail if a running region cannot be reached from here" };
        return add(
            new Verb(
                "verify", Needs.See, "Compares the data of all nodes that can be reached, at one revision, while writes continue", "qs verify")
            { reachable },
            (parsed, run) => RunAsync(run, parsed.GetValue(reachable)));
    }

    private static async Task<int> RunAsync(Invocation run, bool skipsUnrouted)
    {
        using var progress = new ProgressLine(run);
        var inspector = run.Inspector;
        inspector.OnVerified = share => progress.Show("comparing", share);
        var result = await inspector.VerifyAsync(run.Cancellation);
        progress.Clear();
        foreach (var node in result.Nodes)
        {
            Write(run, node, result);
        }

        foreach (var region in result.Copies)
        {
            Write(run, region);
        }

        foreach (var silent in result.Unreachable)
        {
            await run.Errors.WriteLineAsync($"qs: {silent.Address}: {silent.Why}");
        }

        if (result.Embedded.Count > 0)
        {
            run.Warn($"Embedded replicas were not compared: {string.Join(", ", result.Embedded)}.");
        }

        foreach (var region in result.Unrouted.Select(node => node.Region).Distinct())
        {
            run.Warn($"Region {region} runs, but cannot be reached from here. To compare it, run 'qs verify --reachable' in its network.");
        }

        if (!run.Json)
        {
            string[] absent = [.. result.Unreachable.Select(silent => silent.Address), .. result.Unrouted.Select(node => node.Node.Value)];
            run.WriteLine(VerifySummary.Of(result, absent));
        }

        var isComplete = result.Unreachable.Count == 0 && (skipsUnrouted || result.Unrouted.Count == 0);
        return !result.IsEqual ? ExitCodes.Error : isComplete ? ExitCodes.Ok : ExitCodes.Unavailable;
    }

    private static void Write(Invocation run, CopyCount region)
    {
        if (run.Json)
        {
            run.WriteJson(json =>
            {
                json.WriteString("region", region.Region.Value);
                json.WriteNumber("shards", region.Shards);
                json.WriteNumber("copies", region.Wanted);
                json.WriteNumber("shardsLackingCopies", region.Lacking);
                json.WriteNumber("fewestCopies", region.Fewest);
            });
        }
        else
        {
            run.WriteLine(VerifySummary.Of(region));
        }
    }

    private static void Write(Invocation run, NodeComparison node, Verification result)
    {
        var verdict = node.Problem is not null ? "notCompared" : result.Different.Contains(node.Node) ? "different" : "equal";
        if (run.Json)
        {
            run.WriteJson(json =>
            {
                json.WriteString("node", node.Node.Value);
                json.WriteString("region", node.Region.Value);
                json.WriteString("verdict", verdict);
                json.WriteNumber("revision", node.Position.Revision.Value);
                json.WriteString("chain", node.Chain.ToString());
                json.WriteString("state", node.State.ToString());
                json.WriteNumber("rows", node.Rows);
                if (node.Problem is not null)
                {
                    json.WriteString("problem", node.Problem);
                }
            });
        }
        else
        {
            verdict = node.Problem is null ? verdict : "unverified";
            run.WriteLine($"{node.Node,-10} {verdict,-11} chain {node.Chain}  state {node.State}  rows {node.Rows}{(node.Problem is null ? "" : "  " + node.Problem)}");
        }
    }
}
