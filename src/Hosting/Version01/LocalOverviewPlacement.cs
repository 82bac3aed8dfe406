using System.Diagnostics.CodeAnalysis;
using Orleans.Metadata;
using Orleans.Runtime;
using Orleans.Runtime.Placement;
using Quicksilver.Contracts;

namespace Quicksilver.Hosting;

/// <summary>
/// Places the overview grain on the silo that is called. An attribute would not do: Orleans reads those from the manifest of any silo, and in that of version 0.1
/// the grain is placed at random.
/// </summary>
internal sealed class LocalOverviewPlacement : IPlacementStrategyResolver
{
    private static readonly GrainType s_overview = GrainType.Create(IOverviewGrain.Type);

    public bool TryResolvePlacementStrategy(GrainType grainType, GrainProperties? properties, [NotNullWhen(true)] out PlacementStrategy? result)
    {
        result = grainType == s_overview ? new PreferLocalPlacement() : null;
        return result is not null;
    }
}
