using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing.Tests;

/// <summary>Goal: a discard with a list drops no write that its sender has not seen. Method: a <see cref="StagedHub"/>.</summary>
public sealed class ListedDiscardTests
{
    private static readonly Dictionary<string, Mutation> s_writes = new()
    {
        ["rewrites a listed key"] = Mutation.Put("bad", "other"u8.ToArray()),
        ["reverts a listed key"] = Mutation.Put("bad", "a"u8.ToArray()),
        ["deletes a listed key"] = Mutation.Delete("bad"),
        ["creates a key"] = Mutation.Put("new", "b"u8.ToArray()),
        ["deletes another key"] = Mutation.Delete("calm"),
        ["deletes a prefix"] = Mutation.DeletePrefix("ca"),
        ["sets only a time to live"] = Mutation.Put("calm", "a"u8.ToArray(), timeToLive: TimeSpan.FromHours(1)),
    };

    public static TheoryData<string> Writes => [.. s_writes.Keys];

    [Theory]
    [MemberData(nameof(Writes))]
    public async Task A_write_after_the_listing_makes_the_hub_refuse(string write)
    {
        await using var hub = new StagedHub();
        var order = await HoldAsync(hub);
        Assert.True(hub.TryCommit("flags.next", s_writes[write]).IsSuccess);
        var before = hub.ValuesOf("bad");

        var sent = hub.TryCommit(RolloutNames.Keyspace.Value, order).Revision;
        await hub.DriveAsync(state => state.Order == sent.Value);

        Assert.Contains("a pending key has changed", hub.State.Refusal, StringComparison.Ordinal);
        Assert.Equal((RolloutPhase.Held, before), (hub.State.Phase, hub.ValuesOf("bad")));
        Assert.True(hub.TryCommit("flags.next", s_writes["creates a key"]).IsSuccess);
    }

    [Fact]
    public async Task No_write_commits_between_the_order_and_the_end_of_the_discard()
    {
        await using var hub = new StagedHub();
        var order = await HoldAsync(hub);

        // This write leaves nothing pending, so it is no reason to refuse.
        hub.Put("calm", "a");
        var sent = hub.TryCommit(RolloutNames.Keyspace.Value, order).Revision;
        var outcomes = new List<(RolloutPhase, CommitKind)>();
        hub.Sequencer.Before = () =>
        {
            if (hub.State.Phase is RolloutPhase.Held or RolloutPhase.Discarding)
            {
                outcomes.Add((hub.State.Phase, hub.TryCommit("flags.next", s_writes["creates a key"]).Kind));
            }
        };
        await hub.DriveAsync(state => state.Order == sent.Value);

        Assert.Equal([(RolloutPhase.Held, CommitKind.Overloaded), (RolloutPhase.Discarding, CommitKind.Overloaded)], outcomes.Distinct());
        Assert.Equal(("a a a a", null, null), (hub.ValuesOf("bad"), hub.State.Refusal, hub.State.Cause));
        Assert.True(hub.TryCommit("flags.next", s_writes["creates a key"]).IsSuccess);
    }

    [Fact]
    public async Task A_hub_that_is_not_raised_yet_stops_no_writer_and_refuses_the_order()
    {
        await using var hub = new StagedHub(FeatureLevels.ListedDiscards - 1);
        var sent = hub.TryCommit(RolloutNames.Keyspace.Value, await HoldAsync(hub)).Revision;
        hub.Put("calm", "a");
        await hub.DriveAsync(state => state.Order == sent.Value);
        Assert.Contains("cannot check the list", hub.State.Refusal, StringComparison.Ordinal);
        Assert.Equal("b a a a", hub.ValuesOf("bad"));
    }

    /// <summary>Holds a change of one key, and returns the order that discards it.</summary>
    private static async Task<Mutation> HoldAsync(StagedHub hub)
    {
        hub.Put("bad", "a");
        hub.Put("calm", "a");
        await hub.StageAsync();
        var written = hub.Put("bad", "b").Value;
        await hub.BakeAsync();
        await hub.OrderAsync(OrderKind.Abort);
        Assert.Equal(new HoldCause(1) { AbortOrder = hub.State.Order }, hub.State.Cause);
        var listed = new PendingList(1, written, PendingList.DigestOf([(Key.From("bad"), written)]));
        return Mutation.Put("flags/order", new RolloutOrder(OrderKind.DiscardListed) { Listed = listed }.ToBytes());
    }
}
