using Microsoft.Extensions.Time.Testing;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: applications see a large value under its key and nowhere else, and its parts only with the right to the key. Method: all that answers clients on
/// a node, over a real store with small and large values.
/// </summary>
public sealed class LargeValueReadTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly HubStore _hub;
    private readonly ValueReference _value = LargeValues.New();

    public LargeValueReadTests()
    {
        _hub = new(_directory.Path);
        _hub.JudgePrincipals();
        _hub.RaiseTo(EntryApplier.LargeValuesFeatureLevel);
        _hub.ApplyOne(_hub.Allow("shop", "write flags/shop/\nread flags/shop/\n"));
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "a", "v"));
        Assert.Equal(CommitKind.Committed, _hub.Put(_value, "shop/large").Kind);
        _hub.ApplyOne(_hub.Commands.Transaction(HubStore.Flags, [Mutation.Put(Key.From([0xff, 0xff, 0xff]), "last"u8.ToArray())]));
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private NodeCalls Calls(long maxValueBytes = Limits.MaxLargeValueBytes) => new NodeAnswers(
        new(NodeId.Parse("n-0"), NodeRole.Hub, RegionName.Parse("hub"), "hub:1", [], _hub.Store, new HubLogClock(_hub.Store, () => true, TimeProvider.System)) { MaxValueBytes = maxValueBytes },
        new Nobody(), new Nobody(), new(), TimeProvider.System, Stop).Calls;

    private static ReadRequirement For(string? principal) => new(ReadConsistency.Session, default, default, false) { OnBehalf = principal };

    private async Task<(ReadStatus Status, List<string> Rows)> GetAsync(string? principal, params Key[] keys)
    {
        var answer = await Calls().GetManyAsync(new(HubStore.Flags, 0), new(For(principal), ReadBlocks.PackKeys(keys)), Stop);
        var rows = new List<string>();
        if (answer.Status == ReadStatus.Ok)
        {
            var reader = new ByteReader(answer.Rows.Span);
            for (var left = reader.ReadCount(100, "rows"); left > 0; left--)
            {
                rows.Add(ReadBlocks.ReadRow(ref reader, out var row) != RowState.Found ? "none" : row.IsReference ? $"{row.Reference}" : $"{row.Value.Length} of {row.Value[0]}");
            }
        }

        return (answer.Status, rows);
    }

    private async Task<List<string>> ScanAsync(ScanFlags flags, string prefix = "")
    {
        var (keys, cursor) = (new List<string>(), default(Payload));
        do
        {
            var answer = await Calls().ScanAsync(HubStore.Flags, new(For(null), new(System.Text.Encoding.UTF8.GetBytes(prefix)), default, default, 10, cursor) { Flags = flags }, Stop);
            Assert.Equal(ReadStatus.Ok, answer.Status);
            var reader = new ByteReader(answer.Rows.Span);
            for (var left = reader.ReadCount(100, "rows"); left > 0; left--)
            {
                keys.Add($"{Key.From(ReadBlocks.ReadScanned(ref reader, out var row))}{(row.IsReference ? $"={row.Reference.LengthBytes}" : "")}");
            }

            keys.Add("|");
            cursor = answer.Cursor;
        }
        while (cursor.Length > 0);
        return keys;
    }

    [Fact]
    public async Task A_large_value_is_read_by_its_reference_and_its_parts()
    {
        var (_, rows) = await GetAsync(null, "shop/large", ValueKeys.PartOf(_value.Id, 0), ValueKeys.PartOf(_value.Id, 1), ValueKeys.PartOf(_value.Id, 2));
        Assert.Equal([$"{_value}", $"{Limits.MaxValueBytes} of 1", "1 of 2", "none"], rows);
    }

    /// <summary>A caller holds the value once he has read it, so it is alone in its page.</summary>
    [Fact]
    public async Task Scans_have_the_key_and_no_parts()
    {
        var large = $"shop/large={_value.LengthBytes}";
        Assert.Equal(["a", "|", large, "|", "////", "|"], await ScanAsync(ScanFlags.None));
        Assert.Equal(["////", "|", large, "|", "a", "|"], await ScanAsync(ScanFlags.Reverse));
        Assert.Equal(["a", "shop/large", "////", "|"], await ScanAsync(ScanFlags.KeysOnly));
        Assert.Equal(["////", "shop/large", "a", "|"], await ScanAsync(ScanFlags.KeysOnly | ScanFlags.Reverse));
    }

    [Fact]
    public async Task Watches_and_histories_have_the_change_and_no_parts_unless_these_are_asked_for()
    {
        var here = _hub.Store.Progress.Position;
        var watched = await Calls().WatchAsync(HubStore.Flags, new(For(null), default, here with { Revision = new(1) }, 1 << 20, TimeSpan.Zero), Stop);
        var reader = new ByteReader(watched.Changes.Span);
        var changes = new List<string>();
        while (reader.Remaining > 0)
        {
            reader.ReadVarint();
            Assert.Equal(1, reader.ReadCount(10, "changes"));
            changes.Add($"{Key.From(ReadBlocks.ReadKey(ref reader))} {ReadBlocks.ReadChange(ref reader, out var row)} {row.IsReference}");
        }

        // The large value ends the answer.
        Assert.Equal(["a Found False", "shop/large Found True"], changes);

        var past = await Calls().HistoryAsync(HubStore.Flags, new(For(null), default, HistoryFlags.Prefix | HistoryFlags.KeysOnly, null, default, 100), Stop);
        Assert.Equal(["////", "shop/large", "a"], KeysOf(past));
        past = await Calls().HistoryAsync(HubStore.Flags, new(For("shop"), new(ValueKeys.PartsOf(_value.Id).Memory), HistoryFlags.Prefix | HistoryFlags.KeysOnly, null, default, 100), Stop);
        Assert.Equal([$"{ValueKeys.PartOf(_value.Id, 1)}", $"{ValueKeys.PartOf(_value.Id, 0)}"], KeysOf(past));

        static List<string> KeysOf(HistoryAnswer answer)
        {
            Assert.Equal(ReadStatus.Ok, answer.Status);
            var keys = new List<string>();
            var reader = new ByteReader(answer.Changes.Span);
            while (reader.Remaining > 0)
            {
                reader.ReadVarint();
                Assert.Equal(1, reader.ReadCount(10, "changes"));
                keys.Add($"{Key.From(ReadBlocks.ReadKey(ref reader))}");
                ReadBlocks.ReadChange(ref reader, out _);
            }

            return keys;
        }
    }

    private (PastNode Node, TimeProvider Time) WritableNode()
    {
        var (time, gate) = (new FakeTimeProvider(DateTimeOffset.FromUnixTimeMilliseconds(_hub.Now.Value)), new Lock());
        var node = new PastNode(_hub.Store, time, apply: commands =>
        {
            lock (gate)
            {
                return _hub.Apply(commands);
            }
        });
        return (node, time);
    }

    /// <summary>The first try referred to the parts that the key had. Who sends the value again has others.</summary>
    [Fact]
    public async Task A_retry_of_a_write_of_the_same_large_value_is_unknown_once_the_key_has_another()
    {
        var (node, time) = WritableNode();
        await using var client = node.Connect(time);
        var files = client.Keyspace("flags");
        var value = new byte[Limits.MaxValueBytes + 1];
        await files.PutAsync("k", value, cancellation: Stop);
        var options = new WriteOptions { SkipUnchanged = true, Metadata = "m"u8.ToArray() };
        var put = await files.PutAsync("k", value, options, Stop);
        options = options with { OperationId = put.OperationId };
        Assert.Equal(put.Revision, (await files.PutAsync("k", value, options, Stop)).Revision);
        await files.PutAsync("k", "other", cancellation: Stop);
        var e = await Assert.ThrowsAsync<QuicksilverException>(async () => await files.PutAsync("k", value, options, Stop));
        Assert.Equal((QuicksilverErrorCode.OperationIdReused, WriteOutcome.Unknown), (e.Code, e.Outcome));
    }

    /// <summary>To search for each from the newest record back takes the square of their number.</summary>
    [Fact]
    public async Task The_parts_of_a_value_that_was_replaced_are_looked_for_once()
    {
        const int Parts = 20;
        var (node, time) = WritableNode();
        await using var client = node.Connect(time);
        var files = client.Keyspace("flags");
        var value = new byte[Parts * Limits.DefaultPartBytes];
        new Random(1).NextBytes(value);
        var put = await files.PutAsync("k", value, cancellation: Stop);
        await files.DeleteAsync("k", cancellation: Stop);
        var id = new ValueId(put.OperationId.RandomHigh, put.OperationId.RandomLow);
        var keys = Enumerable.Range(0, Parts).Select(i => ValueKeys.PartOf(id, i)).Prepend(ValueKeys.HeadOf(id));
        Assert.Equal(CommitKind.Committed, _hub.ApplyOne(_hub.Commands.Transaction(HubStore.Flags, [.. keys.Select(Mutation.DeletePart)])).Kind);
        Assert.Equal(value, (await files.History.GetAsync("k", put.Revision, Stop))!.Value.ToArray());

        // Each answer looks at three records.
        Assert.InRange(node.Asked, Parts, 2 * Parts);
    }

    [Fact]
    public async Task Rights_to_the_parts_are_those_to_the_key()
    {
        var secret = LargeValues.New();
        _hub.Put(secret, "pay/large");
        Assert.Equal(ReadStatus.Ok, (await GetAsync("shop", ValueKeys.PartOf(_value.Id, 0))).Status);
        Assert.Equal(["none"], (await GetAsync("shop", ValueKeys.PartOf(ValueId.New(), 0))).Rows);
        Assert.Equal(ReadStatus.Denied, (await GetAsync("shop", ValueKeys.PartOf(secret.Id, 0))).Status);
        Assert.Equal(ReadStatus.Denied, (await GetAsync("shop", ValueKeys.HeadOf(_value.Id))).Status);

        CommitKind Write(params Mutation[] mutations) => _hub.ApplyOne(Commands.As("shop", _hub.Commands.Transaction(HubStore.Flags, mutations))).Kind;
        var value = LargeValues.New();
        Assert.Equal(CommitKind.Denied, Write(value.Upload("pay/large")[0]));
        Assert.All(value.Upload("shop/large"), mutations => Assert.Equal(CommitKind.Committed, Write(mutations)));
        Assert.Equal(CommitKind.Denied, Write(Mutation.PutReference("pay/large", value)));
        Assert.Equal(CommitKind.Committed, Write(Mutation.PutReference("shop/large", value)));

        // Nor is a part added to another's value by who claims that it is for a key of his.
        Assert.Equal(CommitKind.Denied, Write(Mutation.PutPart(secret.Id, 2, "pay/large", new byte[1])));
        Assert.Equal(CommitKind.UploadAgain, Write(Mutation.PutPart(secret.Id, 2, "shop/large", new byte[1])));
    }

    [Fact]
    public async Task A_value_over_the_limit_of_the_hub_is_refused_as_soon_as_its_length_is_known()
    {
        var value = LargeValues.New();
        async Task<string?> CommitAsync(long most, params Mutation[] mutations) =>
            (await Calls(most).CommitAsync(new(HubStore.Flags, 0), new(CommandBatch.Pack([_hub.Commands.Transaction(HubStore.Flags, mutations)])), Stop)).Outcomes[0].Problem;

        foreach (var mutations in new Mutation[][] { [Mutation.PutHead(value.Id, "k", value.LengthBytes)], [Mutation.PutPart(value.Id, 2, "k", new byte[Limits.MaxValueBytes])], [Mutation.PutReference("k", value)] })
        {
            Assert.Contains("Quicksilver:Limits:MaxValueBytes", await CommitAsync(Limits.MaxValueBytes, mutations), StringComparison.Ordinal);
            Assert.Null(await CommitAsync(Limits.MaxLargeValueBytes, mutations));
        }
    }

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }
}
