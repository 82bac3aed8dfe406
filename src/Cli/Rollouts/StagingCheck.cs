using Quicksilver.Cli.Commands;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Rollouts;

/// <summary>Finds the mistakes in orders that the hub does not see.</summary>
internal static class StagingCheck
{
    /// <summary>Throws <see cref="ArgumentException"/> if the plan does not fit the nodes.</summary>
    /// <returns>The nodes that it was checked against; none for a principal.</returns>
    public static async Task<IReadOnlyList<NodeStatus>> RequireAsync(Invocation run, string name, RolloutPlan plan)
    {
        if (plan.Problem() is { } problem)
        {
            throw new ArgumentException(problem);
        }

        if (await run.Client.Catalog.FindAsync(name, ReadOptions.Linearizable, run.Cancellation) is null)
        {
            throw new QuicksilverException(QuicksilverErrorCode.KeyspaceNotFound, $"Keyspace '{name}' does not exist. Run 'qs keyspace create {name}' first.");
        }

        if (!await run.MaySeeClusterAsync())
        {
            run.Warn("Without the right --operate, it is not checked that the regions exist.");
            return [];
        }

        var inspection = await run.Inspector.StatusAsync(run.Cancellation);
        List<string> regions = [.. inspection.Nodes.Select(RegionOf).Union(inspection.Silent.Select(silent => $"{silent.Region}")).Order()];
        for (var ring = 1; ring <= plan.Rings.Count; ring++)
        {
            var own = regions.FindAll(region => plan.RingOf(region) == ring);
            var patterns = plan.Rings[ring - 1].Split(',').Where(pattern => pattern != RolloutPlan.NoRegions);
            if (patterns.FirstOrDefault(pattern => !own.Exists(region => RolloutPlan.Includes(pattern, region))) is { } unused)
            {
                throw new ArgumentException(
                    $"'{unused}' matches no region that the rings before it leave. The regions are {string.Join(", ", regions)}; "
                    + "'*' does not include the hub. Put a pattern with * in quotes.");
            }
        }

        foreach (var node in inspection.Nodes.Where(node => LacksRing(node, name, plan)))
        {
            run.Warn($"{node.Node} will serve the stable copy, because it does not replicate its ring. {ReplicaNeeds.AdviceFor(name)}");
        }

        return inspection.Nodes;
    }

    /// <summary>After <c>set</c>: names the principals whose rights to the writers' keyspace differ from those to the staged one.</summary>
    public static async Task WarnOfWritersAsync(Invocation run, string name)
    {
        if (await run.Client.Catalog.FindAsync(AccessPolicy.Keyspace.Value, cancellation: run.Cancellation) is null)
        {
            return;
        }

        var (next, policy) = (RolloutNames.Next(name), AccessPolicy.Empty);
        await foreach (var row in run.Client.Keyspace(AccessPolicy.Keyspace.Value).ScanAsync(cancellation: run.Cancellation))
        {
            policy = policy.WithPut(row.Key.Span, row.Entry.Value.Span);
        }

        if (StagingRights.ByName(policy, name) is { } named)
        {
            run.Warn($"These principals have a right to '{next}' that they lack for '{name}': {named}.");
        }

        if (StagingRights.ByPattern(policy, name) is { } matching)
        {
            run.Warn($"'{next}' has the rights of '{name}', so these patterns do not include it: {matching}.");
        }
    }

    /// <summary>Before <c>off</c>: a warning about the instances that read a ring by its name, or null if there are none.</summary>
    public static async Task<string?> FindChosenAsync(Invocation run, string name, RolloutPlan plan)
    {
        if (!plan.Rings.Contains(RolloutPlan.NoRegions) || !await run.MaySeeClusterAsync())
        {
            return null;
        }

        await using var connection = run.Connect();
        var census = await ReaderCensus.TakeAsync(connection, KeyspaceName.Parse(name), run.Deadline, run.Cancellation);
        var chosen = census.Instances
            .Where(one => RolloutNames.AsRing(one.Keyspace.Value) is { } ring && plan.Rings.ElementAtOrDefault(ring.Number - 1) == RolloutPlan.NoRegions)
            .Select(one => $"{one.Name} ({one.Keyspace})").ToList();
        return chosen.Count == 0 ? null
            : $"These instances read a ring by its name: {string.Join(", ", chosen.Take(NodeReach.MaxNamed))}"
                + $"{(chosen.Count > NodeReach.MaxNamed ? " and more" : "")}. Settings and flags go on with '{name}'. "
                + "Change that name in all other programs.";
    }

    /// <summary>A key to push that neither the writers nor a ring have, and that is therefore misspelt; or null.</summary>
    public static async Task<Key?> FindUnknownAsync(Invocation run, string name, IEnumerable<PushedKey> keys)
    {
        var options = ReadOptions.Session with { WithLargeValues = false };
        foreach (var key in keys.Where(key => key.Revision == 0).Select(key => Key.From(key.Key)))
        {
            if (await run.Client.Keyspace(RolloutNames.Stable(name)).GetAsync(key, options, run.Cancellation) is null
                && await run.Client.Keyspace(RolloutNames.Ring(name, 1)).GetAsync(key, options, run.Cancellation) is null)
            {
                return key;
            }
        }

        return null;
    }

    private static string RegionOf(NodeStatus node) => node.Role == NodeRole.Hub ? RolloutPlan.Hub : node.Region.Value;

    private static bool LacksRing(NodeStatus node, string name, RolloutPlan plan)
    {
        var held = ShardCensus.KeyspacesOf(node);
        return plan.RingOf(RegionOf(node)) is { } ring && KeyspaceName.TryParse(RolloutNames.Ring(name, ring), out var own)
            && held.Includes(KeyspaceName.Parse(name)) && !(held.Includes(own) && held.Includes(RolloutNames.Keyspace));
    }
}
