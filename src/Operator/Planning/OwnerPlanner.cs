namespace Quicksilver.Operator;

/// <summary>Makes the owners of a region's shards those that the values name.</summary>
internal static class OwnerPlanner
{
    /// <param name="edges">The other pods of the region.</param>
    /// <param name="succeeded">The keys of commands that have succeeded.</param>
    /// <returns>Null if the owners are as wanted.</returns>
    public static Step? Next(NodeSet owners, IReadOnlyList<Pod> edges, ClusterView view, IReadOnlySet<string> succeeded)
    {
        var (spec, region) = (owners.Spec, owners.Spec.Region);
        if (owners.Replicas < spec.Size)
        {
            return new Step.Scale(spec.Name, spec.Size);
        }

        var wanted = spec.FirstNodes(spec.Size).ToHashSet();
        var set = SetCommand(spec);
        if (!view.Regions.TryGetValue(region, out var shards))
        {
            // With the table written first, no node of a new region ever needs the disk for all values.
            if (spec.Size > 0 && view.Leader is not null && !succeeded.Contains(set))
            {
                return new Step.Run(region, $"{set} --new") { Key = set };
            }

            return owners.Replicas == 0 ? null : new Step.Wait($"a node of region {region} to answer");
        }

        if (shards.NextOwners is { } next)
        {
            return new Step.Run(region, $"region shard {(wanted.SetEquals(next) ? "resume" : "cancel")} {region}");
        }

        if (spec.Size == 0 && owners.Replicas > 0 && (edges.Count == 0 || edges.Any(pod => !pod.IsReady)))
        {
            return new Step.Wait($"the edges of region {region} to be ready before its last owners go");
        }

        // The command has more options than the status shows, so it runs once in any case. It changes nothing if all is as it asks.
        if (!wanted.SetEquals(shards.Owners) || (spec.Size > 0 && !succeeded.Contains(set)))
        {
            if (!owners.Wanted.All(pod => pod.IsReady))
            {
                return new Step.Wait($"the owners of region {region} to be ready before its shards are assigned");
            }

            return spec.Size == 0 ? new Step.Run(region, $"region shard off {region}") : new Step.Run(region, set) { Key = set };
        }

        // Invariant: a pod is scaled away only after its node owns nothing.
        return owners.Replicas > spec.Size ? new Step.Scale(spec.Name, spec.Size) : null;
    }

    private static string SetCommand(SetSpec spec)
    {
        var line = $"region shard set {spec.Region} --owners {string.Join(',', spec.FirstNodes(spec.Size))}";
        if (spec.Shards is not { } shards)
        {
            return line;
        }

        // The option is always given, or patterns that were removed from the values would stay.
        return $"{line} --copies {shards.Copies} --shards {shards.Count} --keyspaces {string.Join(',', shards.Keyspaces.DefaultIfEmpty("*"))}";
    }
}
