using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>
/// Asks the hub for the nodes of regions, which report them while they are asked for. That replaces a connection to each of many regions,
/// and shows those to which the caller has no route.
/// </summary>
/// <param name="fewRegions">Up to so many are asked themselves, at the same time, and answer at once.</param>
internal sealed class NodeReports(int fewRegions, TimeProvider time)
{
    /// <summary>How long to wait for one more region: while nobody looks, each asks every 5 s whether somebody does.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(8);

    /// <summary>A tier passes the hub's request down within 5 s, and the report of a region up within 2 s.</summary>
    private static readonly TimeSpan PatiencePerTier = TimeSpan.FromSeconds(7);

    /// <summary>Time between two questions.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(300);

    /// <summary>Older figures are waited for: while they are wanted, a region reports every 2 s.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(5);

    /// <summary>Regions that did not tell of their nodes in time. They are not waited for again.</summary>
    private readonly HashSet<RegionName> _mute = [];

    /// <summary>
    /// All regions with their nodes. Those that did not report them in time are left out, and all if there are few.
    /// </summary>
    /// <param name="overview">What the hub has said of regions.</param>
    public async Task<IReadOnlyCollection<RegionOverview>> ReadAsync(
        LinkSession session, Overview overview, CancellationToken cancellation) =>
        overview.Regions.Count(IsThere) <= fewRegions
            ? []
            : await PollAsync(session, _ => true, region => region.Age <= MaxAge, time.GetTimestamp(), cancellation).ConfigureAwait(false);

    /// <summary>
    /// Those of these regions that have reported their nodes after <paramref name="since"/>. An older report may be of a region that has
    /// just failed.
    /// </summary>
    /// <param name="askedAt">When <see cref="RequestAsync"/> was called, or now.</param>
    public Task<IReadOnlyCollection<RegionOverview>> ReadAsync(
        LinkSession session, IReadOnlySet<RegionName> regions, long since, long askedAt, CancellationToken cancellation) =>
        PollAsync(session, regions.Contains, region => region.Age < time.GetElapsedTime(since), askedAt, cancellation);

    /// <summary>Makes the regions report their nodes, so that a later read waits less.</summary>
    public Task RequestAsync(LinkSession session, CancellationToken cancellation) =>
        PollAsync(session, _ => false, _ => false, time.GetTimestamp(), cancellation);

    /// <param name="last">The patience counts from this time, and again from each report.</param>
    private async Task<IReadOnlyCollection<RegionOverview>> PollAsync(
        LinkSession session, Func<RegionName, bool> isWanted, Func<RegionOverview, bool> isRecent, long last, CancellationToken cancellation)
    {
        var told = new Dictionary<RegionName, RegionOverview>();
        try
        {
            var hub = session.Grains.GetGrain<IOverviewGrain>(0);
            while (true)
            {
                var overview = await hub.LookAtNodes([.. told.Keys]).AsTask()
                    .WaitOrAbandonAsync(session, ClusterWalk.ConnectTimeout, time, cancellation).ConfigureAwait(false);
                var wanted = overview.Regions.Where(region => IsThere(region) && isWanted(region.Region)).ToList();
                var whole = wanted.Where(region => region.Silent is not null && region.Details?.Length == region.Nodes);
                foreach (var region in whole.Where(isRecent))
                {
                    told[region.Region] = region;
                    last = time.GetTimestamp();
                }

                var missing = wanted.Where(region => !told.ContainsKey(region.Region)).Select(region => region.Region).ToList();
                if (missing.TrueForAll(_mute.Contains))
                {
                    return told.Values;
                }

                if (time.GetElapsedTime(last) >= missing.Except(_mute).Max(region => PatienceFor(region, overview)))
                {
                    _mute.UnionWith(missing);
                    return told.Values;
                }

                await Task.Delay(Pause, time, cancellation).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            // The hub has gone: the regions that it has not reported are asked.
            return told.Values;
        }
    }

    /// <summary>How long to wait for the nodes of a region, which reports through each tier above it.</summary>
    public static TimeSpan PatienceFor(RegionName region, Overview overview)
    {
        // Regions that change their upstreams can name each other for a while.
        HashSet<RegionName> path = [];
        RegionName? next = region;
        while (overview.Regions.FirstOrDefault(known => known.Region == next) is { } found && path.Add(found.Region))
        {
            next = found.Upstream;
        }

        return Patience + (PatiencePerTier * (path.Count - 1));
    }

    public static bool IsThere(RegionOverview region) => region.Level != HealthLevel.Silent;
}
