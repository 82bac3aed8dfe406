using System.Security.Cryptography;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: after each step of an incident, <c>qs</c> and the dashboard agree with what each region serves, and no value that a person has
/// withdrawn returns unless a person asks for it. Method: seeded steps, each seed on a hub and two regions of its own.
/// </summary>
public sealed class IncidentHourTests
{
    /// <summary>An hour mostly waits for reports, so several run at once.</summary>
    private const int AtOnce = 4;

    [Fact]
    public Task Picture_is_true_and_withdrawn_values_stay_away() => RunAsync([1, 2, 3, 4], steps: 14);

    [Fact(Explicit = true)]
    public Task Picture_is_true_and_withdrawn_values_stay_away_in_many_long_hours() =>
        RunAsync(Enumerable.Range(0, AtOnce * Soak.Rounds(10)).Select(_ => RandomNumberGenerator.GetInt32(int.MaxValue)), steps: 40);

    private static Task RunAsync(IEnumerable<int> seeds, int steps) => Parallel.ForEachAsync(
        int.TryParse(Environment.GetEnvironmentVariable("QS_SEED"), out var only) ? [only] : seeds,
        new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = TestContext.Current.CancellationToken },
        async (seed, _) =>
        {
            var story = new List<string>();
            try
            {
                await using var cluster = await LiveCluster.StartAsync(TestContext.Current.CancellationToken, proxied: true);
                await using var person = await OnCall.StartAsync(cluster, "shop");
                await new Incident(cluster, person, new(seed), story).RunAsync(steps);
                TestContext.Current.TestOutputHelper!.WriteLine($"Seed {seed}: {string.Join("; ", story)}");
            }
            catch (Exception e) when (e is not OperationCanceledException)
            {
                Assert.Fail($"Replay with: QS_SEED={seed} ./test.sh --soak Dashboard {nameof(IncidentHourTests)}\n{string.Join('\n', story)}\n{e}");
            }
        });
}
