using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: whatever its nodes do, a follower serves only whole states, never goes back within a history, never spins, and finds
/// a node that works. Method: seeded schedules of a <see cref="FollowerSimulation"/>.
/// </summary>
[Trait(Tier.Name, Tier.Quick)]
public sealed class FollowerSimulationTests
{
    [Fact]
    public void Each_state_is_whole_and_none_goes_back_within_a_history() => ForSeeds(300, simulation =>
    {
        simulation.Run(TimeSpan.FromMinutes(10), simulation.Disturb);

        var last = default(HubPosition);
        foreach (var state in simulation.Follower.Handed)
        {
            var at = HubPosition.Parse(state.Cursor);
            Assert.Equal(string.Join(' ', at.Writes().Select(write => write.Cursor)), string.Join(' ', state.Rows.Select(row => row.Text)));
            Assert.True(at.History != last.History || at.Revision >= last.Revision, $"{at.Cursor} follows {last.Cursor}.");
            last = at;
        }
    });

    [Fact]
    public void A_change_arrives_within_three_minutes_if_one_node_is_healthy() => ForSeeds(2_000, simulation =>
    {
        simulation.Run(TimeSpan.FromMinutes(2), simulation.Disturb);
        simulation.AnyNode().Condition = NodeCondition.Healthy;
        simulation.Write();

        // Each of three nodes may take 16 s for its headers, and then be silent for 35 s.
        simulation.Run(TimeSpan.FromMinutes(3));

        // Only a second stream in the same history leads away from a paused node that the application follows.
        var (follower, node) = (simulation.Follower, simulation.Nodes[simulation.Streams[^1].Endpoint]);
        var stays = node.Condition == NodeCondition.Paused && (!simulation.HasSecondStream || node.At.History != simulation.Hub.History);
        Assert.Equal((true, null), (follower.IsStarted, follower.Machine.Outage));
        var (served, due) = (HubPosition.Parse(follower.Handed[^1].Cursor), stays ? node.At : simulation.Hub);
        Assert.True(served.History == due.History && served.Revision >= due.Revision, $"It serves {served.Cursor}, not {due.Cursor}.");
    });

    [Fact]
    public void The_first_stream_stays_at_a_paused_node_through_renewals_and_reloads() => ForSeeds(30, simulation =>
    {
        simulation.HasSecondStream = false;
        simulation.Nodes[0].Condition = NodeCondition.Paused;

        simulation.Run(TimeSpan.FromHours(1), () =>
        {
            simulation.Write();
            if (simulation.OneIn(2_000))
            {
                simulation.Interrupt(mustLoad: simulation.OneIn(2));
            }
        });

        Assert.All(simulation.Streams, stream => Assert.Equal(0, stream.Endpoint));
        Assert.Equal(simulation.Nodes[0].At.Revision, simulation.Follower.State.Served);
        Assert.Empty(simulation.Follower.Messages);
    });

    private static void ForSeeds(int count, Action<FollowerSimulation> run)
    {
        var seeds = int.TryParse(Environment.GetEnvironmentVariable("QS_SEED"), out var only) ? [only] : Enumerable.Range(0, count);
        foreach (var seed in seeds)
        {
            using var simulation = new FollowerSimulation(seed);
            if (Record.Exception(() => run(simulation)) is { } error)
            {
                Assert.Fail($"Replay with: QS_SEED={seed} ./test.sh Configuration {nameof(FollowerSimulationTests)}\n{error}");
            }
        }
    }
}
