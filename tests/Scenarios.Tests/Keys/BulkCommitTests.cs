using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: an application commits a large transaction like any other, and its watches get one event. Method: real nodes and clients.
/// </summary>
public sealed class BulkCommitTests(SharedCluster shared)
{
    private const int Keys = Limits.MaxMutations + 500;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => shared.Cluster;

    /// <summary>In descending order, because the caller need not sort.</summary>
    private static Mutation[] ListOf(string value, int keys = Keys) =>
        [.. Enumerable.Range(0, keys).Reverse().Select(i => Mutation.Put($"k/{i:d5}", value))];

    private static async Task<IKeyspace> CreateAsync(QuicksilverClient client, string name)
    {
        await client.Catalog.CreateAsync(name, cancellation: Stop);
        return client.Keyspace(name);
    }

    private static ValueTask<List<WatchEvent.Changed>> ChangesAsync(IKeyspace keyspace, WatchOptions options, int count) =>
        keyspace.WatchAsync(options, Stop).OfType<WatchEvent.Changed>().Take(count).ToListAsync(Stop);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_watch_gets_all_changes_as_one_event_between_its_neighbours(bool overHttp)
    {
        await using var client = overHttp
            ? new QuicksilverClient($"http://127.0.0.1:{Cluster.HttpPort("eu")}")
            : Cluster.Connect("eu");
        var keyspace = await CreateAsync(client, $"bulk-watch-{(overHttp ? "http" : "orleans")}");
        var from = (await keyspace.WatchAsync(cancellation: Stop).FirstAsync(Stop)).Cursor;
        var waiting = ChangesAsync(keyspace, new() { From = from }, 3);
        await keyspace.PutAsync("before", "1", cancellation: Stop);
        var result = await keyspace.CommitAsync([], [.. ListOf("v"), Mutation.Delete("before")], cancellation: Stop);
        await keyspace.PutAsync("z", "1", cancellation: Stop);

        foreach (var events in new[] { await waiting, await ChangesAsync(keyspace, new() { From = from, WithAuthors = true }, 3) })
        {
            Assert.Equal([1, Keys + 1, 1], events.Select(one => one.Changes.Count));
            Assert.Equal(result.Revision, events[1].Revision);
            Assert.Equal(new Change.Deleted("before"), events[1].Changes[0]);
            Assert.Equal(ListOf("v").Reverse().Select(put => put.Key), events[1].Changes.OfType<Change.Put>().Select(put => put.Key));
        }

        var some = await ChangesAsync(keyspace, new() { From = from, Prefixes = ["k/0001", "k/1049", "k/x"] }, 1);
        Assert.Equal(20, some[0].Changes.Count);
    }

    [Fact]
    public async Task A_failed_condition_has_the_index_that_the_caller_gave_it()
    {
        await using var client = Cluster.Connect("hub");
        var keyspace = await CreateAsync(client, "bulk-conditions");
        var written = await keyspace.PutAsync("k/00007", "other", cancellation: Stop);
        var list = ListOf("v", 2_500);
        Condition[] conditions = [Condition.Absent("elsewhere"), .. list.Select(put => Condition.Absent(put.Key))];

        var result = await keyspace.CommitAsync(conditions, list, cancellation: Stop);
        Assert.Equal((CommitStatus.ConditionFailed, written.Revision), (result.Status, result.Revision));
        Assert.Equal("k/00007", conditions[result.FailedCondition].Key);
    }

    [Fact]
    public async Task A_retry_with_the_operation_ID_applies_once_and_other_content_is_refused()
    {
        await using var client = Cluster.Connect("hub");
        var keyspace = await CreateAsync(client, "bulk-retry");
        var id = (await keyspace.PutAsync("a", "1", cancellation: Stop)).OperationId with { RandomLow = 1 };
        Mutation[] list = [.. ListOf("v"), Mutation.Put("large", new byte[Limits.MaxValueBytes + 1]), Mutation.Put("full", new byte[1 << 20])];
        var first = await keyspace.CommitAsync([], list, new() { OperationId = id }, Stop);

        Assert.Equal(first, await keyspace.CommitAsync([], list, new() { OperationId = id }, Stop));
        Assert.Equal(Limits.MaxValueBytes + 1, (await keyspace.GetAsync("large", cancellation: Stop))!.Value.Length);
        var other = await Assert.ThrowsAsync<QuicksilverException>(
            async () => await keyspace.CommitAsync([], ListOf("w"), new() { OperationId = id }, Stop));
        Assert.Equal(QuicksilverErrorCode.OperationIdReused, other.Code);
    }

    [Fact]
    public async Task The_client_uploads_again_if_a_guard_is_added_meanwhile()
    {
        await using var client = Cluster.Connect("hub");
        var keyspace = await CreateAsync(client, "bulk-guarded");
        Task? guarding = null;
        void Guard(long uploaded)
        {
            // The commit follows the last part at once, so the guard must be there before this returns.
            guarding ??= uploaded == Keys ? Task.Run(() => Cluster.QsAsync("hub", "guard", "set", "bulk-guarded", "--valid-json", "--yes"), Stop) : null;
            guarding?.Wait(Stop);
        }

        var refusal = await Assert.ThrowsAsync<QuicksilverException>(
            async () => await keyspace.CommitAsync([], ListOf("not JSON"), new() { OnUploaded = Guard }, Stop));
        Assert.Equal((QuicksilverErrorCode.GuardRefused, WriteOutcome.NotCommitted), (refusal.Code, refusal.Outcome));
        Assert.Empty(await keyspace.ScanKeysAsync(cancellation: Stop).ToListAsync(Stop));
    }

    [Fact]
    public async Task What_cannot_be_one_transaction_is_refused_before_anything_is_sent()
    {
        await using var client = Cluster.Connect("hub");
        var keyspace = client.Keyspace("bulk-missing");
        var value = new byte[Limits.MaxValueBytes];
        (Mutation[] Mutations, string Cause)[] cases =
        [
            ([.. Enumerable.Repeat(Mutation.Delete("a"), Limits.MaxBulkMutations + 1)], "MaxBulkMutations"),
            ([.. Enumerable.Range(0, 100).Select(i => Mutation.Put($"{i}", value))], "MaxBulkBytes"),
            ([.. ListOf("v"), Mutation.Delete("k/00001")], "two mutations of the key 'k/00001'"),
            ([Mutation.DeletePrefix("k/"), .. ListOf("v")], "prefix delete"),
        ];
        foreach (var (mutations, cause) in cases)
        {
            var refusal = await Assert.ThrowsAsync<ArgumentException>(async () => await keyspace.CommitAsync([], mutations, cancellation: Stop));
            Assert.Contains(cause, refusal.Message, StringComparison.Ordinal);
        }
    }
}
