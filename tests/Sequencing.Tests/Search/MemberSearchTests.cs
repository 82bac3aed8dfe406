using System.Collections.Concurrent;
using System.Globalization;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests.Search;

/// <summary>
/// Goal: whatever fails during a membership change, any majority elects a leader and has all acknowledged writes. Method: seeded schedules on the real consensus
/// library, with faults that fire at log appends. Rounds that once found a bug are named tests.
/// </summary>
public sealed class MemberSearchTests
{
    private const string SeedVariable = "QS_SEED";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData((int)Role.Leader, (int)Effect.Deafen, (int)Role.Subject)]
    [InlineData((int)Role.Leader, (int)Effect.Crash, (int)Role.Subject)]
    [InlineData((int)Role.Follower, (int)Effect.Deafen, (int)Role.Follower)]
    [InlineData((int)Role.Leader, (int)Effect.Deafen, (int)Role.Follower)]
    public async Task Two_of_three_elect_a_leader_after_a_fault_at_the_entry_that_adds_the_third(int at, int effect, int victim) => await RunAsync(
        1, new(),
        new(Operation.Add, 0, [], StopsLongestLogs: false),
        new(Operation.Add, 0, [new((Role)at, AtChange: true, 1, (Effect)effect, (Role)victim)], StopsLongestLogs: false));

    [Fact]
    public async Task A_hub_of_five_does_not_count_a_follower_that_has_only_part_of_the_log() => await RunAsync(
        5, new() { MaxRequestBytes = 1 },
        new Round(
            Operation.Lag, 0,
            [new(Role.Subject, AtChange: false, 1, Effect.Isolate, Role.Follower), new(Role.Subject, AtChange: false, 1, Effect.Isolate, Role.OtherFollower)],
            StopsLongestLogs: true));

    private static async Task RunAsync(int size, RaftLogOptions options, params Round[] rounds)
    {
        var left = new Queue<Round>(rounds);
        var log = await Schedule.RunAsync(size, options, isSilent: true, _ => left.TryDequeue(out var round) ? round : null, Stop);
        Assert.True(log.Violations.Count == 0, string.Join('\n', log.Lines));
    }

    [Fact(Explicit = true)]
    public async Task Seeded_schedules_keep_every_promise()
    {
        var first = int.TryParse(Environment.GetEnvironmentVariable(SeedVariable), CultureInfo.InvariantCulture, out var seed) ? seed : 1;
        var failed = new ConcurrentQueue<int>();
        var output = TestContext.Current.TestOutputHelper!;

        // A schedule mostly waits for timeouts.
        var options = new ParallelOptions { MaxDegreeOfParallelism = 3 * Environment.ProcessorCount, CancellationToken = Stop };
        await Parallel.ForEachAsync(Enumerable.Range(first, Soak.Rounds(300)), options, async (seed, stop) =>
        {
            var log = await Schedule.RunAsync(seed, stop);
            output.WriteLine(log.Violations.Count == 0 ? $"seed {seed}: passed" : $"seed {seed}: FAILED\n{string.Join('\n', log.Lines)}");
            if (log.Violations.Count > 0)
            {
                failed.Enqueue(seed);
            }
        });
        Assert.True(
            failed.IsEmpty,
            $"Seeds {string.Join(", ", failed)} failed. Replay: {SeedVariable}={failed.FirstOrDefault()} QS_SOAK=1 dotnet run -c Release "
            + $"--project tests/Sequencing.Tests -- -explicit only -method '*.{nameof(Seeded_schedules_keep_every_promise)}'");
    }
}
