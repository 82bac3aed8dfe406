using Microsoft.Extensions.Time.Testing;
using Quicksilver.Model;
using Quicksilver.Storage.Native;
using Quicksilver.Testing;

namespace Quicksilver.Storage.Tests;

/// <summary>
/// Goal: a database that cannot write its tables holds up data and nothing else, and says so when it lasts. Method: compactions and flushes of a real
/// store are paused, as on a disk without room or one that hangs, under rows that come as fast as they go.
/// </summary>
public sealed class WriteStallTests : IDisposable
{
    private const int RowBytes = 1 << 20;

    /// <summary>More than the memtables take before data waits.</summary>
    private const int MaxRows = 100;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private readonly TempDirectory _directory = new();

    [Fact]
    public async Task Votes_and_Raft_entries_are_saved_while_data_waits()
    {
        using var data = DataDirectory.Take(_directory.Path);
        using var store = NodeStore.Open(data, StoreOptions.For(NodeId.Parse("hub-0")) with { StallLimit = Eventually.Deadline });
        using var log = RaftLogStore.Open(store, data.RaftPath);
        store.Database.Pause(true);
        var writing = Task.Run(() => Write(store), Stop);
        await Eventually.TrueAsync(() => store.IsStalled, "data that waits", Stop);

        await Task.Run(
            () =>
            {
                for (var i = 1; i <= 20; i++)
                {
                    log.SaveVotes(new(new(i), null));
                    log.Append([new(new(i), new(1), 1, false, new byte[RowBytes])], new(new(i - 1), new(i > 1 ? 1 : 0)), replacedTo: null);
                    log.Sync(new(new(i), new(1)));
                }
            },
            Stop).WaitAsync(Eventually.Deadline, Stop);
        Assert.False(writing.IsCompleted);

        store.Database.Pause(false);
        await writing.WaitAsync(Eventually.Deadline, Stop);
        Assert.True(store.Stalled > TimeSpan.Zero);
        Assert.Null(store.Failure);
    }

    [Fact]
    public async Task A_store_that_gets_no_room_fails_with_the_reason_and_is_read_on()
    {
        using var data = DataDirectory.Take(_directory.Path);
        using var store = NodeStore.Open(data, StoreOptions.For(NodeId.Parse("hub-0")) with { StallLimit = TimeSpan.FromMilliseconds(100), FreeBytes = () => 40L << 20 });
        store.Database.Pause(true);

        var e = await Assert.ThrowsAsync<StorageException>(() => Task.Run(() => Write(store), Stop).WaitAsync(Eventually.Deadline, Stop));

        Assert.Equal(StorageFault.Io, e.Fault);
        Assert.Contains($"'{data.DatabasePath}'", e.Message, StringComparison.Ordinal);
        Assert.Contains("40 MiB left. Free disk space", e.Message, StringComparison.Ordinal);
        Assert.True(e is { NeedsSpace: true, HasAdvice: true });
        Assert.Same(e, store.Failure);
        using (var row = store.ReadLatest(ColumnFamily.Data, [0]))
        {
            Assert.True(row.Found);
        }

        store.Database.Pause(false);
    }

    [Fact]
    public async Task A_store_that_closes_holds_nobody_up()
    {
        using var data = DataDirectory.Take(_directory.Path);
        using var store = NodeStore.Open(data, StoreOptions.For(NodeId.Parse("eu-0")) with { StallLimit = Eventually.Deadline });
        store.Database.Pause(true);
        using var enough = new CancellationTokenSource();
        var writing = Task.Run(() => Write(store, enough.Token), Stop);
        await Eventually.TrueAsync(() => store.IsStalled, "data that waits", Stop);
        await enough.CancelAsync();
        store.EndWaits();
        await writing.WaitAsync(Eventually.Deadline, Stop);
        store.Database.Pause(false);
    }

    private static void Write(NodeStore store, CancellationToken enough = default)
    {
        var value = new byte[RowBytes];
        for (byte i = 0; i < MaxRows && !enough.IsCancellationRequested; i++)
        {
            var batch = new WriteBatchBuilder();
            batch.Put(store.Database.FamilyId(ColumnFamily.Data), [i], value);
            store.Commit(batch, store.Progress);
        }
    }

    [Theory]
    [InlineData(100L, DiskRoom.Enough)]
    [InlineData(99L, DiskRoom.DeletesOnly)]
    [InlineData(50L, DiskRoom.DeletesOnly)]
    [InlineData(49L, DiskRoom.None)]
    internal void New_data_ends_first_and_deletes_at_half_of_the_minimum(long mebibytes, DiskRoom room)
    {
        using var data = DataDirectory.Take(_directory.Path);
        using var store = NodeStore.Open(
            data, StoreOptions.For(NodeId.Parse("hub-0")) with { MinFreeDiskBytes = 100L << 20, FreeBytes = () => mebibytes << 20 });
        Assert.Equal(room, store.Disk.Room);
        Assert.Equal(
            room == DiskRoom.Enough ? null : $"'hub-0' takes no new data: its disk has {mebibytes} MiB left, and MinFreeDiskBytes is 100 MiB. Free disk space",
            store.Disk.Problem);
    }

    [Theory]
    [InlineData(99, 33)]
    [InlineData(1_000, 64)]
    [InlineData(4_000, 200)]
    [InlineData(100_000, 512)]
    public void A_small_disk_keeps_room_for_the_transactions_of_an_import(long diskMebibytes, long keptMebibytes) =>
        Assert.Equal(keptMebibytes << 20, DiskSpace.DefaultMinimum(diskMebibytes << 20));

    [Fact]
    public void Fast_writes_do_not_use_up_the_minimum_between_two_looks_at_the_disk()
    {
        var free = 20L << 20;
        using var data = DataDirectory.Take(_directory.Path);
        using var store = NodeStore.Open(
            data, StoreOptions.For(NodeId.Parse("hub-0")) with { MinFreeDiskBytes = 8L << 20, FreeBytes = () => free, Time = new FakeTimeProvider() });
        for (byte i = 0; free > 0 && store.Disk.Room == DiskRoom.Enough; i++, free -= RowBytes)
        {
            var batch = new WriteBatchBuilder();
            batch.Put(store.Database.FamilyId(ColumnFamily.Data), [i], new byte[RowBytes]);
            store.Commit(batch, store.Progress);
        }

        Assert.Equal(7L << 20, free);
    }

    [Fact]
    public void Indexes_of_a_database_that_grows_are_pinned_no_more()
    {
        using var data = DataDirectory.Take(_directory.Path);
        using var store = NodeStore.Open(data, StoreOptions.For(NodeId.Parse("hub-0")));
        Assert.Equal("kAll", Option("unpartitioned_pinning"));
        store.BoundIndexes();
        Assert.Equal("kAll", Option("unpartitioned_pinning"));

        store.Database.PartitionIndexes();
        Assert.Equal(("kNone", "kTwoLevelIndexSearch", "true"), (Option("unpartitioned_pinning"), Option(" index_type"), Option("partition_filters")));
        var batch = new WriteBatchBuilder();
        batch.Put(store.Database.FamilyId(ColumnFamily.Data), [1], [2]);
        store.Commit(batch, store.Progress);
        store.Flush();
        using var row = store.ReadLatest(ColumnFamily.Data, [1]);
        Assert.Equal([2], row.Bytes.ToArray());

        string Option(string name)
        {
            var options = File.ReadAllText(Directory.GetFiles(data.DatabasePath, "OPTIONS-*").Order().Last());
            var table = options[options.IndexOf("[TableOptions/BlockBasedTable \"data\"]", StringComparison.Ordinal)..];
            return table[(table.IndexOf($"{name}=", StringComparison.Ordinal) + name.Length + 1)..].Split('\n', ';', '}')[0];
        }
    }

    public void Dispose() => _directory.Dispose();
}
