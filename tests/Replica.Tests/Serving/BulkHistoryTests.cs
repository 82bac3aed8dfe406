using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: the past of a bulk transaction is read whole or not at all, and many earlier values cost few requests. Method: a client of a
/// real store, whose node counts the requests.
/// </summary>
public sealed class BulkHistoryTests : IAsyncDisposable
{
    /// <summary>More than one answer and one ordinary transaction take.</summary>
    private const int Many = Limits.MaxMutations + 500;

    private const HistoryFlags Keys = HistoryFlags.Prefix | HistoryFlags.KeysOnly;

    private readonly UndoHub _hub = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private KeyspaceHistory History => (KeyspaceHistory)_hub.Flags.History;

    [Theory]
    [InlineData("a record", 3_000)]
    [InlineData("bulk parts", Many)]
    [InlineData("kept parts", Many)]
    [InlineData("kept rows", Many)]
    public async Task An_undo_is_one_revision_and_reads_its_values_in_a_few_requests(string source, int keys)
    {
        var good = await WriteAsync("good", keys);
        await _hub.Flags.CommitAsync([], [Mutation.Delete(KeyOf(0)), .. Puts("bad", keys + 1).Skip(1)], cancellation: Stop);
        if (source.StartsWith("kept", StringComparison.Ordinal))
        {
            _hub.Hub.Store.CutLog(source == "kept rows" ? good.Next : good, Stop);
        }

        var plan = await History.PlanUndoAsync(default, good, Stop);
        var asked = _hub.Node.Asked;
        var undone = await History.UndoAsync(plan, inParts: false, Stop);

        Assert.Equal((CommitStatus.Committed, keys + 1, 1), (undone.Status, undone.Keys, undone.Transactions));
        Assert.InRange(_hub.Node.Asked - asked, 1, 2);
        Assert.Equal(Enumerable.Range(0, keys).Select(i => ValueOf("good", i)).Append(null), Enumerable.Range(0, keys + 1).Select(Stored));
    }

    [Fact]
    public async Task A_key_that_changes_after_the_plan_stops_all_of_a_bulk_undo()
    {
        var before = _hub.Revision;
        await WriteAsync("new", Many);
        var plan = await History.PlanUndoAsync(default, before, Stop);
        _hub.Put(KeyOf(Many - 7), "later");

        var undone = await History.UndoAsync(plan, inParts: true, Stop);
        Assert.Equal((CommitStatus.ConditionFailed, 0, KeyOf(Many - 7)), (undone.Status, undone.Keys, $"{undone.Changed}"));
        Assert.Equal(ValueOf("new", 0), Stored(0));
    }

    [Fact]
    public async Task Each_key_and_prefix_has_its_own_part_of_a_bulk_revision()
    {
        var (first, second) = (await WriteAsync("first", Many), await WriteAsync("second", Many));
        foreach (var i in new[] { 0, 5_000, Many - 1 })
        {
            var versions = await History.ListAsync(KeyOf(i), Stop).Select(version => (version.Revision, version.Entry!.Text))
                .ToListAsync(Stop);
            Assert.Equal([(second, ValueOf("second", i)), (first, ValueOf("first", i))], versions);
        }

        foreach (var absent in new[] { "a", "k/0500", "k/05000x", "z" })
        {
            Assert.Empty(await History.ListAsync(absent, Stop).ToListAsync(Stop));
        }

        foreach (var prefix in new[] { "", "k/", "k/05", "k/10499", "k/2", "a" })
        {
            List<(Revision, string)> listed = [];
            await foreach (var answer in History.ListChangesAsync(Encoding.UTF8.GetBytes(prefix), Keys, null, Revision.None, 10, Stop))
            {
                UndoPlanner.Unpack(answer.Changes, (at, changes) => listed.AddRange(changes.Select(one => (at, $"{one.Key}")).Reverse()));
            }

            var keys = Enumerable.Range(0, Many).Select(KeyOf).Where(key => key.StartsWith(prefix, StringComparison.Ordinal));
            Assert.Equal(new[] { second, first }.SelectMany(at => keys.Select(key => (at, key))), listed);
        }
    }

    [Fact]
    public async Task A_client_without_pages_gets_all_of_a_bulk_revision_or_the_cause()
    {
        var bulk = await WriteAsync("v", Many);
        _hub.Put("later", "v");
        var newer = await History.AskAsync(default, Keys, null, Revision.None, 10, Stop);
        Assert.Equal((1, HistoryEnd.More, bulk, 0), (CountOf(newer), newer.End, newer.Next, newer.NextKey.Length));

        var refusal = await Assert.ThrowsAsync<QuicksilverException>(
            () => History.AskAsync(default, Keys, bulk, Revision.None, 10, Stop).AsTask());
        Assert.Contains($"Revision {bulk} is a bulk transaction", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(Limits.MaxMutations, CountOf(await History.AskAsync("k/0"u8.ToArray(), Keys, bulk, Revision.None, 10, Stop)));
    }

    [Fact]
    public async Task A_bulk_revision_without_its_parts_ends_what_is_known_of_its_keys()
    {
        var bulk = await WriteAsync("first", Many);
        _hub.Hub.Store.CutLog(bulk, Stop);

        // A full disk discards all kept rows, and the parts with them.
        _hub.IsDiskLow = () => true;
        _hub.Advance(TimeSpan.FromSeconds(1));
        _hub.Hub.ApplyOne(_hub.Commands.Delete(HubStore.Flags, KeyOf(1)));
        _hub.IsDiskLow = () => false;
        _hub.Advance(TimeSpan.FromSeconds(1));
        await using var region = new PastNode(_hub.Hub.Store, _hub.Time, _hub.Node).Connect(TimeProvider.System);
        var history = region.Keyspace("flags").History;

        Assert.Equal(ValueOf("first", 0), (await history.GetAsync(KeyOf(0), bulk, Stop))?.Text);
        var gone = await Assert.ThrowsAsync<QuicksilverException>(() => history.GetAsync(KeyOf(1), bulk, Stop).AsTask());
        Assert.Equal(QuicksilverErrorCode.TooOld, gone.Code);
        Assert.NotEqual(0, _hub.Node.Forwarded);

        var plan = await History.PlanUndoAsync(default, bulk, Stop);
        Assert.Equal((0, KeyOf(1), bulk.Next), (plan.Steps.Count, $"{Assert.Single(plan.Lost)}", plan.RetainedFrom));
        gone = await Assert.ThrowsAsync<QuicksilverException>(() => History.PlanUndoAsync(default, new(bulk.Value - 1), Stop).AsTask());
        Assert.Contains($"Undo to revision {bulk} ", gone.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, 1 << 20)]
    [InlineData(false, 300)]
    [InlineData(true, 1 << 20)]
    public async Task Values_come_in_the_order_of_their_steps_also_with_little_memory_or_from_an_older_node(bool isOld, int bytes)
    {
        Revision[] written = [await WriteAsync("0", 40), await WriteAsync("1", 40), await WriteAsync("2", 40), await WriteAsync("3", 40)];
        _hub.Node.RejectsVersions = isOld;
        var steps = Enumerable.Range(0, 90).Select(i => new UndoStep(KeyOf(i % 40), default, true, i % 5 < 4 ? written[i % 5] : null));

        var values = new PastValues(History, null, Stop) { MaxHeldBytes = bytes }.ReadInOrderAsync([.. steps]);
        Assert.Equal(
            Enumerable.Range(0, 90).Select(i => i % 5 < 4 ? ValueOf($"{i % 5}", i % 40) : null),
            await values.Select(one => one.Entry?.Text).ToListAsync(Stop));
    }

    [Fact]
    public async Task A_principal_gets_only_the_versions_that_it_may_read_one_by_one()
    {
        _hub.Hub.JudgePrincipals();
        var early = await WriteAsync("early", 12);
        _hub.Hub.ApplyOne(_hub.Hub.Allow("web", "read flags/k/0000\n"));
        await _hub.Flags.CommitAsync([], [.. Puts("late", 12).Skip(1)], cancellation: Stop);
        var late = _hub.Revision;
        await using var web = _hub.Connect("web");
        async Task<string> ReadAsync(params (int Key, Revision Version)[] versions)
        {
            try
            {
                var values = new PastValues((KeyspaceHistory)web.Keyspace("flags").History, null, Stop)
                    .ReadAsync([.. versions.Select(one => new UndoStep(KeyOf(one.Key), default, true, one.Version))]);
                return string.Join(' ', await values.Select(one => one.Entry.Text.Split(' ')[0]).ToListAsync(Stop));
            }
            catch (QuicksilverException e)
            {
                return $"{e.Code}";
            }
        }

        Assert.Equal("early late", await ReadAsync((0, early), (1, late)));
        Assert.Equal("TooOld", await ReadAsync((0, early), (1, early)));
        Assert.Equal("AccessDenied", await ReadAsync((1, late), (11, late)));
        _hub.Hub.Store.CutLog(early.Next, Stop);
        Assert.Equal("TooOld", await ReadAsync((1, early)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("01")]
    [InlineData("0100")]
    [InlineData("010161010161")]
    [InlineData("010162010161")]
    [InlineData("020161")]
    public async Task A_malformed_list_of_versions_is_rejected(string block)
    {
        var request = new HistoryRequest(default, new("a"u8.ToArray()), HistoryFlags.Versions | HistoryFlags.ValuesOnly, new(1), default, 1)
        {
            Versions = new(Convert.FromHexString(block)),
        };
        Assert.Equal(ReadStatus.Invalid, (await _hub.Node.HistoryAsync(HubStore.Flags, request, Stop)).Status);
    }

    public ValueTask DisposeAsync() => _hub.DisposeAsync();

    private static string KeyOf(int i) => $"k/{i:00000}";

    private static string ValueOf(string list, int i) => $"{list} {i:D60}";

    private static IEnumerable<Mutation> Puts(string list, int keys) =>
        Enumerable.Range(0, keys).Select(i => Mutation.Put(KeyOf(i), Encoding.UTF8.GetBytes(ValueOf(list, i))));

    private static int CountOf(HistoryAnswer answer)
    {
        var count = 0;
        UndoPlanner.Unpack(answer.Changes, (_, changes) => count += changes.Count);
        return count;
    }

    private string? Stored(int i) => _hub.Hub.Get(KeyOf(i));

    /// <summary>An ordinary record keeps the order of its mutations, so they are not sorted.</summary>
    private async Task<Revision> WriteAsync(string list, int keys) =>
        (await _hub.Flags.CommitAsync([], [.. Puts(list, keys).Reverse()], cancellation: Stop)).Revision;
}
