using Orleans.Placement;
using Orleans.Runtime;
using Orleans.Runtime.Placement;
using Quicksilver.Model;

namespace Quicksilver.Grains;

/// <summary>
/// Finds the nodes of this hub or region by name: this node, and its peers however they are reached.
/// </summary>
public sealed class NodeDirectory(IClusterMembershipService membership)
{
    /// <summary>This node, and the grains of its silo.</summary>
    internal (NodeId Node, IGrainFactory Grains) Own { get; init; }

    /// <summary>The peers behind gateways.</summary>
    internal IPeerLinks? Links { get; init; }

    /// <summary>The peers that are silos of this node's Orleans cluster.</summary>
    internal IPeerLinks? Silos { get; init; }

    /// <summary>All nodes that should answer, this one included, by name.</summary>
    internal IReadOnlyList<NodeId> Expected() => [.. Active().Select(silo => silo.Node).Union(Links?.Expected ?? []).OrderBy(node => node.Value, StringComparer.Ordinal)];

    /// <summary>A node that can be called without waiting for a connection, or null.</summary>
    internal Peer? Current(NodeId node, INodeServiceClient services)
    {
        if (node != Own.Node)
        {
            return Links?.Current(node) ?? Silos?.Current(node);
        }

        return Find(node) is { } silo ? new(node, services.On(silo), Own.Grains) : null;
    }

    /// <summary>As <see cref="Current"/>, but waits for one attempt to connect.</summary>
    internal async Task<Peer?> ConnectAsync(NodeId node, INodeServiceClient services) =>
        Current(node, services) ?? (Links is null ? null : await Links.ConnectAsync(node));

    /// <summary>The silo of a node. One that has just restarted may be listed twice; the newer one counts.</summary>
    public SiloAddress? Find(NodeId node) => Active().Where(silo => silo.Node == node).Select(silo => silo.Address).LastOrDefault();

    /// <summary>All active silos, by name and age.</summary>
    public IReadOnlyList<(NodeId Node, SiloAddress Address)> Active() =>
    [
        .. from member in membership.CurrentSnapshot.Members.Values
           where member.Status == SiloStatus.Active && NodeId.TryParse(member.Name, out _)
           orderby member.Name, member.SiloAddress.Generation
           select (NodeId.Parse(member.Name), member.SiloAddress),
    ];
}

/// <summary>Places a grain on the node whose name is the grain's key, or follows its last slash. See <see cref="NodeForwarding"/> for nodes that are not silos of this cluster.</summary>
[GenerateSerializer, Alias("qs.NodePlacement")]
public sealed class NodePlacement : PlacementStrategy;

/// <summary>See <see cref="NodePlacement"/>.</summary>
[AttributeUsage(AttributeTargets.Class)]
public sealed class PlaceOnNodeAttribute() : PlacementAttribute(new NodePlacement());

/// <summary>Carries out <see cref="NodePlacement"/>.</summary>
public sealed class NodePlacementDirector(NodeDirectory nodes) : IPlacementDirector
{
    public Task<SiloAddress> OnAddActivation(PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
    {
        var key = target.GrainIdentity.Key.ToString()!;
        var name = key[(key.LastIndexOf('/') + 1)..];
        if (NodeId.TryParse(name, out var node))
        {
            if (nodes.Links?.Current(node) is null && nodes.Find(node) is { } silo && context.GetCompatibleSilos(target).Contains(silo))
            {
                return Task.FromResult(silo);
            }

            if (nodes.Links?.Expected.Contains(node) == true)
            {
                return Task.FromResult(context.LocalSilo);
            }
        }

        throw new QuicksilverException(
            QuicksilverErrorCode.Unavailable,
            $"Node '{name}' is not active in this cluster. Active: {string.Join(", ", nodes.Expected())}.",
            WriteOutcome.NotCommitted);
    }
}
