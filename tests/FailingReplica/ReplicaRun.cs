using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.FailingReplica;

/// <summary>One life of a replica, from what its directory has to where it is level with a hub's store in the same process.</summary>
public static class ReplicaRun
{
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(20);

    /// <summary>Returns null where the replica ends equal to the hub, else what is wrong.</summary>
    /// <param name="keyspaces">What it is to hold, separated by commas.</param>
    public static async Task<string?> BringLevelAsync(HubStore hub, string path, string keyspaces, CancellationToken cancellation)
    {
        if (!Subscription.TryCreate(keyspaces.Split(','), out var wanted, out var problem))
        {
            return problem;
        }

        var eu = NodeId.Parse("eu-0");
        using var directory = DataDirectory.Take(path);
        using var store = NodeStore.Open(directory, StoreOptions.For(eu) with { SnapshotFileBytes = 4_000 });
        var from = store.Progress.Position.Revision;
        var time = TimeProvider.System;
        using var log = new LogSource(NodeId.Parse("hub-0"), hub.Store, new HubLogClock(hub.Store, () => true, time), new(), time);
        using var snapshots = new SnapshotSource(NodeId.Parse("hub-0"), hub.Store, null, new() { MaxBlockBytes = 3_000 }, time);
        await using (var replicator = new Replicator(
            new(eu, RegionName.Parse("eu"), "eu:1"), store, new DirectUpstream(log, snapshots), new ReplicaLogClock(store, time),
            new() { PageBytes = 2_000, MaxWait = TimeSpan.FromMilliseconds(20), MinBackoff = TimeSpan.FromMilliseconds(1), MaxRecordsToBegin = 100, CompressFrom = TimeSpan.Zero },
            new Random(1), time, NullLogger<Replicator>.Instance, wanted))
        {
            replicator.Start();
            var start = time.GetTimestamp();
            while (store.Progress.Position != hub.Store.Progress.Position || !store.Progress.Subscription.Equals(wanted))
            {
                if (replicator.Status.State == PullState.Stopped || time.GetElapsedTime(start) > Longest)
                {
                    return $"It began at revision {from} and is not level: {replicator.Status}, it holds {store.Progress.Subscription}.";
                }

                await Task.Delay(1, cancellation);
            }
        }

        using var view = store.AcquireView();
        var hashes = StateHash.Compute(view, view, view.Position.Revision, cancellation);
        using var source = hub.Store.AcquireView();
        var expected = StateHash.Compute(source, source, source.Position.Revision, cancellation, wanted);
        return hashes == expected ? null : $"It began at revision {from} and is different: {hashes}, not {expected}.";
    }
}
