using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>Adds this node's region to a forwarded read, so that the hub names the same ring as this node would.</summary>
internal static class ForwardedRegion
{
    public static ReadRequirement Add(NodeContext node, in ReadRequirement requirement, KeyspaceName name) =>
        requirement with { Region = requirement.Region ?? RegionFor(node, name) };

    public static ReadRequirement Add(NodeContext node, in ReadRequirement requirement, KeyspaceId keyspace)
    {
        if (requirement.Region is not null || node.Store.Progress.Subscription.IsAll)
        {
            return requirement with { Region = requirement.Region ?? node.RingRegion };
        }

        using var view = node.Store.AcquireView();
        var name = node.Rings.Of(view).Find(keyspace)?.Name ?? view.FindKeyspace(keyspace)?.Name;
        return name is { } held ? Add(node, requirement, held) : requirement with { Region = node.RingRegion, KnowsRings = false };
    }

    /// <summary>Later reads come to this node, so the hub may only name a ring that this node replicates.</summary>
    private static string RegionFor(NodeContext node, KeyspaceName name)
    {
        var held = node.Store.Progress.Subscription;
        bool Holds(int ring) => KeyspaceName.TryParse(RolloutNames.Ring(name.Value, ring), out var keyspace) && held.Includes(keyspace);
        return held.IsAll || (held.Includes(RolloutNames.Keyspace) && Enumerable.Range(1, RolloutNames.MaxRings).All(Holds))
            ? node.RingRegion
            : RolloutPlan.NoRegions;
    }
}
