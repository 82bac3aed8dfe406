using System.Text;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: a node reads a page once for all loading readers, within its limits, and gives it to nobody who may not have it or cannot
/// repair it. Method: scans of a real store, with a fake clock. The page of <c>a/</c> is large enough to be served after a change.
/// </summary>
public sealed class SharedPageTests : IDisposable
{
    private const string Secret = "a/secret";

    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();
    private readonly HubStore _hub;
    private readonly NodeContext _node;
    private readonly NodeCalls _calls;

    public SharedPageTests()
    {
        _hub = new(_directory.Sub("hub"));
        _hub.JudgePrincipals();
        Apply(_hub.Commands.Put(HubStore.Flags, "a/large", new('x', SharedPageRead.MinLaggingBytes)));
        Apply(_hub.Commands.Put(HubStore.Flags, Secret, "1"));
        Apply(_hub.Commands.Put(HubStore.Flags, "b/small", "1"));
        var clock = new HubLogClock(_hub.Store, () => true, _time);
        _node = new(NodeId.Parse("n-0"), NodeRole.Hub, RegionName.Parse("eu"), "eu:1", [], _hub.Store, clock) { Time = _time };
        _calls = new NodeAnswers(_node, null!, new SteeredNode(_hub.Store), new(), _time, CancellationToken.None).Calls;
    }

    [Fact]
    public async Task Readers_with_the_right_share_a_page_while_its_keyspace_stays_the_same()
    {
        var first = await ScanAsync("a/");
        Apply(_hub.Allow("web", "read flags/a/\n"));
        _time.Advance(2 * SharedPageRead.MaxLag);

        var second = await ScanAsync("a/", "web");

        Assert.Equal(["a/large", Secret], KeysOf(second));
        Assert.Equal((1, Revision.None, _hub.Store.Progress.Position), (_node.Pages.Reads, second.ReadAt, second.Context.Position));
        Assert.InRange(first.Rows.Length, 1, first.RawLength / 10);
    }

    [Fact]
    public async Task A_large_page_is_served_for_seconds_after_a_change_and_names_its_revision()
    {
        Apply(_hub.Allow("web", "read flags\n"));
        var readAt = (await ScanAsync("a/")).Context.Position.Revision;
        await ScanAsync("b/");
        Apply(_hub.Commands.Transaction(HubStore.Flags, [Mutation.Delete(Secret), Mutation.Delete("b/small")]));

        var old = await ScanAsync("a/", "web");
        Assert.Equal((readAt, true), (old.ReadAt, KeysOf(old).Contains(Secret)));
        Assert.Empty(KeysOf(await ScanAsync("b/", "web")));

        _time.Advance(SharedPageRead.MaxLag);
        AssertIsCurrent(await ScanAsync("a/", "web"));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("read flags/b/\n")]
    public async Task A_reader_does_not_get_a_row_that_was_deleted_before_it_had_the_right(string? earlier)
    {
        Apply(_hub.Allow(earlier is null ? "other" : "web", earlier ?? "read flags\n"));
        await ScanAsync("a/");
        Apply(_hub.Commands.Delete(HubStore.Flags, Secret));
        Apply(_hub.Allow("web", "read flags\n"));

        Assert.Contains(Secret, KeysOf(await ScanAsync("a/")));
        AssertIsCurrent(await ScanAsync("a/", "web"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("a/")]
    public async Task A_cached_page_is_refused_to_a_reader_of_another_prefix_and_after_a_revocation(string prefix)
    {
        Apply(_hub.Allow("web", "read flags\n"));
        Apply(_hub.Allow("other", "read flags/b/\n"));
        Assert.Contains(Secret, KeysOf(await ScanAsync(prefix, "web")));

        Assert.Equal(["b/small"], KeysOf(await ScanAsync("b/", "other")));
        Assert.Equal((ReadStatus.Denied, 0), OutcomeOf(await ScanAsync(prefix, "other")));
        Apply(_hub.Allow("web", "read flags/a/large\n"));
        Assert.Equal((ReadStatus.Denied, 0), OutcomeOf(await ScanAsync(prefix, "web")));
        Apply(_hub.Commands.Delete(HubStore.Access, "principal/web"));
        Assert.Equal((ReadStatus.KeyspaceNotFound, 0), OutcomeOf(await ScanAsync(prefix, "web")));

        static (ReadStatus, int) OutcomeOf(ScanAnswer answer) => (answer.Status, answer.Rows.Length);
    }

    [Fact]
    public async Task Each_reader_of_the_keyspace_of_rollouts_gets_only_its_own_rows()
    {
        var name = RolloutNames.Keyspace;
        Apply(_hub.Commands.Create(name.Value));
        using var view = _hub.Store.AcquireView();
        var rollouts = view.FindKeyspace(name)!.Id;
        Apply(_hub.Commands.Transaction(rollouts, [Mutation.Put("a/row", "1"), Mutation.Put("b/row", "1")]));
        Apply(_hub.Allow("web", $"read {name}/a/\n"));

        Assert.Equal(["a/row"], KeysOf(await ScanAsync("", "web", rollouts)));
        Assert.Equal(["a/row", "b/row"], KeysOf(await ScanAsync("", principal: null, rollouts)));
        Assert.Equal(["a/row"], KeysOf(await ScanAsync("", "web", rollouts)));
    }

    [Theory]
    [InlineData("bulk")]
    [InlineData("restore")]
    [InlineData("truncation")]
    public async Task A_page_that_the_change_log_cannot_repair_is_read_again(string cause)
    {
        _hub.RaiseTo(FeatureLevels.BulkTransactions);
        await ScanAsync("a/");
        Apply(_hub.Commands.Delete(HubStore.Flags, Secret));
        Assert.Contains(Secret, KeysOf(await ScanAsync("a/")));

        Action happen = cause switch
        {
            "bulk" => () => new BulkUpload(_hub, [Mutation.Put("b/small", "2")]).Run(),
            "restore" => _hub.PretendRestore,
            _ => () => _hub.Store.CutLog(_hub.Store.Progress.Position.Revision.Next, TestContext.Current.CancellationToken),
        };
        happen();

        AssertIsCurrent(await ScanAsync("a/"));
    }

    [Fact]
    public void The_oldest_pages_are_dropped_at_the_limit_of_bytes()
    {
        var pages = new SharedPages(maxBytes: 35_000, _time);
        for (var i = 0; i < 10; i++)
        {
            Keep(pages, i, bytes: 10_000);
            Assert.InRange(pages.Bytes, 10_000, 35_000);
        }

        Assert.Equal((true, true, false), (Has(pages, 9), Has(pages, 7), Has(pages, 6)));

        // One page is replaced by a larger one, and then by one that is larger than the limit.
        foreach (var bytes in new[] { 30_000, 40_000 })
        {
            Keep(pages, 9, bytes);
            Assert.InRange(pages.Bytes, 0, 35_000);
        }

        Assert.False(Has(pages, 9));
    }

    [Fact]
    public void Pages_are_dropped_at_their_age_without_a_request_also_after_the_cache_was_empty()
    {
        var pages = new SharedPages(maxBytes: 1 << 20, _time);
        for (var round = 0; round < 2; round++)
        {
            Keep(pages, 0, bytes: 10_000);
            _time.Advance(SharedPages.MaxAge / 2);
            Keep(pages, 1, bytes: 1_000);
            Assert.InRange(pages.Bytes, 11_000, 15_000);

            _time.Advance(SharedPages.MaxAge / 2);
            Assert.InRange(pages.Bytes, 1_000, 5_000);
            _time.Advance(SharedPages.MaxAge / 2);
            Assert.Equal(0, pages.Bytes);
        }
    }

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }

    private static SharedPages.Slot SlotOf(SharedPages pages, int number) => pages.SlotOf(new(HubStore.Flags, $"{number}", default, 1));

    private static bool Has(SharedPages pages, int number) => SlotOf(pages, number).Page is not null;

    private static void Keep(SharedPages pages, int number, int bytes) =>
        pages.Keep(SlotOf(pages, number), new(new byte[bytes], bytes, default, default, default, 0));

    private static void AssertIsCurrent(ScanAnswer page) =>
        Assert.Equal((Revision.None, "a/large"), (page.ReadAt, Assert.Single(KeysOf(page))));

    private static List<string> KeysOf(ScanAnswer page)
    {
        Assert.True(page.Status == ReadStatus.Ok, $"{page.Status}: {page.Problem}");
        var block = page.RawLength > 0 ? new CachedPage(default, page.Rows.Memory, page.RawLength).Open(new()) : new(page.Rows.Memory, true, true);
        List<string> keys = [];
        for (var rows = block.Read(); rows.Next();)
        {
            keys.Add(Encoding.UTF8.GetString(rows.Key));
        }

        return keys;
    }

    private void Apply(ReadOnlyMemory<byte> command)
    {
        var before = _hub.Store.Progress.Position.Revision;
        var outcome = _hub.ApplyOne(command);
        Assert.True(outcome.Revision > before, $"{outcome}");
    }

    private ValueTask<ScanAnswer> ScanAsync(string prefix, string? principal = null, KeyspaceId? keyspace = null)
    {
        var requirement = new Session(_time) { OnBehalf = principal }.Require(ReadOptions.Eventual);
        var request = new ScanRequest(requirement, new(Encoding.UTF8.GetBytes(prefix)), default, default, 100, default)
        {
            AcceptsMixedPages = true, AcceptsSharedPages = true,
        };
        return _calls.ScanAsync(keyspace ?? HubStore.Flags, request, TestContext.Current.CancellationToken);
    }
}
