using System.Buffers.Binary;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;
using Quicksilver.Testing;

namespace Quicksilver.Storage.Tests;

/// <summary>
/// Goal: the space of what is deleted, replaced or truncated comes back without further writes, and nothing else goes with it. Method: megabytes that do
/// not compress on a real database, rounds of the reclaimer on fake time, and the sizes of the files.
/// </summary>
public sealed class SpaceReclaimerTests : IDisposable
{
    private const int MiB = 1 << 20;
    private const int PartBytes = 256 << 10;

    private static readonly byte[] Noise = NewNoise();

    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();
    private readonly HubStore _hub;
    private SpaceReclaimer _reclaimer;
    private long _freeBytes = 1L << 40;

    public SpaceReclaimerTests()
    {
        _hub = new(_directory.Sub("hub"), options: StoreOptions.For(NodeId.Parse("hub-0")) with { FreeBytes = () => _freeBytes, MinFreeDiskBytes = 0, HasRaftLog = false });
        _reclaimer = new(Store, _time);
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private NodeStore Store => _hub.Store;

    private static byte[] NewNoise()
    {
        var bytes = new byte[2 * MiB];
        new Random(1).NextBytes(bytes);
        return bytes;
    }

    /// <summary>In keyspace 9, which the catalog does not have.</summary>
    private static byte[] KeyOf(int number)
    {
        byte[] key = [0, 0, 0, 9, 0, 0, 0, 0];
        BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(4), number);
        return key;
    }

    private static ReadOnlySpan<byte> ValueOf(int number, int bytes) => Noise.AsSpan((int)(number * (bytes + 1L) % MiB), bytes);

    private void Write(ColumnFamily family, Action<WriteBatchBuilder, uint> fill)
    {
        var batch = new WriteBatchBuilder();
        fill(batch, Store.Database.FamilyId(family));
        Store.Commit(batch, Store.Progress);
    }

    /// <summary>12 MiB of rows, in files that hold no garbage.</summary>
    private int Fill(ColumnFamily family, int rowBytes)
    {
        var count = 12 * MiB / rowBytes;
        Write(family, (batch, id) => Enumerable.Range(0, count).ToList().ForEach(i => batch.Put(id, KeyOf(i), ValueOf(i, rowBytes))));
        Store.Flush();
        Reclaim();
        Assert.InRange(Bytes(family), 12 * MiB, 13 * MiB);
        return count;
    }

    private void Reclaim()
    {
        _time.Advance(TimeSpan.FromMinutes(2));
        _reclaimer.Reclaim(Stop);
    }

    private long Bytes(ColumnFamily family) => Store.TableBytes.First(tables => tables.Family == family.ToString()).Bytes;

    private long FileBytes(string pattern) => new DirectoryInfo(Store.Database.Path).GetFiles(pattern).Sum(file => file.Exists ? file.Length : 0);

    private static void AssertRow(View view, ColumnFamily family, int number, int bytes)
    {
        using var row = Pinned.Get(view.Database, view.ReadOptions, family, KeyOf(number));
        Assert.True(row.Found && row.Bytes.SequenceEqual(ValueOf(number, bytes)), $"row {number}");
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Blob_files_shrink_to_their_live_values(bool isKept, bool overwrites)
    {
        var family = isKept ? ColumnFamily.Default : ColumnFamily.Data;
        var count = Fill(family, PartBytes);
        Assert.InRange(FileBytes("*.blob"), 12 * MiB, 13 * MiB);
        Write(family, (batch, id) =>
        {
            foreach (var key in Enumerable.Range(0, count).Where(i => i % 4 != 0).Select(KeyOf))
            {
                if (overwrites)
                {
                    batch.Put(id, key, "small"u8);
                }
                else
                {
                    key.CopyTo(batch.Delete(id, key.Length));
                }
            }
        });

        Reclaim();
        Assert.InRange(Bytes(family), 3 * MiB, 4 * MiB);
        using var view = Store.AcquireView();
        for (var i = 0; i < count; i += 4)
        {
            AssertRow(view, family, i, PartBytes);
        }
    }

    [Theory]
    [InlineData(4_000)]
    [InlineData(PartBytes)]
    public void A_deleted_range_is_freed_when_no_view_needs_it_even_after_a_restart(int rowBytes)
    {
        var count = Fill(ColumnFamily.Data, rowBytes);
        using (var before = Store.AcquireView())
        {
            Write(ColumnFamily.Data, (batch, id) => batch.DeleteRange(id, KeyOf(1), KeyOf(count)));
            Reclaim();
            AssertRow(before, ColumnFamily.Data, count - 1, rowBytes);
        }

        _hub.Reopen();
        _reclaimer = new(Store, _time);
        Reclaim();
        Assert.InRange(Bytes(ColumnFamily.Data), rowBytes, MiB);
        using var view = Store.AcquireView();
        AssertRow(view, ColumnFamily.Data, 0, rowBytes);
    }

    [Fact]
    public void A_deleted_range_is_freed_on_a_disk_that_has_no_space_for_a_copy_of_the_tables()
    {
        const int RowBytes = 4_000, Rows = 16_000, Live = Rows / 2;
        foreach (var rows in Enumerable.Range(0, Rows).Chunk(1_000))
        {
            Write(ColumnFamily.Data, (batch, id) => Array.ForEach(rows, i => batch.Put(id, KeyOf(i), ValueOf(i, RowBytes))));
        }

        Store.Flush();
        Store.Database.CompactAll(ColumnFamily.Data, blobShare: 0, Stop);
        var first = Store.Database.Tables(ColumnFamily.Data).MinBy(table => Convert.ToHexString(table.FirstKey), StringComparer.Ordinal).Name;
        _freeBytes = 32 * MiB;
        using (Store.AcquireView())
        {
            // A compaction would copy the rows that this View can read.
            Write(ColumnFamily.Data, (batch, id) => batch.DeleteRange(id, KeyOf(Live), KeyOf(Rows)));
            Reclaim();
            Assert.InRange(Bytes(ColumnFamily.Data), Rows * RowBytes, 1.1 * Rows * RowBytes);
        }

        Reclaim();
        Assert.InRange(Bytes(ColumnFamily.Data), Live * RowBytes, 1.1 * Live * RowBytes);
        Assert.Contains(first, Store.Database.Tables(ColumnFamily.Data).Select(table => table.Name));
        using var view = Store.AcquireView();
        AssertRow(view, ColumnFamily.Data, Live - 1, RowBytes);
    }

    [Fact]
    public void Live_values_are_not_moved_without_free_space_or_after_a_cancellation()
    {
        var count = Fill(ColumnFamily.Data, PartBytes);
        Write(ColumnFamily.Data, (batch, id) => batch.DeleteRange(id, KeyOf(count / 4), KeyOf(count)));
        _freeBytes = 5 * MiB;
        Reclaim();
        Assert.InRange(Store.Database.Blobs(ColumnFamily.Data).GarbageBytes, 9 * MiB, 10 * MiB);

        Assert.Throws<OperationCanceledException>(() => Store.Database.CompactAll(ColumnFamily.Data, blobShare: 1, new(canceled: true)));
        Assert.InRange(Bytes(ColumnFamily.Data), 12 * MiB, 13 * MiB);

        _freeBytes = 8 * MiB;
        Reclaim();
        Assert.InRange(Bytes(ColumnFamily.Data), 3 * MiB, 4 * MiB);
    }

    [Fact]
    public void A_store_without_changes_is_not_rewritten()
    {
        Fill(ColumnFamily.Data, PartBytes);
        var tables = Store.Database.Tables(ColumnFamily.Data).ConvertAll(table => table.Name);
        Reclaim();
        Assert.Equal(tables, Store.Database.Tables(ColumnFamily.Data).Select(table => table.Name));
    }

    [Fact]
    public async Task An_idle_store_frees_its_write_ahead_log_and_truncated_files_of_level_0()
    {
        for (var i = 0; i < 10; i++)
        {
            _hub.ApplyOne(_hub.Commands.Transaction(HubStore.Flags, [Mutation.Put("document", ValueOf(i, MiB).ToArray())]));
        }

        Reclaim();
        Assert.Equal(0, Bytes(ColumnFamily.Log));
        Reclaim();
        await Eventually.TrueAsync(() => FileBytes("*.log") < MiB, "a short write-ahead log", Stop);

        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "last", "1"));
        Store.Flush();
        var last = Store.Progress.Position.Revision;
        using (Store.AcquireView())
        {
            Store.CutLog(last, Stop);
            Store.ReclaimLog();
            Reclaim();
            Assert.InRange(Bytes(ColumnFamily.Log), 10 * MiB, 11 * MiB);
        }

        Store.ReclaimLog();
        Reclaim();
        Assert.InRange(Bytes(ColumnFamily.Log), 1, MiB);
        _hub.Reopen();
        using var view = Store.AcquireView();
        using var log = view.OpenLog();
        Assert.True(log.Seek(last) && log.Revision == last);
    }

    [Fact]
    public void Raft_files_below_the_floor_are_deleted_and_all_entries_above_it_stay()
    {
        static RaftFloor At(int index) => new(new(index), new(1));
        using (var log = RaftLogStore.Open(Store, Store.Directory.RaftPath))
        {
            for (var index = 1; index <= 12; index++)
            {
                log.Append([new(new(index), new(1), 1, false, ValueOf(index, MiB / 2).ToArray())], At(index - 1), replacedTo: null);
                if (index % 4 == 0)
                {
                    Store.Flush();
                }
            }

            log.Sync(At(12));
            Store.Commit(new(), Store.Progress with { AppliedIndex = new(12) });

            // The newest file has nothing but a deleted range, which ends below the floor.
            Store.SaveRaftFloor(At(2));
            Store.Flush();
            Store.SaveRaftFloor(At(7));
            var tables = Store.Database.Tables(ColumnFamily.Raft);
            Reclaim();
            Assert.InRange(Bytes(ColumnFamily.Raft), 4 * MiB, (4 * MiB) + (MiB / 4));
            Assert.Equal(
                tables[1..].Select(table => table.Name), Store.Database.Tables(ColumnFamily.Raft)[^3..].Select(table => table.Name));
        }

        _hub.Reopen();
        using var again = RaftLogStore.Open(Store, Store.Directory.RaftPath);
        Assert.Equal([8, 9, 10, 11, 12], again.ReadAll().Select(entry => entry.Index.Value));
    }

    [Fact]
    public void Estimates_of_snapshots_count_blob_files_of_their_keyspaces()
    {
        _hub.RaiseTo(3);
        _hub.ApplyOne(_hub.Commands.Create("small"));
        var value = LargeValues.New();
        _hub.ApplyOne(_hub.Commands.Transaction(
            HubStore.Flags, [Mutation.PutHead(value.Id, "k", value.LengthBytes), Mutation.PutPart(value.Id, 0, "k", ValueOf(0, MiB).ToArray())]));
        Store.Flush();
        using var view = Store.AcquireView();
        Assert.InRange(Store.EstimatedBytes, 2 * MiB, 3 * MiB);
        Assert.InRange(Estimate("flags"), MiB, 2 * MiB);
        Assert.InRange(Estimate("small"), 0, MiB / 2);

        long Estimate(string keyspace) => Subscription.TryCreate([keyspace], out var wanted, out _) ? new SnapshotSelection(view, wanted, null).EstimateBytes(view) : -1;
    }

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }
}
