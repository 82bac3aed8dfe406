using Quicksilver.Cli.Commands;
using Quicksilver.Model;

namespace Quicksilver.Cli.Rollouts;

/// <summary>Names the nodes at which a client of an older version reads another copy than its ring.</summary>
internal static class StrandedReaders
{
    public static async Task WarnAsync(Invocation run, string name)
    {
        try
        {
            // A principal that may not ask the nodes learns of such a client when a ring waits for it.
            var nodes = !await run.MaySeeClusterAsync() ? [] : (await run.Inspector.StatusAsync(run.Cancellation)).Nodes
                .Where(node => node.Readers?.Stranded?.Contains(name) == true).Select(node => node.Node).Take(NodeReach.MaxNamed).ToList();
            if (nodes.Count > 0)
            {
                run.Warn($"a .NET client of version 0.3 or older at {string.Join(", ", nodes)} does not read its ring of '{name}', "
                    + "so no bake protects it. Upgrade or restart its application. "
                    + $"To roll out without it, run 'qs rollout set {name} --ignore {RolloutPlan.OldClients}'.");
            }
        }
        catch (QuicksilverException e)
        {
            run.Warn($"it is not known whether all readers follow their rings: {e.Message}");
        }
    }
}
