using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Testing;

namespace Quicksilver.Replication.Tests;

/// <summary>
/// Goal: a replica that gets no pages still follows the hub's time, by which its log ages and its writes are stamped.
/// Method: time that passes only at the hub, as it does while a page is on its way to a machine that is suspended.
/// </summary>
public sealed class PausedClockTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Paused_replica_follows_the_time_of_the_hub(bool isLowOnDisk)
    {
        using var directory = new TempDirectory();
        using var hub = new HubStore(directory.Sub("hub"));
        var time = new ShiftedTime();
        var hubClock = new HubLogClock(hub.Store, () => true, time);
        using var source = new LogSource(NodeId.Parse("hub-0"), hub.Store, hubClock, new(), TimeProvider.System);
        using var upstream = new ReplicatorTests.Upstream(source);
        using var replica = new ReplicaStore(directory.Sub("replica"));
        var clock = new ReplicaLogClock(replica.Store, TimeProvider.System);
        await using var replicator = new Replicator(
            new(NodeId.Parse("eu-0"), RegionName.Parse("eu"), "eu:1"), replica.Store, upstream, clock,
            new() { MaxWait = TimeSpan.FromMilliseconds(20) }, new Random(1), TimeProvider.System, NullLogger<Replicator>.Instance);
        replicator.Start();
        await Eventually.TrueAsync(() => replica.Store.Progress.Position == hub.Store.Progress.Position, "the hub's data", Stop);

        replica.FreeBytes = isLowOnDisk ? 0 : null;
        replicator.SetPaused(!isLowOnDisk);
        await Eventually.TrueAsync(() => replicator.Status.State == PullState.Paused, "the pause", Stop);
        time.Skipped = TimeSpan.FromHours(1);
        var later = hubClock.Now;

        await Eventually.TrueAsync(() => clock.Now >= later, "the hub's time", Stop, found: () => $"{clock.Now}, the hub {later}");
    }
}
