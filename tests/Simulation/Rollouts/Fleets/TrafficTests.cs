namespace Quicksilver.Simulation.Rollouts;

/// <summary>
/// Goal: a change that makes requests fail stops in the first ring, and steady failures and bursts stop no good change. Method: seeded
/// traffic with 0 to 20 % of failures, around the product's counters, tables, tally, gate and state machine.
/// </summary>
public sealed class TrafficTests
{
    [Theory]
    [InlineData(0.05, 1_000, 1, 1_000)]
    [InlineData(0, 1_000, 3, 1_000)]
    [InlineData(0, 10_000, 3, 200)]
    [InlineData(0, 50, 3, 200)]
    public void Of_100_changes_99_get_as_far_as_they_should(double addedRate, int requestsPerBake, int rings, int changes)
    {
        var wrong = ParallelEnumerable.Range(1, changes).AsOrdered()
            .Where(seed => new TrafficSimulation(seed, addedRate, requestsPerBake).Run() != rings).ToList();

        TestContext.Current.TestOutputHelper?.WriteLine($"{addedRate} {requestsPerBake}: {wrong.Count} of {changes} are wrong");
        Assert.True(wrong.Count * 100 <= changes, $"{wrong.Count} of {changes} are wrong. Their seeds: {string.Join(' ', wrong.Take(20))}");
    }

    [Fact]
    public void The_hold_gives_both_rates()
    {
        var simulation = new TrafficSimulation(seed: 1, addedRate: 0.25, requestsPerBake: 1_000);
        simulation.Run();
        Assert.Matches(@"^in application shop, [23]\d\.\d % of \d+ requests failed in ring 1, and \d+\.\d % before the change$", simulation.Reason);
    }

    [Fact]
    public void A_few_requests_give_no_verdict() => Assert.Equal(3, new TrafficSimulation(seed: 1, addedRate: 1, requestsPerBake: 2).Run());
}
