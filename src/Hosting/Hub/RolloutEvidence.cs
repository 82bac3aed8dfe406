using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>Gives the gates of rollouts what the hub's overview has of readers.</summary>
internal static class RolloutEvidence
{
    public static async Task<IReadOnlyList<RegionEvidence>> LookAsync(IGrainFactory grains, ILogClock clock, CancellationToken cancellation)
    {
        // Before the call, so that no report seems newer than it is.
        var now = clock.Now.Value;
        var overview = await grains.GetGrain<IOverviewGrain>(0).Look().AsTask().WaitAsync(cancellation);
        var regions = overview.Regions.Select(region => Of(
            region.Region.Value, now, region.Age, region is { Level: not HealthLevel.Silent, SilentNodes: 0 }, region.Revision, region.Readers));
        return overview.Hub is { } hub
            ? [.. regions, Of(RolloutPlan.Hub, now, overview.HubAge, hub.Missing.Length == 0, hub.Revision, hub.Readers)]
            : [.. regions];
    }

    public static RegionEvidence Of(string region, long now, TimeSpan age, bool isWhole, Revision revision, ReaderSummary? readers) => new(
        region, now - (long)age.TotalMilliseconds, isWhole && readers is { IsComplete: true }, revision.Value,
        readers?.CollectedFor ?? TimeSpan.Zero, [.. (readers?.Rings ?? []).Select(Of)])
    {
        Operations = readers?.Operations,
    };

    private static RingReaders Of(ReaderCount ring) => new(ring.Keyspace.Value, ring.Applications);
}
