using System.Text;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Storage.Native;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>Goal: readers of the change log show a bulk transaction as one change, within bounds. Method: a real store.</summary>
public sealed class BulkAuditTests : IHubReader, IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly HubStore _hub;

    public BulkAuditTests()
    {
        _hub = new(_directory.Sub("hub"));
        _hub.RaiseTo(FeatureLevels.BulkTransactions);
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static AuditRequest Request =>
        new(new(ReadConsistency.Eventual, default, default, false), KeyspaceName.Parse("flags"), null, null, 100);

    [Fact]
    public void The_trail_has_one_line_for_it_and_none_for_its_parts()
    {
        Commit(parts: 3, keys: 10);
        var decoder = new AuditDecoder(new(Subscription.All, Subscription.All, 200), _hub.Store.Rollouts);
        using var view = _hub.Store.AcquireView();
        var lines = _hub.Records().SelectMany(record => decoder.LinesOf(view, RecordView.Parse(record))).ToList();
        Assert.Equal(["keyspaceCreated", "bulk"], lines.Select(line => line.What));
        Assert.Contains("""puts":30,"deletes":0,"firstKey":"00/0000","lastKey":"02/0009",""", lines[1].ToJson(default, default, false));
    }

    [Fact]
    public async Task A_program_that_cannot_page_the_keys_gets_all_of_them_or_is_refused()
    {
        var large = Commit(parts: 16, keys: 5_000);
        Commit(parts: 2, keys: 100);
        var first = await ReadAsync(Request with { WithAllKeys = true });
        Assert.Equal((200, true), (Assert.Single(first.Revisions).Keys.Length, first.HasMore));

        var second = await ReadAsync(Request with { WithAllKeys = true, UpTo = first.Next });
        Assert.Equal(ReadStatus.Invalid, second.Status);
        Assert.Contains($"Revision {large} has too many keys", second.Problem);
    }

    [Fact]
    public async Task Without_its_parts_the_log_starts_after_it_and_a_region_asks_the_hub()
    {
        var bulk = Commit(parts: 3, keys: 10);
        _hub.Store.CutLog(new(bulk.Value - 1), Stop);
        Assert.Equal(30, Assert.Single((await ReadAsync(Request)).Revisions).KeyCount);

        var loss = new WriteBatchBuilder();
        KeyspaceRows.DeletePrefix(loss, _hub.Store.Database.FamilyId(KeptRows.Family), HubStore.Flags, BulkKeys.Parts);
        _hub.Store.Database.Write(loss);
        var later = _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "later", "v")).Revision;

        var atHub = await ReadAsync(Request);
        Assert.Equal((later, false, bulk.Next), (Assert.Single(atHub.Revisions).Revision, atHub.HasMore, atHub.Oldest));

        var inRegion = await ReadAsync(Request, NodeRole.Replica);
        Assert.Equal((later, true, bulk), (Assert.Single(inRegion.Revisions).Revision, inRegion.HasMore, inRegion.Next));
        Assert.Contains("The hub, which may have more", (await ReadAsync(Request with { UpTo = bulk }, NodeRole.Replica)).Problem);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("01/0005", true)]
    [InlineData("00/x", false)]
    public void It_is_the_last_change_only_of_the_prefixes_that_it_changed(string prefix, bool isChanged)
    {
        Commit(parts: 3, keys: 10);
        using var view = _hub.Store.AcquireView();
        var contents = new ContentsReader(NodeOf(NodeRole.Hub).Sizes)
            .Read(view, KeyspaceName.Parse("flags"), [Encoding.UTF8.GetBytes(prefix)]);
        Assert.Equal(isChanged ? _hub.Now : LogTime.None, contents!.ChangedAt);
    }

    public ValueTask<Revision?> ReadBarrierAsync(CancellationToken cancellation) => new(_hub.Store.Progress.Position.Revision);

    public ValueTask<TAnswer?> ForwardAsync<TAnswer>(
        Func<IGrainFactory, CancellationToken, ValueTask<TAnswer>> call, CancellationToken cancellation)
        where TAnswer : class => default;

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }

    private NodeContext NodeOf(NodeRole role) => new(
        NodeId.Parse("n-0"), role, RegionName.Parse("eu"), "eu:1", [], _hub.Store,
        new HubLogClock(_hub.Store, () => true, TimeProvider.System));

    private ValueTask<AuditAnswer> ReadAsync(AuditRequest request, NodeRole role = NodeRole.Hub)
    {
        var node = NodeOf(role);
        return new AuditHandler(node, new(node, this, new(), TimeProvider.System)).ReadAsync(request, Stop);
    }

    private Revision Commit(int parts, int keys)
    {
        var secret = ValueId.New();
        for (var part = 0; part < parts; part++)
        {
            var command = new ByteWriter();
            Mutation[] puts = [.. Enumerable.Range(0, keys).Select(i => Mutation.Put($"{part:00}/{i:0000}", "v"u8.ToArray()))];
            new BulkPart(BulkCommit.UploadOf(secret), part).Write(command, HubStore.Flags, _hub.Commands.NextId(), [], puts, default);
            _hub.ApplyOne(command.ToArray());
        }

        var commit = new ByteWriter();
        new BulkCommit(secret, parts, parts * keys, 0)
            .Write(commit, HubStore.Flags, _hub.Commands.NextId(), [], "00/0000", $"{parts - 1:00}/{keys - 1:0000}", default);
        return _hub.ApplyOne(commit.ToArray()).Revision;
    }
}
