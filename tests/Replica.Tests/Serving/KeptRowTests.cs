using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Storage;
using Quicksilver.Storage.Native;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: the hub keeps what retained changes replaced, for no longer than the retention, and says so where it has not. Method: a real store whose log is truncated.
/// Random histories are in <see cref="UndoPropertyTests"/>.
/// </summary>
public sealed class KeptRowTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task After_an_upgrade_later_changes_can_be_undone_and_earlier_losses_are_named()
    {
        await using var hub = new UndoHub(featureLevel: 3);
        hub.Put("lost", "old");
        hub.Put("kept", "old");
        hub.Truncate();
        var beforeUpgrade = hub.Revision;
        hub.Put("lost", "new");
        hub.Hub.RaiseTo(FeatureLevels.KeptRows);
        var upgraded = hub.Revision;
        hub.Put("kept", "new");

        Assert.Equal([(Key)"lost", "kept"], (await hub.Flags.History.PlanUndoAsync(default, beforeUpgrade, Stop)).Lost.OrderDescending());
        Assert.Equal(QuicksilverErrorCode.TooOld, (await Assert.ThrowsAsync<QuicksilverException>(async () => await hub.Flags.History.GetAsync("lost", beforeUpgrade, Stop))).Code);
        await UndoAsync(hub, upgraded);
        Assert.Equal(("new", "old"), (hub.Hub.Get("lost"), hub.Hub.Get("kept")));
    }

    [Fact]
    public async Task The_timeline_of_a_key_does_not_take_a_lost_value_for_an_absent_one()
    {
        await using var hub = new UndoHub(featureLevel: 3);
        hub.Put("lost", "old");
        hub.Put("same", "old");
        var early = hub.Revision;
        hub.Put("same-later", "old");
        hub.Truncate();
        var cut = hub.Revision;
        hub.Put("lost", "new");
        async Task<ulong?> HashAtAsync(string key, Revision at) => (await KeyTimeline.ReadAsync(hub.Flags, key, at, 10, Stop)).At(at)?.Hash;

        var old = RolloutClient.HashOf(await hub.Flags.GetAsync("same", cancellation: Stop));
        Assert.Equal((old, old), (await HashAtAsync("same", early), await HashAtAsync("same", cut)));
        Assert.Equal(ContentHash.Absent, await HashAtAsync("never", cut));
        Assert.All(
            [await HashAtAsync("lost", cut), await HashAtAsync("never", early), await HashAtAsync("same-later", early)],
            hash => Assert.Null(hash));
    }

    [Fact]
    public async Task A_truncation_keeps_nothing_for_a_change_that_is_beyond_the_retention_and_still_in_the_log()
    {
        await using var hub = new UndoHub();
        hub.Put("released", "old");
        hub.Put("kept", "old");
        hub.Put("released", "new");
        var released = hub.Revision;
        hub.Put("kept", "new");

        KeptCut.Release(hub.Hub.Store, released, Stop);
        hub.Hub.Store.CutLog(released, Stop);

        Assert.Equal(1, hub.CountRows(KeptRows.Family));
        await UndoAsync(hub, released);
        Assert.Equal(("new", "old"), (hub.Hub.Get("released"), hub.Hub.Get("kept")));
    }

    [Fact]
    public async Task A_large_value_comes_back_after_its_records_and_parts_are_gone()
    {
        await using var hub = new UndoHub();
        var large = Enumerable.Range(0, Limits.MaxValueBytes + 100).Select(i => (byte)(i % 251)).ToArray();
        var written = await hub.Flags.PutAsync("large", large, cancellation: Stop);
        hub.Truncate();
        hub.Put("large", "mistake");
        var parts = new List<Mutation>();
        using (var view = hub.Hub.Store.AcquireView())
        {
            KeptRows.Scan(view, ColumnFamily.Data, HubStore.Flags, ValueKeys.Prefix, default, (key, _) =>
            {
                parts.Add(Mutation.DeletePart(Key.From(key)));
                return true;
            });
        }

        // As the hub does some minutes after a large value was replaced.
        var sweep = new ByteWriter();
        CommandWriter.WriteTransaction(sweep, HubStore.Flags, hub.Commands.NextId(), [], parts, CommandOptions.None);
        Assert.Equal(CommitKind.Committed, hub.Hub.ApplyOne(sweep.ToArray()).Kind);
        Assert.Equal(1, hub.CountRows(ColumnFamily.Data));

        await UndoAsync(hub, written.Revision);
        Assert.Equal(large, (await hub.Flags.GetAsync("large", cancellation: Stop))!.Value.ToArray());
    }

    [Fact]
    public async Task A_key_that_expired_is_in_the_history()
    {
        await using var hub = new UndoHub();
        hub.Hub.ApplyOne(hub.Commands.PutFor(HubStore.Flags, "lease", "held", TimeSpan.FromMinutes(1)));
        var (written, end) = (hub.Revision, hub.Hub.Now.Add(TimeSpan.FromMinutes(1)));
        hub.Truncate();
        hub.Advance(TimeSpan.FromMinutes(2));
        hub.Hub.ApplyOne(hub.Commands.Expire(HubStore.Flags, new Expiry(end, HubStore.Flags, written, "lease")));
        Assert.Equal([null, "held"], await hub.Flags.History.ListAsync("lease", Stop).Select(version => version.Entry?.Text).ToListAsync(Stop));
    }

    [Fact]
    public async Task Truncation_beside_apply_loses_no_replaced_value()
    {
        const int Keys = 20;
        await using var hub = new UndoHub();
        for (var round = 0; round < 10; round++)
        {
            var cut = hub.Revision;
            var truncating = Task.Run(
                () =>
                {
                    while (hub.Hub.Store.Progress.Oldest <= cut)
                    {
                        hub.Hub.Store.CutLog(hub.Hub.Store.Progress.Oldest.Next, Stop);
                    }
                },
                Stop);
            for (var i = 0; i < Keys; i++)
            {
                hub.Put($"k{i}", $"{round}");
            }

            await truncating;
            for (var i = 0; i < Keys; i++)
            {
                Assert.Equal(round == 0 ? null : $"{round - 1}", (await hub.Flags.History.GetAsync($"k{i}", cut, Stop))?.Text);
            }
        }
    }

    [Fact]
    public async Task What_was_replaced_is_freed_after_the_retention_although_its_record_stays()
    {
        await using var hub = new UndoHub();
        await using var compactor = new LogCompactor(hub.Hub.Store, () => [], new() { MaxAge = TimeSpan.FromDays(7) }, hub.Time, NullLogger<LogCompactor>.Instance);
        hub.Hub.ApplyOne(hub.Commands.Create("other"));
        hub.Hub.ApplyOne(hub.Commands.Put(new(2), "k", "v"));
        hub.Put("k", "old");
        hub.Truncate();
        var before = hub.Revision;
        hub.Put("k", "new");
        hub.Hub.ApplyOne(hub.Commands.Drop("other"));
        foreach (var (days, keptRows, dataRows) in new[] { (6, 1, 3), (2, 0, 2) })
        {
            hub.Advance(TimeSpan.FromDays(days));
            hub.Put("clock", $"{days}");
            compactor.LookOnce(Stop);
            Assert.Equal((keptRows, dataRows), (hub.CountRows(KeptRows.Family), hub.CountRows(ColumnFamily.Data)));
        }

        Assert.Equal(before.Next, hub.Hub.Store.Progress.Oldest);
        Assert.Contains("k", (await hub.Flags.History.PlanUndoAsync(default, before, Stop)).Lost);
    }

    [Theory]
    [InlineData(8, 8, 0)]
    [InlineData(8, 1, 1)]
    [InlineData(1, 8, 1)]
    public async Task What_was_replaced_is_freed_without_a_write_if_both_clocks_say_so(int hubDays, int ownDays, int keptRows)
    {
        await using var hub = new UndoHub();
        hub.Put("k", "old");
        hub.Truncate();
        hub.Put("k", "new");
        var time = new FakeTimeProvider(DateTimeOffset.FromUnixTimeMilliseconds(hub.Hub.Now.Value));
        var clock = new ReplicaLogClock(hub.Hub.Store, time);
        await using var compactor = new LogCompactor(hub.Hub.Store, () => [], new(), time, NullLogger<LogCompactor>.Instance)
        {
            Clock = new(hub.Hub.Store, clock, time),
        };
        time.Advance(TimeSpan.FromDays(ownDays));
        clock.Hear(hub.Hub.Now.Add(TimeSpan.FromDays(hubDays)), hub.Revision, time.GetTimestamp());
        compactor.LookOnce(Stop);
        Assert.Equal(keptRows, hub.CountRows(KeptRows.Family));
    }

    [Fact]
    public async Task On_a_disk_that_is_nearly_full_deletes_free_space_and_undo_names_the_loss()
    {
        await using var hub = new UndoHub();
        hub.Put("a", "old");
        hub.Put("b", "old");
        hub.Truncate();
        var before = hub.Revision;
        hub.Put("a", "new");
        hub.IsDiskLow = () => true;
        hub.Advance(TimeSpan.FromSeconds(1));
        hub.Hub.ApplyOne(hub.Commands.Delete(HubStore.Flags, "b"));
        Assert.Equal(0, hub.CountRows(KeptRows.Family));
        Assert.Equal([(Key)"a", "b"], (await hub.Flags.History.PlanUndoAsync(default, before, Stop)).Lost);

        hub.IsDiskLow = () => false;
        hub.Advance(TimeSpan.FromSeconds(1));
        hub.Truncate();
        var recovered = hub.Revision;
        hub.Put("a", "mistake");
        await UndoAsync(hub, recovered);
        Assert.Equal("new", hub.Hub.Get("a"));
    }

    [Fact]
    public async Task A_prefix_delete_does_not_fill_the_disk_with_what_it_deletes()
    {
        const int Values = 16;
        await using var hub = new UndoHub();
        for (var i = 0; i < Values; i++)
        {
            hub.Put($"big/{i}", new('v', Limits.MaxValueBytes));
        }

        hub.Truncate();
        var (before, written) = (hub.Revision, hub.Hub.Store.Database.WrittenBytes);
        hub.Time.AutoAdvanceAmount = TimeSpan.FromSeconds(1);
        hub.IsDiskLow = () => hub.Hub.Store.Database.WrittenBytes > written + Limits.MaxValueBytes;
        hub.Hub.ApplyOne(hub.Commands.DeletePrefix(HubStore.Flags, "big/"));
        hub.Time.AutoAdvanceAmount = TimeSpan.Zero;

        Assert.InRange(hub.Hub.Store.Database.WrittenBytes - written, 1, Values * Limits.MaxValueBytes * 3 / 4);
        Assert.Equal((0, 0), (hub.CountRows(ColumnFamily.Data), hub.CountRows(KeptRows.Family)));
        Assert.Equal("big/", Assert.Single((await hub.Flags.History.PlanUndoAsync(default, before, Stop)).LostPrefixes));
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public async Task A_deleted_keyspace_is_in_no_read_and_no_hash_and_only_members_copy_it(bool isForMember, int copiedRows)
    {
        await using var hub = new UndoHub();
        hub.Put("k", "secret");
        var flags = hub.Flags;
        Assert.NotNull(await flags.GetAsync("k", cancellation: Stop));
        hub.Hub.ApplyOne(hub.Commands.Drop("flags"));
        Assert.Equal(1, hub.CountRows(ColumnFamily.Data));
        Assert.Equal(QuicksilverErrorCode.KeyspaceNotFound, (await Assert.ThrowsAsync<QuicksilverException>(async () => await flags.GetAsync("k", cancellation: Stop))).Code);
        var hashes = hub.Hub.Hashes();
        Assert.Equal(0, hashes.Rows);

        await hub.ReplaceByCopyAsync(isForMember);
        Assert.Equal((hashes, copiedRows), (hub.Hub.Hashes(), hub.CountRows(ColumnFamily.Data)));
    }

    [Fact]
    public async Task A_principal_reads_kept_rows_only_of_its_keys_and_no_deleted_keyspace()
    {
        await using var hub = new UndoHub();
        hub.Hub.JudgePrincipals();
        hub.Hub.ApplyOne(hub.Hub.Allow("web", "read flags/shop/\n"));
        hub.Hub.ApplyOne(hub.Hub.Allow("all", "read *\nmanage *\n"));
        hub.Put("shop/k", "old");
        hub.Put("bank/k", "old");
        hub.Truncate();
        var before = hub.Revision;
        hub.Hub.ApplyOne(hub.Commands.DeletePrefix(HubStore.Flags, "shop/"));
        hub.Put("bank/k", "new");
        await using var web = hub.Connect("web");
        Assert.Equal("old", (await web.Keyspace("flags").History.GetAsync("shop/k", before, Stop))!.Text);
        Assert.Equal("shop/k", Assert.Single((await web.Keyspace("flags").History.PlanUndoAsync("shop/"u8.ToArray(), before, Stop)).Steps).Key);

        var node = new PastNode(hub.Hub.Store, hub.Time);
        var asWeb = new ReadRequirement(ReadConsistency.Eventual, default, default, false) { OnBehalf = "web" };
        Assert.Equal(ReadStatus.Denied, (await node.HistoryAsync(HubStore.Flags, new(asWeb, default, HistoryFlags.Prefix | HistoryFlags.Kept, null, default, 10), Stop)).Status);

        hub.Hub.ApplyOne(hub.Commands.Drop("flags"));
        await using var all = hub.Connect("all");
        Assert.Equal(QuicksilverErrorCode.AccessDenied, (await Assert.ThrowsAsync<QuicksilverException>(async () => await all.Catalog.UndeleteAsync("flags", cancellation: Stop))).Code);
    }

    private static async Task UndoAsync(UndoHub hub, Revision to)
    {
        var plan = await hub.Flags.History.PlanUndoAsync(default, to, Stop);
        Assert.Empty(plan.Lost.Concat(plan.LostPrefixes));
        Assert.Equal(CommitStatus.Committed, (await hub.Flags.History.UndoAsync(plan, cancellation: Stop)).Status);
    }
}
