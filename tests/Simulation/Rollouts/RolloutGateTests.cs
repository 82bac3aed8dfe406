using Quicksilver.Model;
using Quicksilver.Sequencing;
using static Quicksilver.Sequencing.RolloutGate;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>Goal: the gate advances only on evidence, and aborts only for the change. Method: reports that are made up, at given times.</summary>
public sealed class RolloutGateTests
{
    private const long Began = 1_000_000, Revision = 7;

    private static readonly RolloutPlan Plan = new(["canary", "*"], TimeSpan.FromSeconds(60));

    [Fact]
    public void The_bake_ends_with_a_report_after_it_and_begins_again_with_a_node()
    {
        var gate = Gate();
        Assert.Equal(Outcome.Bake, Judge(gate, 0, Canary(0)));
        Assert.Equal(Outcome.Bake, Judge(gate, 65, Canary(65, quiet: 6)));
        Assert.Equal(Outcome.Bake, Judge(gate, 66, Canary(66) with { CollectedFor = TimeSpan.FromSeconds(59) }));
        Assert.Equal(Outcome.Advance, Judge(gate, 67, Canary(67, quiet: 6)));
    }

    [Fact]
    public void Without_evidence_a_ring_waits_and_is_aborted_in_the_end()
    {
        const int Late = 31 * 60 + 1;
        Func<int, RegionEvidence>[] lacks =
        [
            at => Canary(at, healthy: 0), at => Canary(at) with { IsComplete = false }, at => Canary(at - 16),
            at => Canary(at) with { Revision = Revision - 1 }, at => Canary(at) with { Rings = [new("routes.ring1", 1, Revision - 1, default, [])] },
            at => Canary(at) with { Rings = [new("other.ring1", 1, Revision, default, [])] },
        ];
        Assert.All(lacks, lack =>
        {
            var gate = Gate();
            Assert.Equal([Outcome.Wait, Outcome.Wait, Outcome.Abort], new[] { 0, 600, Late }.Select(at => Judge(gate, at, lack(at))));
        });

        var timed = Gate(Plan with { IsTimed = true });
        Assert.Equal([Outcome.Bake, Outcome.Advance], Enumerable.Range(0, 2).Select(minute => Judge(timed, 60 * minute, Canary(60 * minute, healthy: 0))));
    }

    [Theory]
    [InlineData(18, 5, false, true)]
    [InlineData(19, 5, false, false)]
    [InlineData(1, 41, false, true)]
    [InlineData(1, 43, false, false)]
    [InlineData(1, 50, true, true)]
    [InlineData(1, 53, true, false)]
    public void Only_more_than_the_tolerated_readers_that_were_healthy_before_the_step_abort_it(int healthy, int age, bool isSilent, bool aborts)
    {
        var evidence = Canary(40, healthy, failed: new(TimeSpan.FromSeconds(age), isSilent, ""));
        Assert.Equal(aborts ? Outcome.Abort : Outcome.Bake, Judge(Gate(), 40, evidence));
    }

    [Fact]
    public void A_reader_is_not_silent_while_a_node_of_its_region_is()
    {
        var evidence = Canary(40, failed: new(TimeSpan.FromSeconds(35), true, ""));
        Assert.Equal(Outcome.Wait, Judge(Gate(), 40, evidence with { IsComplete = false }));
        Assert.Equal(Outcome.Wait, Judge(Gate(), 40, evidence with { CollectedFor = TimeSpan.FromSeconds(5) }));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void A_later_ring_may_lack_a_tenth_of_its_regions(int silent, bool waits)
    {
        var gate = new RolloutGate("routes", Plan, [new(Began, Revision), new(Began, Revision)]);
        var others = Enumerable.Range(0, 10).Select(i =>
            Canary(0) with { Region = $"r{i}", IsComplete = i >= silent, Rings = [new("routes.ring2", 1, Revision, default, [])] });
        Assert.Equal(waits ? Outcome.Wait : Outcome.Bake, Judge(gate, 0, [Canary(0), .. others]));
    }

    private static RolloutGate Gate(RolloutPlan? plan = null) => new("routes", plan ?? Plan, [new(Began, Revision)]);

    private static Outcome Judge(RolloutGate gate, int second, params RegionEvidence[] evidence) => gate.Judge(evidence, Began + (1_000 * second)).Outcome;

    private static RegionEvidence Canary(int second, int healthy = 1, int quiet = 0, FailedReader? failed = null) => new(
        "canary", Began + (1_000 * second), true, Revision, TimeSpan.FromDays(1),
        [new("routes.ring1", healthy, Revision, TimeSpan.FromSeconds(quiet), failed is null ? [] : [failed])]);
}
