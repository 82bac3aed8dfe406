using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>Where a deployment can be asked how it is, as it was seen last. Safe for concurrent use.</summary>
internal sealed class KnownGateways
{
    /// <summary>Regions that are asked where the hub and all configured gateways are gone.</summary>
    private const int MaxRegions = 8;

    private volatile string[] _hub = [];
    private volatile string[] _regions = [];
    private volatile HashSet<string> _ofRegions = [];

    public IReadOnlyList<string> Hub => _hub;

    /// <summary>One of each of some regions that were heard of lately.</summary>
    public IReadOnlyList<string> Regions => _regions;

    public bool IsOfRegion(string gateway) => _ofRegions.Contains(gateway);

    public void Learn(Overview overview)
    {
        if (overview.Hub is { } hub)
        {
            // The members that one without a leader cannot reach may be the hub.
            _hub = [.. hub.Gateways.Where(IsGateway).Union(hub.Leader is null ? _hub : [])];
        }

        _ofRegions = [.. overview.Regions.SelectMany(region => region.Gateways)];
        _regions = [.. overview.Regions.OrderBy(region => region.Age).SelectMany(region => region.Gateways.Where(IsGateway).Take(1)).Take(MaxRegions)];
    }

    private static bool IsGateway(string gateway) => GatewayAddress.TryParse(gateway, out _);
}
