using System.Security.Cryptography;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Storage;
using Quicksilver.Storage.Native;
using static Quicksilver.Simulation.Shards.SimulatedRegion;

namespace Quicksilver.Simulation.Shards;

/// <summary>
/// Goal: a node that is low on disk, and so applies nothing, gets its region's table and frees space, without losing a value
/// that only it has. Method: real stores; node b has stopped replicating before the table was written.
/// </summary>
public sealed class LowDiskTests : IDisposable
{
    private const long Low = 900 << 10;

    private readonly SimulatedRegion _region = new(new FakeTimeProvider());

    private SimulatedHub Hub => _region.Hub;

    private SimulatedNode Stall(params string[] keys)
    {
        _region.Add("a");
        var node = _region.Add("b");
        Array.ForEach(keys, key => Hub.Put(key));
        _region.Level();
        node.TruncateLog();
        node.FreeBytes = Low;
        return node;
    }

    private static void CatchUp(SimulatedNode node, NodeStore hub)
    {
        node.FreeBytes = long.MaxValue;
        node.Pull(hub);
    }

    [Fact]
    public async Task Only_values_that_the_hub_has_are_dropped_and_a_restart_keeps_the_table()
    {
        var node = Stall("deleted", "k1", "k2", "k3", "k4", "k5", "k6", "replaced");
        var old = (await node.Reads.GetAsync("deleted", "k1", "replaced")).Values.ToList();
        Hub.Delete("deleted");
        Hub.Put("replaced");
        Hub.Write(new(ShardLayout.Unsharded, Layout("a")));
        Hub.Put("between");
        Hub.Write(new(Layout("a")));
        _region["a"].Pull(Hub.Store);

        await node.Mover.AskForTableAsync(CancellationToken.None);
        _region.IsCutOff = true;
        Assert.Equal(MoveResult.Blocked, await node.MoveAsync());
        Assert.Empty(node.Keys(stubs: true));

        _region.IsCutOff = false;
        while (node.Keys(stubs: true).Count == 0)
        {
            Assert.Equal(MoveResult.Working, await node.Mover.StepAsync(CancellationToken.None));
        }

        // The space that was freed ends its questions for the table.
        node.FreeBytes = long.MaxValue;
        node.Restart();
        Assert.Equal(MoveResult.Idle, await node.MoveAsync());
        Assert.Equal(["deleted", "replaced"], node.Keys(stubs: false));
        Assert.Equal(old, (await node.Reads.GetAsync("deleted", "k1", "replaced")).Values);
        Assert.Equal((Revision.None, false), (node.Mover.Status.Table, node.Mover.Status.IsSettled));

        // The table that begins the move passes by, and nothing is fetched for it.
        while (node.Position != Hub.Position)
        {
            node.Pull(Hub.Store, maxRecords: 1);
            Assert.Equal(MoveResult.Idle, await node.MoveAsync());
        }

        Assert.Empty(node.Keys(stubs: false));
        Assert.Equal((Hub.Map.Revision, true, 0), (node.Mover.Status.Table, node.Mover.Status.IsSettled, node.Mover.Status.MovedBytes));
    }

    [Fact]
    public async Task An_owner_makes_room_during_the_first_sharding_and_settles_only_when_it_has_caught_up()
    {
        var node = Stall([.. Enumerable.Range(0, 20).Select(i => $"k{i}")]);
        Hub.Write(new(ShardLayout.Unsharded, Layout("a b")));
        await node.MoveAsync();
        var kept = node.Keys(stubs: false);
        Assert.InRange(kept.Count, 1, 19);
        Assert.False(node.Mover.Status.IsSettled);

        CatchUp(node, Hub.Store);
        await node.MoveAsync();
        Assert.Equal(kept, node.Keys(stubs: false));
        Assert.Equal((Hub.Map.Revision, true, true), (node.Mover.Status.Table, node.Mover.Status.IsMoving, node.Mover.Status.IsSettled));

        Hub.Write(ShardTable.None);
        node.Pull(Hub.Store);
        await node.MoveAsync();
        Assert.Empty(node.Keys(stubs: true));
    }

    [Fact]
    public async Task A_table_that_is_removed_before_the_node_reaches_it_ends_with_all_values()
    {
        var node = Stall("k1", "k2");
        Hub.Write(new(Layout("a")));
        await node.MoveAsync();
        Assert.Empty(node.Keys(stubs: false));

        Hub.Write(ShardTable.None);
        Assert.Equal(MoveResult.Blocked, await node.MoveAsync());
        CatchUp(node, Hub.Store);
        await node.MoveAsync();
        Assert.Empty(node.Keys(stubs: true));
        Assert.True(node.Mover.Status.IsSettled);
    }

    [Theory]
    [InlineData(40_000)]
    [InlineData(100_000)]
    public async Task Space_is_freed_in_steps_although_the_data_is_larger_than_the_free_space(int valueBytes)
    {
        const int Rows = 24;
        for (var i = 0; i < Rows; i++)
        {
            Hub.Put($"k{i:00}", Convert.ToBase64String(RandomNumberGenerator.GetBytes(valueBytes * 3 / 4)));
            if (i % 6 == 5)
            {
                var node = _region.Nodes.Count == 0 ? _region.Add("b") : _region["b"];
                node.Pull(Hub.Store);
                node.Store.Flush();
            }
        }

        var (full, sizes) = (_region["b"], new List<long>());
        full.FreeBytes = Low;
        Hub.Write(new(Layout("a")));
        await full.Mover.AskForTableAsync(CancellationToken.None);
        do
        {
            sizes.Add(full.Store.Database.FileBytesOf(ColumnFamily.Data));
        }
        while (await full.Mover.StepAsync(CancellationToken.None) == MoveResult.Working);

        Assert.True(sizes[0] > Low, $"{sizes[0]} bytes at first");
        Assert.Contains(sizes, bytes => bytes > sizes[0] / 4 && bytes < sizes[0] * 3 / 4);
        Assert.InRange(full.Store.Database.FileBytesOf(ColumnFamily.Data), 0, valueBytes);
    }

    public void Dispose() => _region.Dispose();
}
