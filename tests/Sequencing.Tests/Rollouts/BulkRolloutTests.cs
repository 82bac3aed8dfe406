using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing.Tests;

/// <summary>Goal: each ring gets a large change at one revision, or the change is held. Method: the real driver on a real store.</summary>
public sealed class BulkRolloutTests
{
    private const int Keys = 9;

    /// <summary>Few large values exceed an ordinary transaction.</summary>
    private static void Write(StagedHub hub, char version)
    {
        for (var i = 0; i < Keys; i++)
        {
            hub.Put($"k{i}", new(version, 600_000));
        }
    }

    /// <summary>The values and the revisions that the keys have in a copy.</summary>
    private static (char Version, Revision Revision)[] VersionsIn(StagedHub hub, string copy)
    {
        using var view = hub.Hub.Store.AcquireView();
        return [.. Enumerable.Range(0, Keys).Select(i =>
        {
            using var row = view.Get(hub.IdOf(copy)!.Value, Key.From($"k{i}").Span);
            return ((char)row.Row.Value[0], row.Row.Revision);
        }).Distinct()];
    }

    [Fact]
    public async Task Each_copy_and_each_reversal_is_one_revision()
    {
        await using var hub = new StagedHub();
        Write(hub, 'a');
        await hub.StageAsync();
        Write(hub, 'b');
        await hub.BakeAsync();
        Assert.Equal('b', Assert.Single(VersionsIn(hub, "flags.ring1")).Version);
        await hub.OrderAsync(OrderKind.Abort);
        await hub.DriveAsync(state => state.Phase == RolloutPhase.Held);
        Assert.Equal('a', Assert.Single(VersionsIn(hub, "flags.ring1")).Version);

        await hub.OrderAsync(OrderKind.Resume);
        await hub.RollOutAsync();
        await hub.DriveAsync(state => state.Phase == RolloutPhase.Idle);
        Assert.All(["flags.ring1", "flags.ring2", "flags"], copy => Assert.Equal('b', Assert.Single(VersionsIn(hub, copy)).Version));
    }

    [Fact]
    public async Task A_keyspace_with_an_unfinished_load_is_not_staged()
    {
        await using var hub = new StagedHub();
        Assert.True(hub.TryCommit("flags", Mutation.OfLoadMark(MutationKind.Put, LoadKind.Import, default)).IsSuccess);
        var order = new RolloutOrder(OrderKind.Set) { Plan = new(["eu"], TimeSpan.FromDays(1)) };
        var sent = hub.TryCommit(RolloutNames.Keyspace.Value, Mutation.Put("flags/order", order.ToBytes())).Revision;
        await hub.DriveAsync(state => state.Order == sent.Value);
        Assert.Contains("qs keyspace accept-load flags", hub.State.Refusal, StringComparison.Ordinal);

        Assert.True(hub.TryCommit("flags", Mutation.OfLoadMark(MutationKind.Delete, LoadKind.Import, default)).IsSuccess);
        await hub.StageAsync();
    }

    [Fact]
    public async Task A_change_that_does_not_fit_one_revision_is_held_until_batches_are_asked_for()
    {
        await using var hub = new StagedHub(FeatureLevels.Baseline);
        await hub.StageAsync();
        Write(hub, 'b');
        await hub.DriveAsync(state => state.Phase == RolloutPhase.Held);
        Assert.Contains("until 'qs hub upgrade'", hub.State.Reason, StringComparison.Ordinal);
        Assert.Contains("--in-parts", hub.State.Reason, StringComparison.Ordinal);

        await hub.OrderAsync(new RolloutOrder(OrderKind.Next) { InParts = true });
        await hub.BakeAsync();
        Assert.Equal(Keys, VersionsIn(hub, "flags.ring1").Length);
    }
}
