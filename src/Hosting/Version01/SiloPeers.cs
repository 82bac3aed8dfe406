using Orleans.Runtime;
using Quicksilver.Contracts;
using Quicksilver.Grains;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>The nodes of version 0.1, as peers. They are the other silos that <see cref="SiloTable"/> shows, and Orleans connects to them.</summary>
internal sealed class SiloPeers(
    IClusterMembershipService membership, ILocalSiloDetails own, INodeServiceClient services, IGrainFactory grains,
    IClusterManifestProvider manifests) : IPeerLinks
{
    private static readonly GrainType s_overview = GrainType.Create(IOverviewGrain.Type);

    private readonly NodeDirectory _silos = new(membership);

    /// <inheritdoc/>
    public IReadOnlyList<NodeId> Expected => [.. _silos.Active().Select(silo => silo.Node).Where(node => node.Value != own.Name).Distinct()];

    /// <inheritdoc/>
    public Peer? Current(NodeId node)
    {
        if (node.Value == own.Name || _silos.Find(node) is not { } silo)
        {
            return null;
        }

        // The silo of a build without that grain would write an error into its log.
        var hasOverview = manifests.Current.Silos.TryGetValue(silo, out var manifest) && manifest.Grains.ContainsKey(s_overview);
        return new(node, services.On(silo), grains) { SendsReports = hasOverview };
    }

    /// <inheritdoc/>
    public bool IsConnecting(NodeId node) => false;

    /// <inheritdoc/>
    public Task<Peer?> ConnectAsync(NodeId node) => Task.FromResult(Current(node));

    /// <inheritdoc/>
    public string? StartingStepOf(NodeId node) => null;
}
