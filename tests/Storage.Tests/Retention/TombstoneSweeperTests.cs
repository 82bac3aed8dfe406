using Microsoft.Extensions.Time.Testing;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Storage.Tests;

/// <summary>Goal: a scan does not keep paying for a mass deletion. Method: RocksDB's count of the rows that a lookup passes.</summary>
public sealed class TombstoneSweeperTests
{
    [Theory]
    [InlineData("in memory")]
    [InlineData("in files")]
    [InlineData("by prefix")]
    [InlineData("before a restart")]
    public void A_lookup_passes_no_deleted_rows_after_one_round(string how)
    {
        using var directory = new TempDirectory();
        using var hub = new HubStore(directory.Sub("hub"));
        string[] keys = [.. Enumerable.Range(0, 5_000).Select(i => $"k{i}")];
        hub.ApplyOne(hub.Commands.Transaction(HubStore.Flags, [.. keys.Prepend("a").Select(key => Mutation.Put(key, "v"))]));
        if (how is "in files" or "before a restart")
        {
            hub.Store.Flush();
        }

        Mutation[] deletions = how == "by prefix" ? [Mutation.DeletePrefix("k")] : [.. keys.Select(key => Mutation.Delete(key))];
        hub.ApplyOne(hub.Commands.Transaction(HubStore.Flags, deletions));
        if (how == "before a restart")
        {
            hub.Reopen();
        }

        Assert.True(how == "by prefix" || PassedRows.During(FindLast) >= keys.Length);
        new SpaceReclaimer(hub.Store, new FakeTimeProvider()).Reclaim(TestContext.Current.CancellationToken);
        Assert.InRange(PassedRows.During(FindLast), 0, 10);
        Assert.InRange(Native.ManualCompactions.CountEntries(hub.Store.Database, Native.ColumnFamily.Data).Entries, 1, 10);

        void FindLast()
        {
            using var view = hub.Store.AcquireView();
            using var rows = view.OpenRows(HubStore.Flags);
            Assert.True(rows.SeekLast([]) && rows.Key.SequenceEqual("a"u8));
        }
    }
}
