using System.Collections.Immutable;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>
/// Goal: an approval, the bake time of one ring and a freeze decide when a change moves on. Method: the product's state machine on
/// virtual time, with two timed rings.
/// </summary>
public sealed class ApprovalTests
{
    private const string Key = "banner", Switch = "switch";

    private static readonly RolloutPlan s_plan = new(["canary", "eu"], TimeSpan.FromMinutes(1), IsTimed: true);

    private readonly FleetHub _hub = new(ImmutableDictionary<string, int>.Empty.Add(Key, 1).Add(Switch, 1));
    private long _now = 1_000_000;

    private bool GoesBack => new Sequencing.RunningChange(FleetHub.Name, new(_hub.State, _now, "", 0, _hub)).GoesBack;

    [Fact]
    public void Each_change_waits_for_one_approval_however_long_that_takes()
    {
        Order(new(OrderKind.Set) { Plan = s_plan with { ApprovedRing = 1 } });
        for (var value = 2; value <= 3; value++)
        {
            _hub.Write(Key, value);
            Pass(minutes: 120);
            _hub.Run(_now, null);
            Pass(minutes: 1);
            Assert.Equal(((value, value - 1, value - 1), RolloutPlan.Approval), (Values(Key), _hub.State.Waiting));

            Order(new(OrderKind.Next) { Step = _hub.State.Steps[^1] });
            Pass(minutes: 2);
            Assert.Equal((value, value, value), Values(Key));
        }
    }

    [Theory]
    [InlineData(null, true)]
    [InlineData(false, false)]
    public void A_new_plan_is_strict_unless_it_says_otherwise(bool? isChosen, bool isStrict)
    {
        Order(new(OrderKind.Set) { Plan = s_plan with { IsStrict = isChosen } });
        Order(new(OrderKind.Set) { Plan = s_plan });
        Assert.Equal(isStrict, _hub.State.Plan!.IsStrict);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_change_goes_back_unless_a_push_has_withdrawn_its_value(bool isPushed)
    {
        Order(new(OrderKind.Set) { Plan = s_plan });
        foreach (var value in (int[])[2, 1])
        {
            _hub.Write(Key, value);
            Pass(minutes: 70);
        }

        _hub.Write(Key, 2);
        if (isPushed)
        {
            Order(new(OrderKind.Push) { Keys = [new("banner"u8.ToArray(), _hub.Store.Revision)] });
        }

        Pass(minutes: 4);
        _hub.Write(Key, 1);
        Pass(minutes: 0.5);
        Assert.Equal(!isPushed, GoesBack);
    }

    [Fact]
    public void A_value_does_not_go_back_after_its_return_was_aborted()
    {
        Order(new(OrderKind.Set) { Plan = s_plan });
        _hub.Write(Key, 2);
        Pass(minutes: 4);
        _hub.Write(Key, 1);
        Pass(minutes: 0.5);
        Assert.True(GoesBack);

        Order(new(OrderKind.Abort));
        Order(new(OrderKind.Resume));
        Pass(minutes: 0.5);
        Assert.Equal((1, false), (Values(Key).Ring1, GoesBack));
    }

    [Theory]
    [InlineData(10, false)]
    [InlineData(70, true)]
    public void A_value_that_was_fixed_soon_after_a_kill_switch_does_not_go_back(int minutes, bool goesBack)
    {
        Order(new(OrderKind.Set) { Plan = s_plan });
        _hub.Write(Switch, 2);
        Order(new(OrderKind.Push) { Keys = [new("switch"u8.ToArray(), _hub.Store.Revision)] });
        Pass(minutes);
        _hub.Write(Key, 2);
        Pass(minutes: 4);

        _hub.Write(Key, 1);
        Pass(minutes: 0.5);
        Assert.Equal(goesBack, GoesBack);
    }

    [Theory]
    [InlineData("a b c", 71, true)]
    [InlineData("a b c", 73, false)]
    [InlineData("a b", 1, true)]
    [InlineData("c", 1, true)]
    [InlineData("a", 1, false)]
    [InlineData("a c", 1, false)]
    public void A_change_goes_back_only_if_it_undoes_whole_and_recent_rollouts(string deleted, int hours, bool goesBack)
    {
        Order(new(OrderKind.Set) { Plan = s_plan });
        foreach (var created in (string[][])[["a", "b"], ["c"]])
        {
            Array.ForEach(created, key => _hub.Write(key, 1));
            Pass(minutes: 4);
        }

        _now += hours * 3_600_000L;
        Array.ForEach(deleted.Split(' '), key => _hub.Write(key, 0));
        Pass(minutes: 0.5);
        Assert.Equal(goesBack, GoesBack);
    }

    [Fact]
    public void A_ring_bakes_for_its_own_time()
    {
        Order(new(OrderKind.Set) { Plan = s_plan with { RingBakes = new Dictionary<int, TimeSpan> { [1] = TimeSpan.FromMinutes(20) } } });
        _hub.ChangeLeader();
        _hub.Write(Key, 2);
        Pass(minutes: 19);
        Assert.Equal((2, 1, 1), Values(Key));
        Pass(minutes: 4);
        Assert.Equal((2, 2, 2), Values(Key));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_freeze_keeps_a_change_where_it_is_and_lets_a_kill_switch_pass(bool isRunning)
    {
        Order(new(OrderKind.Set) { Plan = s_plan });
        _hub.Write(Key, 2);
        Pass(isRunning ? 0.5 : 0);
        Order(new(OrderKind.Set) { Plan = s_plan with { IsFrozen = true } });

        // A pipeline that repeats the plan does not end the freeze.
        Order(new(OrderKind.Set) { Plan = s_plan });
        _hub.Write(Switch, 2);
        Order(new(OrderKind.Push) { Keys = [new("switch"u8.ToArray(), _hub.Store.Revision)] });
        Pass(minutes: 60);
        Assert.Equal(((isRunning ? 2 : 1, 1, 1), (2, 2, 2)), (Values(Key), Values(Switch)));

        Order(new(OrderKind.Set) { Plan = s_plan with { IsFrozen = false } });
        Pass(minutes: 4);
        Assert.Equal((2, 2, 2), Values(Key));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public void A_push_of_a_key_that_waits_drops_the_change_unless_it_has_the_same_value(int pushed, bool isDropped)
    {
        Order(new(OrderKind.Set) { Plan = s_plan with { ApprovedRing = 1 } });
        _hub.Write(Switch, 2);
        var written = _hub.Store.Revision;
        Pass(minutes: 2);

        _hub.Write(Switch, pushed);
        Order(new(OrderKind.Push) { Keys = [new("switch"u8.ToArray(), _hub.Store.Revision)] });
        Pass(minutes: 2);

        var isDiscarded = _hub.State.Discarded is var (start, end) && start <= written && written < end;
        Assert.Equal(((pushed, pushed, pushed), isDropped, isDropped), (Values(Switch), isDiscarded, _hub.State.WasDropped));
    }

    private (int Ring1, int Ring2, int Stable) Values(string key) =>
        (_hub.RowsOf("routes.ring1")[key], _hub.RowsOf("routes.ring2")[key], _hub.RowsOf(FleetHub.Name)[key]);

    private void Order(RolloutOrder order)
    {
        _hub.Send(order);
        Step();
        Assert.Null(_hub.State.Refusal);
    }

    private void Pass(double minutes)
    {
        for (var end = _now + (minutes * 60_000); _now < end; _now += 2_000)
        {
            Step();
        }
    }

    private void Step() => _hub.Run(_now, [.. s_plan.Rings.Select(region => RolloutEvidence.Of(
        region, _now, default, true, new(_hub.Store.Revision), new ReaderSummary([], TimeSpan.FromDays(1), true)))]);
}
