using Quicksilver.Cli.Wording;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>Names the nodes at which a committed removal of access is not known to be in force. It never changes the exit code.</summary>
internal static class RemovalReach
{
    /// <summary>Waits until the connected nodes enforce it, and warns of all others.</summary>
    /// <param name="revision">Of the removal, in the history of the command's session.</param>
    /// <param name="isCertificate">True for a revoked certificate.</param>
    public static async Task ReportAsync(Invocation run, Revision revision, bool isCertificate = false)
    {
        if (!await run.MaySeeClusterAsync())
        {
            await run.Errors.WriteLineAsync(
                "qs: A disconnected node applies this change when it reconnects. "
                    + "To find such nodes, run 'qs status'. That needs the right --operate.");
            return;
        }

        var removal = run.Client.Session!.Value.Position with { Revision = revision };
        try
        {
            var (inspection, behind) = await NodeReach.WaitAsync(run, node => !Enforces(node, removal, isCertificate), MayCatchUp);
            Warn(run, inspection, behind);
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            var cause = run.Cancellation.IsCancellationRequested ? "the check was interrupted" : e.Message.TrimEnd('.');
            run.Warn($"the change is committed, but it is not known which nodes enforce it: {cause}. See qs status.");
        }
    }

    /// <summary>A node without the rights refuses all tokens and secrets.</summary>
    private static bool Enforces(NodeStatus node, LogPosition removal, bool isCertificate) =>
        (!isCertificate && !HasRights(node)) || node.AccessPosition?.Covers(removal) == true;

    private static bool HasRights(NodeStatus node) =>
        !Subscription.TryCreate(node.AllKeyspaces ?? node.Keyspaces, out var held, out _) || held.Includes(AccessPolicy.Keyspace);

    private static bool MayCatchUp(NodeStatus node) => node.Condition != NodeCondition.Disconnected;

    private static void Warn(Invocation run, Inspection inspection, List<NodeStatus> behind)
    {
        const string Learns = "It learns of the change when it is connected to the hub.";
        List<string> warnings =
        [
            .. behind.Select(node => $"{node.Node} may still accept what was removed. Its state: {node.State.TrimEnd('.')}."),
            .. inspection.Unseen.Select(missing => $"{missing} was not reached, and may still accept what was removed. {Learns}"),
            .. inspection.Findings.Where(problem => problem is { Level: HealthLevel.Silent, Region: not null, Node: null })
                .Select(problem => $"region {problem.Region} was not reached, and may still accept what was removed. {Learns}"),
        ];
        foreach (var warning in warnings.Take(NodeReach.MaxNamed))
        {
            run.Warn(warning);
        }

        if (warnings.Count > NodeReach.MaxNamed)
        {
            run.Warn(
                $"{English.Count(warnings.Count - NodeReach.MaxNamed, "more node or region", "more nodes or regions")} "
                    + "may still accept what was removed. See 'qs status'.");
        }
    }
}
