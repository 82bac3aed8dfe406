using Quicksilver.Model;

namespace Quicksilver.Grains;

/// <summary>Another node of this hub or region that can be called now.</summary>
/// <param name="Grains">Leads to the grains that are placed on that node.</param>
/// <param name="Lost">Cancelled when the link is lost. Calls in flight hang until their timeout unless they are bound to it.</param>
internal sealed record Peer(NodeId Node, INodeService Service, IGrainFactory Grains, CancellationToken Lost = default);

/// <summary>The links of a node to the other nodes of its hub or region. A link is opened when it is first used. Safe for concurrent use.</summary>
internal interface IPeerLinks
{
    /// <summary>The other nodes that should be running, by name.</summary>
    IReadOnlyList<NodeId> Expected { get; }

    /// <summary>The peer if its link is up; does not wait.</summary>
    Peer? Current(NodeId node);

    /// <summary>True while the first attempt to connect to a node has not ended.</summary>
    bool IsConnecting(NodeId node);

    /// <summary>The peer, or null if an attempt to connect to it fails. Takes at most a few seconds.</summary>
    Task<Peer?> ConnectAsync(NodeId node);

    /// <summary>What a node does or waits for, if it was still starting at the last attempt to connect; else null.</summary>
    string? StartingStepOf(NodeId node);
}
