namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: whatever its nodes do, a follower publishes only whole states, never goes back, never spins, and catches up once a node is
/// healthy. Method: seeded schedules of a <see cref="FollowerSimulation"/>.
/// </summary>
public sealed class FollowerSimulationTests
{
    [Fact]
    public Task Each_state_is_that_of_the_hub_and_none_goes_back() => ForSeedsAsync(100, async simulation =>
    {
        simulation.AddPhase(TimeSpan.FromMinutes(8), simulation.Disturb);
        await simulation.RunAsync();

        AssertStates(simulation);
    });

    [Fact]
    public Task The_follower_catches_up_once_a_node_is_healthy() => ForSeedsAsync(300, async simulation =>
    {
        simulation.AddPhase(TimeSpan.FromMinutes(1), simulation.Disturb);
        simulation.AddPhase(TickClock.Tick, simulation.Heal);

        // Rows that did not fit may wait for a minute.
        simulation.AddPhase(TimeSpan.FromMinutes(2), () => { });
        await simulation.RunAsync();

        AssertStates(simulation);
        var last = simulation.Reader.Published[^1].Publication;
        Assert.Equal((simulation.Hub.Position, null), (last.Cursor.Position, last.Problem));
    });

    [Fact]
    public async Task A_seed_determines_its_run()
    {
        for (var seed = 0; seed < 10; seed++)
        {
            Assert.Equal(await RunAsync(seed), await RunAsync(seed));
        }

        static async Task<(int, string)> RunAsync(int seed)
        {
            using var end = new CancellationTokenSource();
            var simulation = new FollowerSimulation(seed, end);
            simulation.AddPhase(TimeSpan.FromMinutes(4), simulation.Disturb);
            await simulation.RunAsync();
            return (simulation.Requests, string.Concat(simulation.Reader.Published));
        }
    }

    private static void AssertStates(FollowerSimulation simulation)
    {
        var (last, lastRows) = (simulation.Cached.Position, "");
        foreach (var (publication, rows) in simulation.Reader.Published)
        {
            var at = publication.Cursor.Position;
            var state = simulation.Hub[at];
            Assert.Equal((state.Keyspace, SimulatedReader.Show(state.Rows)), (publication.Cursor.Keyspace, rows));
            Assert.True(at.Covers(last) || at.History.Replaces(last.History), $"{at} follows {last}.");
            Assert.True(publication.Kind != PublicationKind.Progress || rows == lastRows, $"The progress to {at} has other rows.");
            (last, lastRows) = (at, rows);
        }
    }

    private static async Task ForSeedsAsync(int count, Func<FollowerSimulation, Task> run)
    {
        var seeds = int.TryParse(Environment.GetEnvironmentVariable("QS_SEED"), out var only) ? [only] : Enumerable.Range(0, count);
        foreach (var seed in seeds)
        {
            using var end = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
            if (await Record.ExceptionAsync(() => run(new(seed, end))) is { } error)
            {
                Assert.Fail($"Replay with: QS_SEED={seed} ./test.sh Core {nameof(FollowerSimulationTests)}\n{error}");
            }
        }
    }
}
