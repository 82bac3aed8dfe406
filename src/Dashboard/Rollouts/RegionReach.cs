using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>How far the regions that read one copy of a keyspace have replicated.</summary>
/// <param name="Ring">From 1; 0 for the stable copy, and for a keyspace that is not staged.</param>
/// <param name="Revision">That all of them have reported.</param>
/// <param name="Delayed">Those that do not get changes at once.</param>
internal sealed record RegionReach(int Ring, long Revision, IReadOnlyList<RegionReach.Delay> Delayed)
{
    /// <summary>An idle region proves every few seconds that it is in sync.</summary>
    private static readonly TimeSpan MaxLag = TimeSpan.FromSeconds(5);

    /// <param name="Name">Null for a person who may not see the cluster, as is the state.</param>
    internal sealed record Delay(string? Name, string? State, long Revision);

    /// <summary>Copies without a region are left out. Null if the regions are not known.</summary>
    public static List<RegionReach>? Of(Overview? overview, RolloutState? state, bool withNames) => overview?.Hub is null ? null :
    [
        .. from region in overview.Regions
           group region by state?.Plan!.RingOf(region.Region.Value) is { } number && number <= state!.ServedRings ? number : 0 into ring
           let delayed = ring.Where(IsDelayed)
               .Select(one => new Delay(withNames ? one.Region.Value : null, withNames ? one.State : null, one.Revision.Value))
           select new RegionReach(ring.Key, ring.Min(one => one.Revision.Value), [.. delayed]),
    ];

    private static bool IsDelayed(RegionOverview region) => region.State != RegionOverview.InSync || (region.Lag > MaxLag && region.LagRevisions > 0);
}
