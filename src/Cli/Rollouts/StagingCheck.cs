using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Cli.Rollouts;

/// <summary>Finds the mistakes in orders that the hub does not see.</summary>
internal static class StagingCheck
{
    /// <summary>Throws <see cref="ArgumentException"/> if the plan does not fit the nodes.</summary>
    public static async Task RequireAsync(Invocation run, string name, RolloutPlan plan)
    {
        if (plan.Problem() is { } problem)
        {
            throw new ArgumentException(problem);
        }

        if (await run.Client.Catalog.FindAsync(name, ReadOptions.Linearizable, run.Cancellation) is null)
        {
            throw new QuicksilverException(QuicksilverErrorCode.KeyspaceNotFound, $"Keyspace '{name}' does not exist. Run 'qs keyspace create {name}' first.");
        }

        var before = await new RolloutClient(run.Client).ListAsync(run.Cancellation).FirstOrDefaultAsync(one => one.Name == name, run.Cancellation);
        if (before.State?.Plan?.Rings.SequenceEqual(plan.Rings) == false)
        {
            run.Warn("Applications with the .NET client or an embedded replica keep their present ring until they restart.");
        }

        if (run.IsOfPrincipal)
        {
            run.Warn("With credentials, it is not checked that the regions exist and that all nodes know rollouts.");
            return;
        }

        var inspection = await run.Inspector.StatusAsync(run.Cancellation);
        if (inspection.Nodes.FirstOrDefault(node => node.AccessPosition is null) is { } old)
        {
            throw new ArgumentException($"{old.Node} runs version {old.Version}, which does not know rollouts. Upgrade all nodes first.");
        }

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
            run.Warn($"{node.Node} will serve the stable copy. For its ring, add '{name}.*' and '{RolloutNames.Keyspace}' to its setting Keyspaces.");
        }
    }

    /// <summary>Names the principals whose writes are refused from now on.</summary>
    public static async Task WarnOfWritersAsync(Invocation run, string name)
    {
        if (await run.Client.Catalog.FindAsync(AccessPolicy.Keyspace.Value, cancellation: run.Cancellation) is null)
        {
            return;
        }

        var next = RolloutNames.Next(name);
        await foreach (var row in run.Client.Keyspace(AccessPolicy.Keyspace.Value).ScanAsync(cancellation: run.Cancellation))
        {
            bool Writes(AccessRule rule, string keyspace) => rule.Grants.Any(grant => grant.Right == AccessRight.Write && grant.IsFor(keyspace));
            if (AccessRule.TryParse(row.Entry.Value.Span, out var rule, out _) && Writes(rule, name) && !Writes(rule, next))
            {
                var principal = $"{row.Key}".Split('/', 2)[^1];
                run.Warn($"{principal} may write '{name}', but not '{next}'. For all keys and for 'qs rollout wait', run "
                    + $"'qs access grant {principal} --read {next} --write {next} --read {RolloutNames.Keyspace}'.");
            }
        }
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
