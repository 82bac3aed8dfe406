using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>The links to the peers, as the engines below the grains use them.</summary>
internal sealed class OwnerLinks(IPeerLinks links) : IRegionLinks
{
    // Current would also make a link that is down try again at once.
    public void Keep(NodeId node) => links.IsConnecting(node);

    public async ValueTask<(IGrainFactory Grains, CancellationToken Lost)?> ConnectAsync(NodeId node) =>
        (links.Current(node) ?? await links.ConnectAsync(node).ConfigureAwait(false)) is { } peer ? (peer.Grains, peer.Lost) : null;
}
