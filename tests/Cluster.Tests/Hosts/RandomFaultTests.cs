using Quicksilver.Testing;

namespace Quicksilver.Cluster.Tests.Hosts;

/// <summary>
/// Goal: under any fault a cluster of hosts loses nothing, serves what it can, reports the truth and recovers by itself.
/// Method: a seeded <see cref="Schedule"/> of <c>QS_SOAK</c> faults, each with all checks of <see cref="HostRun"/>.
/// </summary>
public abstract class RandomFaultTests(bool withStore) : HostTest(withStore)
{
    [Fact(Explicit = true)]
    public Task Cluster_stays_safe_and_available_under_random_faults() => RunScheduleAsync(schedule => schedule.Next(), Soak.Rounds(50));

    [Fact(Explicit = true)]
    public Task Members_are_removed_and_repaired_under_random_faults() => RunScheduleAsync(schedule => schedule.NextMemberChange(), Soak.Rounds(20));

    private Task RunScheduleAsync(Func<Schedule, Schedule.Step> next, int count) => RunAsync(async run =>
    {
        var schedule = new Schedule(run.Seed, HasStore);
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
    });

    [Collection(Alone.Name)]
    public sealed class WithStore() : RandomFaultTests(withStore: true);

    [Collection(Alone.Name)]
    public sealed class WithoutStore() : RandomFaultTests(withStore: false);
}
