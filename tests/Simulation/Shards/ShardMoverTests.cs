using Microsoft.Extensions.Time.Testing;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Storage;
using Quicksilver.Testing;
using static Quicksilver.Simulation.Shards.SimulatedRegion;

namespace Quicksilver.Simulation.Shards;

/// <summary>
/// Goal: a node says that it is settled only if its rows agree with the table, whatever happens between the steps of a pass. Method: real stores; the test takes
/// each step, and changes rows and tables between them.
/// </summary>
public sealed class ShardMoverTests : IDisposable
{
    private static readonly ShardLayout Owned = Layout("a"), NotOwned = Layout("a", isCacheOnly: true);

    private readonly SimulatedRegion _region = new(new FakeTimeProvider());

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private SimulatedHub Hub => _region.Hub;

    private void Write(ShardTable table)
    {
        Hub.Write(table);
        _region.Level();
    }

    private static (ShardPass Pass, MisplacedRows Rows) Walk(SimulatedNode node)
    {
        using var view = node.Store.AcquireView();
        var pass = new ShardPass(node.Store, node.Map, ShardGoal.Of(view, node.Map));
        return (pass, pass.Step(view, 1 << 20)!);
    }

    [Fact]
    public async Task A_pass_is_resumed_after_a_restart()
    {
        var node = _region.Add("a");
        string[] keys = [.. Enumerable.Range(100, 200).Select(i => $"k{i}")];
        _region.Fill(Owned, keys);
        Write(new(NotOwned));
        var steps = 0;
        for (; node.Keys(stubs: true).Count < 180; steps++)
        {
            await node.Mover.StepAsync(Stop);
        }

        node.Restart();
        var later = 0;
        for (; !node.Mover.Status.IsSettled; later++)
        {
            await node.Mover.StepAsync(Stop);
        }

        Assert.Equal(keys, node.Keys(stubs: true));
        Assert.InRange(later, 1, 16 + (steps / 8));
    }

    [Fact]
    public async Task A_row_that_changes_between_walk_and_write_is_left_as_it_is()
    {
        var node = _region.Add("a");
        _region.Fill(Owned, "changed", "deleted", "same");
        Write(new(NotOwned));
        var (pass, rows) = Walk(node);
        var shorter = Hub.Put("changed", 64);
        Hub.Delete("deleted");
        _region.Level();
        pass.Write(rows, []);
        Assert.Equal(["same"], node.Keys(stubs: true));
        Assert.Equal([shorter, null], (await node.Reads.GetAsync("changed", "deleted")).Values);

        Write(new(NotOwned, Owned));
        (pass, rows) = Walk(node);
        Assert.Single(pass.Write(rows, [new byte[100]]));
        var older = (await node.Reads.GetAsync("same")).Values.Single()!;
        var newer = Hub.Put("same");
        _region.Level();
        Assert.Empty(pass.Write(rows, [System.Text.Encoding.ASCII.GetBytes(older)]));
        Assert.Equal([newer], (await node.Reads.GetAsync("same")).Values);
    }

    [Fact]
    public void A_pass_drops_nothing_and_does_not_settle_once_the_table_has_changed()
    {
        var node = _region.Add("a");
        _region.Fill(Owned, "k");
        Write(new(NotOwned));
        var (pass, rows) = Walk(node);
        Assert.Single(rows.ToStub);
        Write(new(NotOwned, Owned));
        pass.Write(rows, []);
        Assert.Empty(node.Keys(stubs: true));
        Assert.False(pass.TrySettle());
    }

    [Fact]
    public async Task A_node_without_a_source_is_blocked_and_one_that_has_settled_knows_it_after_a_restart()
    {
        var node = _region.Add("a");
        _region.Fill(NotOwned, "k");
        Write(new(Owned));
        _region.IsCutOff = true;
        Assert.Equal(MoveResult.Blocked, await node.MoveAsync());
        Assert.True(node.Mover.Status is { IsSettled: false, Owned: [0], Complete: [], Problem: not null });

        _region.IsCutOff = false;
        Assert.Equal(MoveResult.Idle, await node.MoveAsync());
        Assert.True(node.Mover.Status is { IsSettled: true, Complete: [0], Problem: null, MovedBytes: 100 });
        node.Restart();
        Assert.Equal(MoveResult.Idle, await node.Mover.StepAsync(Stop));
        Assert.True(node.Mover.Status.IsSettled);
    }

    [Fact]
    public async Task Rows_of_a_step_that_has_thrown_are_not_passed_over()
    {
        var node = _region.Add("a");
        _region.Fill(NotOwned, "k");
        Write(new(NotOwned, Owned));
        node.BeforeCall = _ => throw new IOException();
        await Assert.ThrowsAsync<IOException>(node.MoveAsync);
        node.BeforeCall = _ => Task.CompletedTask;
        await node.MoveAsync();
        Assert.Empty(node.Keys(stubs: true));
    }

    [Fact]
    public async Task A_directory_with_stubs_is_refused_by_a_store_that_keeps_everything_until_the_region_is_unsharded()
    {
        var node = _region.Add("a", cacheBytes: 64 << 20);
        _region.Fill(NotOwned, "k");
        await node.Reads.GetAsync("k");
        void OpenAsHub(string path)
        {
            using var directory = DataDirectory.Take(path);
            NodeStore.Open(directory, StoreOptions.For(node.Id)).Dispose();
        }

        node.Restart(path => Assert.Equal(StorageFault.Foreign, Assert.Throws<StorageException>(() => OpenAsHub(path)).Fault));
        Write(new(NotOwned, ShardLayout.Unsharded));
        await node.MoveAsync();
        var cache = Path.Combine(node.Store.Path, "cache");
        Assert.Equal((false, false), (node.Store.Progress.HasStubs, Directory.Exists(cache)));

        // As if the process had ended before it deleted the cache.
        Directory.CreateDirectory(cache);
        node.Restart(OpenAsHub);
        await node.MoveAsync();
        Assert.False(Directory.Exists(cache));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Stubs_of_a_table_that_has_come_and_gone_between_two_steps_are_filled(bool isInPass)
    {
        var node = _region.Add("a");
        _region.Level();
        await node.MoveAsync();
        if (isInPass)
        {
            _region.Fill(NotOwned, "first");
            await node.MoveAsync();
            Write(ShardTable.None);
            await node.Mover.StepAsync(Stop);
        }

        _region.Fill(NotOwned, "second");
        Write(ShardTable.None);
        await node.MoveAsync();
        Assert.Empty(node.Keys(stubs: true));
        Assert.Equal((true, false), (node.Mover.Status.IsSettled, node.Store.Progress.HasStubs));
    }

    [Fact]
    public async Task With_a_table_that_it_cannot_read_a_node_keeps_new_values_and_serves_the_old()
    {
        var node = _region.Add("a");
        var older = _region.Fill(NotOwned, "old")[0];
        Hub.WriteTable("""{"version":2}""");
        _region.Level();
        var newer = Hub.Put("new");
        _region.Level();
        await node.MoveAsync();
        Assert.Equal(["old"], node.Keys(stubs: true));
        Assert.False(node.Mover.Status.IsSettled);
        Assert.Contains("it has version 2", node.Mover.Status.Problem, StringComparison.Ordinal);
        Assert.Equal([older, newer], (await node.Reads.GetAsync("old", "new")).Values);
    }

    public void Dispose() => _region.Dispose();
}
