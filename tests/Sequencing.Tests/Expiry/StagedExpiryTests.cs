using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing.Tests;

/// <summary>Goal: a key of a staged keyspace lives as long as its writer said, in every copy. Method: a <see cref="StagedHub"/>.</summary>
public sealed class StagedExpiryTests
{
    [Fact]
    public async Task A_key_expires_on_time_during_a_hold_and_a_discard_does_not_bring_it_back()
    {
        await using var hub = new StagedHub();
        await hub.StageAsync();
        hub.Put("k", "a", 40);
        await hub.RollOutAsync();
        hub.Put("other", "bad");
        await hub.BakeAsync();
        await hub.OrderAsync(OrderKind.Abort);
        await hub.PassAsync(39);
        Assert.Equal("a a a a", hub.ValuesOf("k"));
        await hub.PassAsync(1);
        Assert.Equal("- - - -", hub.ValuesOf("k"));
        await hub.OrderAsync(OrderKind.Discard);
        Assert.Equal("- - - -", hub.ValuesOf("k"));
    }

    [Fact]
    public async Task A_pushed_key_keeps_its_end_through_an_abort_and_a_discard()
    {
        await using var hub = new StagedHub();
        await hub.StageAsync();
        await hub.OrderAsync(new RolloutOrder(OrderKind.Push) { Keys = [new("k"u8.ToArray(), hub.Put("k", "a", 40).Value)] });
        await hub.PassAsync(10);
        hub.Put("k", "b");
        await hub.BakeAsync();
        await hub.OrderAsync(OrderKind.Abort);
        await hub.OrderAsync(OrderKind.Discard);
        await hub.PassAsync(29);
        Assert.Equal("a a a a", hub.ValuesOf("k"));
        await hub.PassAsync(1);
        Assert.Equal("- - - -", hub.ValuesOf("k"));
    }

    [Fact]
    public async Task A_renewed_key_stays_with_the_value_of_each_ring_through_a_bake_and_a_hold()
    {
        await using var hub = new StagedHub();
        hub.Put("k", "a", 3);
        await hub.StageAsync();
        hub.Put("k", "b", 3);
        await hub.BakeAsync();
        await RenewAsync("b b a a");
        await hub.OrderAsync(OrderKind.Abort);
        await RenewAsync("b a a a");
        await hub.PassAsync(1);
        Assert.Equal("- - - -", hub.ValuesOf("k"));

        async Task RenewAsync(string expected)
        {
            for (var i = 0; i < 10; i++)
            {
                hub.Put("k", "b", 3);
                await hub.PassAsync(2);
                Assert.Equal(expected, hub.ValuesOf("k"));
            }
        }
    }

    [Fact]
    public async Task A_new_or_shorter_time_to_live_deletes_a_key_only_in_the_rings_that_it_has_reached()
    {
        await using var hub = new StagedHub();
        hub.Put("k", "a");
        hub.Put("long", "a", 3_600);
        await hub.StageAsync();
        hub.Put("k", "a", 10);
        hub.Put("long", "a", 10);
        await hub.BakeAsync();
        await hub.PassAsync(10);
        Assert.Equal(("- - a a", "- - a a"), (hub.ValuesOf("k"), hub.ValuesOf("long")));
        await hub.OrderAsync(OrderKind.Discard);
        await hub.PassAsync(3_590);
        Assert.Equal(("a a a a", "- - - -"), (hub.ValuesOf("k"), hub.ValuesOf("long")));
    }

    [Fact]
    public async Task A_key_that_was_made_permanent_waits_for_that_change_unless_it_is_held()
    {
        await using var hub = new StagedHub();
        hub.Put("k", "a", 10);
        await hub.StageAsync();
        hub.Put("k", "a");
        await hub.BakeAsync();
        await hub.PassAsync(20);
        Assert.Equal("a a a a", hub.ValuesOf("k"));
        await hub.OrderAsync(OrderKind.Abort);
        await hub.PassAsync(30);
        Assert.Equal("a - - -", hub.ValuesOf("k"));
    }

    [Fact]
    public async Task A_renewal_starts_no_rollout_and_outlasts_the_end_of_staging()
    {
        await using var hub = new StagedHub();
        hub.Put("k", "a", 40);
        await hub.StageAsync();
        await hub.PassAsync(30);
        var renewed = hub.Put("k", "a", 40);
        await hub.DriveAsync(state => state.Finished >= renewed.Value);
        await hub.OrderAsync(OrderKind.Off);
        await hub.PassAsync(39);
        Assert.Equal("a", hub.ValuesOf("k"));
        await hub.PassAsync(1);
        Assert.Equal("-", hub.ValuesOf("k"));
    }

    [Fact]
    public async Task Copies_that_expire_a_moment_later_do_not_bring_a_key_back()
    {
        await using var hub = new StagedHub();
        await hub.StageAsync();
        hub.Put("k", "a", 40);
        var end = hub.Hub.Now.Add(TimeSpan.FromSeconds(40));
        hub.Sequencer.Before = () => hub.Hub.Now = hub.Hub.Now.Add(TimeSpan.FromMilliseconds(100));
        await hub.RollOutAsync();
        (hub.Sequencer.Before, hub.Hub.Now) = (null, end);
        await hub.PassAsync(0);
        Assert.Equal("- a a a", hub.ValuesOf("k"));
        await hub.OrderAsync(OrderKind.Discard);
        Assert.Equal(("- a a a", RolloutPhase.Idle), (hub.ValuesOf("k"), hub.State.Phase));
        await hub.PassAsync(1);
        Assert.Equal("- - - -", hub.ValuesOf("k"));
    }

    [Fact]
    public async Task More_spared_keys_than_a_round_has_do_not_delay_others()
    {
        await using var hub = new StagedHub();
        var keys = Enumerable.Range(0, 120).Select(number => $"renewed/{number}").ToList();
        keys.ForEach(key => hub.Put(key, "a", 10));
        hub.Put("k", "a", 10);
        await hub.StageAsync();
        keys.ForEach(key => hub.Put(key, "a", 11));
        await hub.PassAsync(10.1);
        Assert.Equal("- - - -", hub.ValuesOf("k"));
        Assert.All(keys, key => Assert.Equal("a a a a", hub.ValuesOf(key)));
        await hub.PassAsync(1);
        Assert.All(keys, key => Assert.Equal("- - - -", hub.ValuesOf(key)));
    }

    [Fact]
    public async Task A_discard_keeps_a_time_to_live_that_passed_the_rings_before_the_upgrade()
    {
        await using var hub = new StagedHub();
        await hub.StageAsync();
        hub.Put("k", "a", 40);
        await hub.RollOutAsync();
        foreach (var copy in new[] { "flags", "flags.ring1", "flags.ring2" })
        {
            hub.Step(copy, Mutation.Put("k", "a"));
        }

        await hub.OrderAsync(OrderKind.Discard);
        await hub.RollOutAsync();
        await hub.PassAsync(40);
        Assert.Equal("- - - -", hub.ValuesOf("k"));
    }
}
