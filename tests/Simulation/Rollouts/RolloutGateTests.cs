using Quicksilver.Core;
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
        Assert.Equal(Outcome.Advance, Judge(gate, 73, Canary(73, quiet: 6) with { CollectedFor = TimeSpan.FromSeconds(66) }));
    }

    [Fact]
    public void Without_evidence_a_ring_waits_and_is_aborted_in_the_end()
    {
        const int Late = 31 * 60 + 1;
        Func<int, RegionEvidence>[] lacks =
        [
            at => Canary(at, healthy: 0), at => Canary(at) with { IsComplete = false }, at => Canary(at - 16),
            at => Canary(at) with { Revision = Revision - 1 },
            at => Canary(at) with { Rings = [SimulatedRegion.Healthy("routes.ring1", Revision - 1)] },
            at => Canary(at) with { Rings = [SimulatedRegion.Healthy("other.ring1", Revision)] },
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
    [InlineData(1, 58, true, false)]
    public void Only_more_than_the_tolerated_readers_that_were_healthy_before_the_step_abort_it(int healthy, int age, bool isSilent, bool aborts)
    {
        var evidence = Canary(40, healthy, failed: Failed(age, isSilent));
        Assert.Equal(aborts ? Outcome.Abort : Outcome.Bake, Judge(Gate(), 40, evidence));
    }

    [Fact]
    public void A_reader_is_not_silent_while_a_node_of_its_region_is()
    {
        var evidence = Canary(40, failed: Failed(35, isSilent: true));
        Assert.Equal(Outcome.Wait, Judge(Gate(), 40, evidence with { IsComplete = false }));
        Assert.Equal(Outcome.Bake, Judge(Gate(), 40, evidence with { CollectedFor = TimeSpan.FromSeconds(5) }));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void A_later_ring_may_lack_a_tenth_of_its_regions(int silent, bool waits)
    {
        var gate = Gate(rings: 2);
        RegionEvidence[] At(int second) =>
        [
            Canary(second), .. Enumerable.Range(0, 10).Select(i => Canary(second) with
            {
                Region = $"r{i}", IsComplete = i >= silent, Rings = [SimulatedRegion.Healthy("routes.ring2", Revision)],
            }),
        ];
        Judge(gate, 0, At(0));
        Assert.Equal(waits ? Outcome.Wait : Outcome.Advance, Judge(gate, 60, At(60)));
    }

    [Fact]
    public void A_ring_of_many_regions_passes_although_some_node_has_always_just_restarted()
    {
        var gate = Gate(Plan with { Rings = ["*"] });
        RegionEvidence[] At(int second) => [.. Enumerable.Range(0, 100).Select(i => Canary(second) with
        {
            Region = $"r{i}", CollectedFor = TimeSpan.FromSeconds(second >= i * 10 ? second - (i * 10) : 1e5),
        })];
        Assert.Contains(Outcome.Advance, Enumerable.Range(0, 18).Select(i => Judge(gate, i * 10, At(i * 10))));
    }

    [Fact]
    public void The_plan_says_whose_reports_count_and_which_are_required()
    {
        var failing = Canary(40, failed: Failed(5, isSilent: false));
        Assert.Equal(Outcome.Abort, Judge(Gate(Plan with { Reporters = ["w*"] }), 40, failing));
        Assert.Equal(Outcome.Wait, Judge(Gate(Plan with { Reporters = ["other"] }), 40, failing));
        Assert.Equal(Outcome.Wait, Judge(Gate(Plan with { Ignored = ["shop"] }), 40, failing));
        Assert.Equal(Outcome.Wait, Judge(Gate(Plan with { Required = ["errors"], IsTimed = true }), 40, Canary(40)));
        Assert.Equal(Outcome.Bake, Judge(Gate(Plan with { Required = ["shop"] }), 40, Canary(40)));
    }

    private static RolloutGate Gate(RolloutPlan? plan = null, int rings = 1) =>
        new("routes", new() { Plan = plan ?? Plan, Steps = [.. Enumerable.Repeat(new RingStep(Began, Revision), rings)] }, _ => true);

    /// <summary>One reader that has crashed, or two that are silent.</summary>
    private static ReaderTrouble Failed(int age, bool isSilent) => isSilent
        ? new(TroubleKind.Lost, [ReaderTrouble.Silence], 2, [TimeSpan.FromSeconds(age), TimeSpan.FromSeconds(age)], "")
        : new(TroubleKind.Crashed, [1], 1, [TimeSpan.FromSeconds(age)], "");

    private static Outcome Judge(RolloutGate gate, int second, params RegionEvidence[] evidence) => gate.Judge(evidence, Began + (1_000 * second)).Outcome;

    private static RegionEvidence Canary(int second, int healthy = 1, int quiet = 0, ReaderTrouble? failed = null) => new(
        "canary", Began + (1_000 * second), true, Revision, TimeSpan.FromDays(1),
        [new(
            "routes.ring1", [new("shop", "web", [], healthy, healthy, Revision, new(0, 0, quiet), null, failed is null ? [] : [failed])])]);
}
