using Orleans.Placement;
using Orleans.Runtime;
using Orleans.Runtime.Placement;
using Quicksilver.Model;

namespace Quicksilver.Grains;

/// <summary>Finds the nodes of this hub or region by name: this node, and its peers.</summary>
internal sealed class NodeDirectory
{
    private readonly NodeId _own;
    private readonly IClusterMembershipService _membership;
    private readonly IGrainFactory _grains;

    /// <param name="grains">Of this node's silo.</param>
    internal NodeDirectory(NodeId own, IClusterMembershipService membership, IGrainFactory grains, IPeerLinks links) =>
        (_own, _membership, _grains, Links) = (own, membership, grains, links);

    internal IPeerLinks Links { get; }

    /// <summary>This node's silo; null while it starts or stops.</summary>
    private SiloAddress? Silo =>
        _membership.CurrentSnapshot.Members.Values.FirstOrDefault(member => member.Status == SiloStatus.Active)?.SiloAddress;

    /// <summary>All nodes that should answer, this one included, by name.</summary>
    internal IReadOnlyList<NodeId> Expected() =>
        [.. Links.Expected.Union(Silo is null ? [] : [_own]).OrderBy(node => node.Value, StringComparer.Ordinal)];

    /// <summary>A node that can be called without waiting for a connection, or null.</summary>
    internal Peer? Current(NodeId node, INodeServiceClient services) =>
        node != _own ? Links.Current(node) : Silo is { } silo ? new(node, services.On(silo), _grains) : null;

    /// <summary>As <see cref="Current"/>, but waits for one attempt to connect.</summary>
    internal async Task<Peer?> ConnectAsync(NodeId node, INodeServiceClient services) =>
        Current(node, services) ?? await Links.ConnectAsync(node);
}

/// <summary>
/// For a grain of the node whose name is the grain's key, or follows its last slash. It is activated where the call arrives, and
/// <see cref="NodeForwarding"/> passes the calls for another node on.
/// </summary>
[GenerateSerializer, Alias("qs.NodePlacement")]
internal sealed class NodePlacement : PlacementStrategy;

/// <summary>See <see cref="NodePlacement"/>.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class PlaceOnNodeAttribute() : PlacementAttribute(new NodePlacement());

/// <summary>Carries out <see cref="NodePlacement"/>.</summary>
internal sealed class NodePlacementDirector(NodeDirectory nodes) : IPlacementDirector
{
    public Task<SiloAddress> OnAddActivation(PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
    {
        var key = target.GrainIdentity.Key.ToString()!;
        var name = key[(key.LastIndexOf('/') + 1)..];
        if (NodeId.TryParse(name, out var node) && nodes.Expected().Contains(node))
        {
            return Task.FromResult(context.LocalSilo);
        }

        throw new QuicksilverException(
            QuicksilverErrorCode.Unavailable,
            $"Node '{name}' is not active in this cluster. Active: {string.Join(", ", nodes.Expected())}.",
            WriteOutcome.NotCommitted);
    }
}
