using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: a follower that applies slowly costs nobody the leadership. Method: two of three members, of which one applies nothing, and more writes than a
/// follower takes at full speed.
/// </summary>
public sealed class SlowFollowerTests : IDisposable
{
    /// <summary>Three more than the 64 MiB after which a follower takes its time.</summary>
    private const int Writes = 67;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private readonly TempDirectory _directory = new();

    [Fact]
    public async Task A_follower_that_applies_nothing_takes_entries_and_its_leader_stays()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop, electionTimeout: HubMembers.Patient);
        var commands = new Commands(hub.LogTime);
        await hub.CommitAsync([commands.Create("flags")], Stop);
        await hub.StopAsync(hub.Members.First(member => member != hub.Leader), Stop);

        // A follower may take half of the time after which it is given up. A machine that takes the other half is forgiven some times, a disk, which
        // shows nowhere, once.
        using var holdUps = new HoldUps();
        Revision? last;
        for (var attempt = 1; (last = await WriteAsync(hub, commands)) is null; attempt++)
        {
            Assert.True(attempt < (holdUps.Total < HubMembers.Patient / 2 ? 2 : 5), $"The leader was replaced {attempt} times; {holdUps.Total} held up.");
        }

        await hub.WaitForEqualAsync(last.Value, Stop);
    }

    /// <summary>Writes through one leader while its follower applies nothing. Returns the last revision, or null where the leader was replaced.</summary>
    private static async Task<Revision?> WriteAsync(HubMembers hub, Commands commands)
    {
        var leader = await hub.LeaderAsync(Stop);
        var (engine, leadership) = (leader.Engine!, leader.Engine!.Raft.Leadership);
        var store = hub.Members.First(member => member != leader && member.Store is not null).Store!;
        using var held = new HeldStore(store);
        var (before, last) = (store.Progress.Position.Revision, Revision.None);
        var value = new string('v', Limits.MaxValueBytes);
        for (var i = 0; i < Writes; i++)
        {
            // Not through whoever leads: a follower that is elected while it applies nothing answers nobody.
            var outcome = (await engine.Sequencer.CommitAsync([commands.Put(new(1), $"k{i % 4}", value)], Stop).AsTask().WaitAsync(Eventually.Deadline, Stop))[0];
            if (outcome.Kind != CommitKind.Committed || engine.Raft.Leadership != leadership)
            {
                return null;
            }

            last = outcome.Revision;
        }

        Assert.Equal(before, store.Progress.Position.Revision);
        return last;
    }

    public void Dispose() => _directory.Dispose();
}
