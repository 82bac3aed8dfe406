using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// Goal: under any fault a cluster of hosts loses nothing, serves what it can, reports the truth and recovers by itself.
/// Method: a seeded <see cref="Schedule"/> of <c>QS_SOAK</c> faults, each with all checks of <see cref="HostRun"/>. The region
/// eu has three nodes and is sharded.
/// </summary>
[Collection(Alone.Name)]
public sealed class RandomFaultTests : HostTest
{
    private static readonly string[] Names = ["hub-0", "hub-1", "hub-2", "eu-0", "eu-1", "eu-2", "us-0"];

    [Fact(Explicit = true)]
    public Task Cluster_stays_safe_and_available_under_random_faults() => RunScheduleAsync(schedule => schedule.Next(), Soak.Rounds(50));

    [Fact(Explicit = true)]
    public Task Members_are_removed_and_repaired_under_random_faults() => RunScheduleAsync(schedule => schedule.NextMemberChange(), Soak.Rounds(20));

    [Fact(Explicit = true)]
    public Task Shards_move_under_random_faults() => RunScheduleAsync(schedule => schedule.NextShardMove(), Soak.Rounds(20));

    private Task RunScheduleAsync(Func<Schedule, Schedule.Step> next, int count) => RunAsync(run => RunScheduleAsync(run, next, count), Names, cluster =>
    {
        foreach (var node in cluster.Nodes.Where(node => node.Region == ShardedRegion.Name))
        {
            ShardedRegion.Configure(node, cacheBytes: 1 << 20);
        }

        return Task.CompletedTask;
    });

    private static async Task RunScheduleAsync(HostRun run, Func<Schedule, Schedule.Step> next, int count)
    {
        var region = await run.ShardAsync(2 * ShardedRegion.LogBytes);
        var schedule = new Schedule(run.Seed);
        var times = new List<(TimeSpan Took, string After)>();
        for (var done = 0; done < count;)
        {
            var step = next(schedule);
            done += step.Faults.Count;
            run.Journal.Say($"fault {done} of {count}, for {Journal.Text(step.Duration)}");
            await run.InjectAsync(step.Faults);

            // A repaired member can be back at any moment, so what the status must say is not known.
            var status = step.Faults[0] is MemberChange ? Task.CompletedTask : StatusCheck.AgreesAsync(run, Expectations.Of(run.Cluster, run.Waiting));
            await Task.WhenAll(run.HoldAsync(step.Duration), status);
            times.Add((await run.HealAndSettleAsync(), string.Join(" and ", step.Faults)));
        }

        times.Sort();
        run.Journal.Say(
            $"in sync after the healing: median {Journal.Text(times[times.Count / 2].Took)}, "
            + $"maximum {Journal.Text(times[^1].Took)} ({times[^1].After})");

        // No move has lost a value.
        await run.InjectAsync(new Cut("eu", "hub"), new Kill("eu-0"));
        await region.ReadAllAsync();
        await run.HealAndSettleAsync();
    }
}
