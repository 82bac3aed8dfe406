using System.Text;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Storage;
using Quicksilver.Storage.Native;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: whatever reads the change log finds the changes of a bulk transaction, wherever a page or the log begins and ends.
/// Method: each revision of an upload is tried as that place.
/// </summary>
public sealed class BulkLogTests : IDisposable
{
    private const string Changes = "a=2 b=- c=2 d=2";

    private readonly TempDirectory _directory = new();
    private readonly HubStore _hub;
    private readonly Revision _before;
    private readonly Revision _commit;

    public BulkLogTests()
    {
        _hub = new(_directory.Sub("hub"));
        _hub.RaiseTo(FeatureLevels.BulkTransactions);
        _before = _hub.ApplyOne(_hub.Commands.Transaction(HubStore.Flags, [Mutation.Put("a", "1"), Mutation.Put("b", "1")])).Revision;
        var list = new BulkUpload(
            _hub, [Mutation.Put("a", "2"), Mutation.Delete("b")], [Mutation.Put("c", "2", timeToLive: TimeSpan.FromHours(1))],
            [Mutation.Put("d", "2")]).Send();
        _hub.Now = _hub.Now.Add(TimeSpan.FromSeconds(3));
        _commit = _hub.ApplyOne(list.Commit()).Revision;
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>How many records of the upload come before the place.</summary>
    public static TheoryData<int> Places => [0, 1, 2, 3];

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }

    /// <summary>Null if the parts are lost.</summary>
    private string? ReadChanges(string from = "")
    {
        using var view = _hub.Store.AcquireView();
        using var log = view.OpenLog();
        Assert.True(log.Seek(_commit));
        var record = RecordView.Parse(log.Record);
        if (!view.HasChangesOf(record))
        {
            return null;
        }

        var found = new List<string>();
        using var changes = new MutationCursor(view, record);
        changes.SkipTo(Encoding.UTF8.GetBytes(from));
        while (changes.Next(out var change))
        {
            found.Add($"{Encoding.UTF8.GetString(change.Key)}={(change.IsPut ? Encoding.UTF8.GetString(change.Value) : "-")}");
        }

        return string.Join(' ', found);
    }

    private string KeptRowsAsText(ReadOnlySpan<byte> prefix = default)
    {
        var rows = new List<string>();
        using var view = _hub.Store.AcquireView();
        KeptRows.Scan(view, KeptRows.Family, HubStore.Flags, prefix, default, (key, row) =>
        {
            rows.Add($"{Encoding.UTF8.GetString(key)}={Encoding.UTF8.GetString(row.Value)}");
            return true;
        });
        return string.Join(' ', rows);
    }

    private void Scrub()
    {
        for (var pass = new ScrubPass(_hub.Store); pass.Step(1 << 20) > 0;)
        {
        }
    }

    [Theory]
    [InlineData("", Changes)]
    [InlineData("b", "b=- c=2 d=2")]
    [InlineData("bb", "c=2 d=2")]
    [InlineData("d", "d=2")]
    [InlineData("e", "")]
    public void A_reader_can_begin_at_any_key(string from, string expected) => Assert.Equal(expected, ReadChanges(from));

    [Theory]
    [MemberData(nameof(Places))]
    public void A_replica_reaches_the_same_state_wherever_a_page_ends(int parts)
    {
        using var replica = new ReplicaStore(_directory.Sub("replica"));
        var (applier, end) = (new PageApplier(replica.Store), _before.Value + parts + 1);
        applier.Apply(Pages.Of(_hub, 1, end));
        using var pinned = replica.Store.AcquireView();
        applier.Apply(Pages.Of(_hub, end, _commit.Value + 1));

        using var now = replica.Store.AcquireView();
        Assert.Equal(_hub.Hashes(), replica.Hashes());
        Assert.Equal(_hub.Hashes(), StateHash.Compute(pinned, now, _commit, Stop));
    }

    [Fact]
    public void A_replica_without_space_for_the_rows_applies_nothing_and_says_what_it_needs()
    {
        var large = new BulkUpload(_hub, [Mutation.Put("a", new byte[1 << 20])], [Mutation.Put("b", new byte[1 << 20])]).Run().Revision;
        var (free, time) = (3L << 20, new FakeTimeProvider());
        using var directory = DataDirectory.Take(_directory.Sub("replica"));
        using var store = NodeStore.Open(
            directory, StoreOptions.For(NodeId.Parse("eu-0")) with { MinFreeDiskBytes = 1 << 20, FreeBytes = () => free, Time = time });
        var (applier, page) = (new PageApplier(store), Pages.Of(_hub, large.Value, large.Value + 1));
        applier.Apply(Pages.Of(_hub, 1, large.Value));
        Assert.Null(store.Disk.Problem);

        Assert.Throws<NoRoomException>(() => applier.Apply(page));
        Assert.Contains("a bulk transaction needs 4 MiB", store.Disk.Problem, StringComparison.Ordinal);
        free = 5L << 20;
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Null(store.Disk.Problem);
        Assert.Equal(large, applier.Apply(page).Position.Revision);
    }

    [Fact]
    public void A_page_ends_with_a_commit()
    {
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "a", "3"));
        using var view = _hub.Store.AcquireView();
        var chain = view.FindChain(_before)!.Value;
        Assert.Equal(_commit.Next, ChangeLog.ReadPage(view, _before.Next, ref chain, 1 << 20, new()));
    }

    [Theory]
    [MemberData(nameof(Places))]
    public void The_hub_keeps_the_parts_for_as_long_as_the_commit_and_then_what_was_replaced_since(int parts)
    {
        KeptCut.Release(_hub.Store, _commit, Stop);
        _hub.Store.CutLog(new(_before.Value + parts + 1), Stop);
        KeptCut.Release(_hub.Store, _commit, Stop);
        _hub.ApplyOne(_hub.Commands.Transaction(HubStore.Flags, [Mutation.Put("b", "3"), Mutation.Delete("c")]));
        Assert.Equal(Changes, ReadChanges());
        Scrub();

        _hub.Store.CutLog(_commit.Next, Stop);
        Assert.Equal(("c=2", ""), (KeptRowsAsText(), KeptRowsAsText(BulkKeys.Parts)));
    }

    [Fact]
    public void Parts_that_were_truncated_before_their_commit_are_kept_too()
    {
        var list = new BulkUpload(_hub, [Mutation.Put("a", "3")]).Send();
        _hub.Store.CutLog(_hub.Store.Progress.Position.Revision.Next, Stop);
        var revision = _hub.ApplyOne(list.Commit()).Revision;

        using var view = _hub.Store.AcquireView();
        using var log = view.OpenLog();
        Assert.True(log.Seek(revision) && view.HasChangesOf(RecordView.Parse(log.Record)));
        Assert.Equal("a=2", KeptRowsAsText());
    }

    [Fact]
    public void A_member_that_has_lost_the_parts_says_that_the_earlier_state_is_unknown()
    {
        _hub.Store.CutLog(_commit, Stop);
        var loss = new WriteBatchBuilder();
        KeyspaceRows.DeletePrefix(loss, _hub.Store.Database.FamilyId(KeptRows.Family), HubStore.Flags, BulkKeys.Parts);
        _hub.Store.Database.Write(loss);
        var later = _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "a", "3")).Revision;
        Assert.Null(ReadChanges());
        Scrub();

        _hub.Store.CutLog(_commit.Next, Stop);
        using var view = _hub.Store.AcquireView();
        Assert.Equal((later, ""), (KeptRows.CompleteFrom(view), KeptRowsAsText()));
    }

    [Fact]
    public void A_replica_with_a_damaged_part_applies_nothing()
    {
        using var replica = new ReplicaStore(_directory.Sub("replica"));
        var applier = new PageApplier(replica.Store);
        applier.Apply(Pages.Of(_hub, 1, _commit.Value));
        var manifest = BulkManifest.Read(RecordView.Parse(_hub.Records()[^1]).Manifest);
        var (damage, row) = (new WriteBatchBuilder(), new ByteWriter());
        DataRow.Write(row, _before, LogTime.None, default, "other"u8, false);
        var key = KeptRows.KeyOf(HubStore.Flags, BulkKeys.PartOf(manifest.Upload, 2).Span);
        damage.Put(replica.Store.Database.FamilyId(ColumnFamily.Data), key, row.WrittenSpan);
        replica.Store.WriteAndPublish(damage, replica.Store.Progress);

        var failure = Assert.Throws<StorageException>(() => applier.Apply(Pages.Of(_hub, _commit.Value, _commit.Value + 1)));
        Assert.Equal((StorageFault.Corrupt, _commit), (failure.Fault, replica.Store.Progress.Position.Revision.Next));
    }

    [Fact]
    public void A_value_of_a_stub_is_found_in_the_parts()
    {
        using var view = _hub.Store.AcquireView();
        WantedValue[] wanted = [.. "dbac".Select(key => new WantedValue($"{key}", _commit, Stub.Of("2"u8)))];
        var values = new byte[]?[wanted.Length];
        Assert.Equal(3, LoggedValues.Find(view, HubStore.Flags, wanted, values));
        Assert.Null(values[1]);
    }
}
