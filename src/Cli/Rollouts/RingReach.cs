using Quicksilver.Cli.Commands;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Cli.Rollouts;

/// <summary>Names the nodes that still serve their ring as it was before, such as paused ones. It never changes the exit code.</summary>
internal static class RingReach
{
    /// <param name="options">For the read of the state; nodes are compared with the revision of that read.</param>
    public static async Task ReportAsync(Invocation run, string name, ReadOptions options)
    {
        if (!await run.MaySeeClusterAsync())
        {
            await run.Errors.WriteLineAsync(
                "qs: A paused or disconnected node keeps its old values. "
                    + "To find such nodes, run 'qs status'. That needs the right --operate.");
            return;
        }

        try
        {
            await new RolloutClient(run.Client).ReadAsync(name, options, run.Cancellation);
            var position = run.Client.Session!.Value.Position;
            var (inspection, behind) = await NodeReach.WaitAsync(
                run, node => !node.Position.Covers(position),
                node => node.Condition is not (NodeCondition.Disconnected or NodeCondition.Paused or NodeCondition.Stopped));
            List<string> places =
            [
                .. behind.Select(node => $"{node.Node} ({node.State.TrimEnd('.')})"),
                .. inspection.Unseen.Select(missing => $"{missing} (not reached)"),
                .. inspection.Silent.Select(silent => $"region {silent.Region} (not reached)"),
            ];
            if (places.Count > 0)
            {
                var more = places.Count > NodeReach.MaxNamed ? $", and {places.Count - NodeReach.MaxNamed} more" : "";
                run.Warn($"these may still serve older values of '{name}': {string.Join(", ", places.Take(NodeReach.MaxNamed))}{more}. "
                    + "See qs status; 'qs replication resume' ends a pause.");
            }
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            var cause = run.Cancellation.IsCancellationRequested ? "the check was interrupted" : e.Message.TrimEnd('.');
            run.Warn($"it is not known which nodes have this state: {cause}. See qs status.");
        }
    }
}
