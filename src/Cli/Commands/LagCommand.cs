using System.CommandLine;
using System.Globalization;
using System.Text;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs lag</c></summary>
internal static class LagCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var watch = new Option<bool>("--watch") { Description = "Repeat until interrupted" };
        var every = TimeOptions.Seconds("--every", "Refresh interval: seconds, or 500ms or 2m", 1, 0.2, 3_600);
        return add(
            new Verb(
                "lag", Needs.See, "Shows how far each replica lags behind its upstream and the hub", "qs lag",
                "qs lag --watch --every 5") { watch, every },
            async (parsed, run) =>
            {
                run.EndWithReader();
                var code = ExitCodes.Ok;
                if (!parsed.GetValue(watch))
                {
                    return Show(run, await run.Inspector.StatusAsync(run.Cancellation));
                }

                try
                {
                    await foreach (var inspection in run.Inspector.WatchStatusAsync(TimeSpan.FromSeconds(parsed.GetValue(every)), run.Cancellation))
                    {
                        code = Show(run, inspection);
                    }
                }
                catch (OperationCanceledException) when (run.Around.Interrupted.IsCancellationRequested)
                {
                    // Interrupted, as was meant.
                }

                return code;
            });
    }

    private static int Show(Invocation run, Inspection inspection)
    {
        // The newest that anybody has: the hub's leader, where it answers.
        var newest = inspection.Nodes.Max(node => node.Position.Revision.Value);

        // If all nodes that answer are cut off, the hub may have any number of later revisions.
        var isNewestKnown = inspection.Nodes.Any(node => node.Lag <= Diagnosis.MaxLag);
        long? BehindNewest(NodeStatus node) => isNewestKnown ? newest - node.Position.Revision.Value : null;
        var replicas = inspection.Nodes.Where(node => node.Role == NodeRole.Replica).ToList();
        if (run.Json)
        {
            foreach (var node in replicas)
            {
                run.WriteJson(json =>
                {
                    json.WriteString("node", node.Node.Value);
                    json.WriteString("region", node.Region.Value);
                    json.WriteString("source", node.Path is [var source, ..] ? source.Value : null);
                    json.WriteNumber("revision", node.Position.Revision.Value);
                    if (BehindNewest(node) is { } lacking)
                    {
                        json.WriteNumber("behindNewest", lacking);
                    }
                    else
                    {
                        json.WriteNull("behindNewest");
                    }

                    if (node.LagRevisions is { } behind)
                    {
                        json.WriteNumber("behindSource", behind);
                    }
                    else
                    {
                        json.WriteNull("behindSource");
                    }

                    if (node.Lag is { } lag)
                    {
                        json.WriteNumber("lagSeconds", Math.Round(lag.TotalSeconds, 3));
                    }
                    else
                    {
                        json.WriteNull("lagSeconds");
                    }

                    json.WriteString("state", node.State);
                });
            }
        }
        else
        {
            var table = new TextTable(
                ("node", 0), ("region", 5), ("source", 4), ("revision", 2), ("behind the newest", 1), ("behind its source", 6), ("lag", 3), ("state", 0));
            foreach (var node in replicas)
            {
                table.Add(
                    node.Node.Value, node.Region.Value, node.Path is [var source, ..] ? source.Value : "", node.Position.Revision.ToString(),
                    BehindNewest(node)?.ToString(CultureInfo.InvariantCulture) ?? "?",
                    node.LagRevisions?.ToString(CultureInfo.InvariantCulture) ?? "?",
                    WriteReach.ShownLag(node.Lag, BehindNewest(node)) is { } lag ? $"{lag.TotalSeconds.ToString("0.000", CultureInfo.InvariantCulture)} s" : "?",
                    node.State);
            }

            run.Write(Encoding.UTF8.GetBytes(table.Render(run.Around.Width)));
        }

        foreach (var silent in inspection.Unreachable)
        {
            run.Errors.WriteLine($"qs: {silent.Address}: {silent.Why}");
        }

        foreach (var region in inspection.Silent)
        {
            run.Warn(region.Text);
        }

        return inspection.Unreachable.Count == 0 ? ExitCodes.Ok : ExitCodes.Unavailable;
    }
}
