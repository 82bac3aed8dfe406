using System.Text;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;
using static Quicksilver.Simulation.Shards.SimulatedRegion;

namespace Quicksilver.Simulation.Shards;

/// <summary>
/// Goal: a read that meets stubs asks its sources in order, waits no longer than it must, and never answers with other bytes. Method: real stores and reads;
/// the test holds or changes the calls between them, and owns the time.
/// </summary>
public sealed class StubReadTests : IDisposable
{
    private readonly FakeTimeProvider _time = new();
    private readonly SimulatedRegion _region;
    private readonly TaskCompletionSource _held = new();

    public StubReadTests() => _region = new(_time);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private SimulatedHub Hub => _region.Hub;

    /// <summary>Such an upstream does not know stubs, and answers with the current values.</summary>
    private static GetManyRequest OfOlderBuild(GetManyRequest request) => request with { Stubs = default };

    [Fact]
    public async Task The_second_owner_is_asked_after_20_ms_and_a_silent_one_last_for_ten_seconds()
    {
        var (edge, _, _) = (_region.Add("e"), _region.Add("a"), _region.Add("b"));
        var values = _region.Fill(Layout("ab"), "k");
        edge.BeforeCall = _ => edge.Asked.Count == 1 ? _held.Task : Task.CompletedTask;
        var read = edge.Reads.GetAsync("k");
        _time.Advance(TimeSpan.FromMilliseconds(19));
        var silent = Assert.Single(edge.Asked);
        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(values, (await read.WaitAsync(Eventually.Deadline, Stop)).Values);

        await edge.Reads.GetAsync("k");
        _time.Advance(TimeSpan.FromSeconds(10));
        await edge.Reads.GetAsync("k");
        var other = silent == "a" ? "b" : "a";
        Assert.Equal([silent, other, other, silent], edge.Asked);
    }

    [Fact]
    public async Task Other_bytes_of_an_owner_are_counted_and_the_next_source_is_asked()
    {
        var (edge, _, _) = (_region.Add("e"), _region.Add("a"), _region.Add("b"));
        var values = _region.Fill(Layout("ab"), "k");
        edge.OnAnswer = (owner, answer) => answer with { Values = owner == "a" ? FetchBlocks.PackValues([new byte[100]]) : new(new byte[] { 0xff }) };
        Assert.Equal(values, (await edge.Reads.GetAsync("k")).Values);
        Assert.Equal(["a", "b", SimulatedNode.Hub], edge.Asked.Order());
        Assert.Equal((1, 1), (edge.Resolver.Counts.Mismatches, edge.Resolver.Counts.Sources.Upstream));
    }

    [Fact]
    public async Task The_own_log_comes_before_the_upstream_and_without_any_source_the_value_is_unavailable()
    {
        var (edge, owner) = (_region.Add("e"), _region.Add("a"));
        _region.Fill(Layout("a"), "old");
        var values = new[] { Hub.Put("logged"), Hub.Put("short", 64), null };
        _region.Level();
        (owner.IsUp, _region.IsCutOff) = (false, true);
        Assert.Equal(values, (await edge.Reads.GetAsync("logged", "short", "absent")).Values);
        Assert.Equal(["a"], edge.Asked);

        foreach (var answer in new[] { await edge.Reads.GetAsync("old"), await edge.Reads.ScanAsync(10, Reads.Eventual) })
        {
            Assert.Equal(ReadStatus.ValueUnavailable, answer.Status);
            Assert.StartsWith("The key exists, but node 'e' does not keep its value", answer.Problem, StringComparison.Ordinal);
        }

        Assert.Equal(2, edge.Resolver.Counts.Sources.Unavailable);
    }

    [Fact]
    public async Task Reads_of_one_value_share_a_call_to_the_upstream_and_too_many_hops_make_none()
    {
        var edge = _region.Add("e");
        var values = _region.Fill(Layout("e", isCacheOnly: true), "k", "l");
        Assert.Equal(ReadStatus.NoValueSource, (await edge.Reads.GetAsync(["k"], Reads.Eventual, hops: UpstreamValues.MaxHops)).Status);
        Assert.Empty(edge.Asked);

        edge.BeforeCall = _ => _held.Task;
        var (first, second, both) = (edge.Reads.GetAsync("k"), edge.Reads.GetAsync("k", "k"), edge.Reads.GetAsync("k", "l"));
        Assert.Equal(2, edge.Asked.Count);
        _held.SetResult();
        Assert.Equal([values[0], values[0], values[0], .. values], (await Task.WhenAll(first, second, both)).SelectMany(answer => answer.Values));
        Assert.Equal(2, edge.Resolver.Counts.UpstreamCalls);
    }

    [Theory]
    [InlineData(SharedFetches.MaxValues, 65)]
    [InlineData(SharedFetches.MaxBytes / Limits.MaxValueBytes, Limits.MaxValueBytes)]
    public async Task A_read_is_overloaded_while_too_much_waits_for_the_upstream(int count, int bytes)
    {
        var edge = _region.Add("e");
        var values = _region.Fill(Layout("e", isCacheOnly: true), "k");
        edge.BeforeCall = _ => _held.Task;
        var others = edge.Resolver.Upstream.FetchAsync(new(HubStore.Flags, [.. Enumerable.Range(0, count).Select(i => new WantedValue($"{i}", new(1), new(bytes, 0)))], edge.Position));
        Assert.Equal(ReadStatus.Overloaded, (await edge.Reads.GetAsync("k")).Status);
        _held.SetResult();
        await others;
        Assert.Equal(values, (await edge.Reads.GetAsync("k")).Values);
    }

    [Fact]
    public async Task A_row_of_the_upstream_with_the_same_revision_and_other_bytes_is_counted_only_within_one_history()
    {
        var edge = _region.Add("e");
        _region.Fill(Layout("e", isCacheOnly: true), "k");
        foreach (var position in new[] { edge.Position, edge.Position with { History = new(9, 9) } })
        {
            var fetch = new ValueFetch(HubStore.Flags, [new("k", Hub.Position.Revision, Stub.Of(new byte[100]))], position);
            await edge.Resolver.Upstream.FetchAsync(fetch);
            Assert.Equal((true, 1), (fetch.IsMissing(0), edge.Resolver.Counts.Mismatches));
        }
    }

    [Fact]
    public async Task A_merged_read_has_its_hits_after_5_ms_and_the_late_value_enters_the_cache()
    {
        var (edge, _) = (_region.Add("e", cacheBytes: 64 << 20), _region.Add("a"));
        var values = _region.Fill(Layout("a"), "hit", "miss");
        await edge.Reads.GetAsync("hit");
        edge.BeforeCall = _ => _held.Task;
        var read = edge.Reads.GetAsync(["hit", "miss", "absent"], Reads.Eventual, mayDefer: true);
        _time.Advance(TimeSpan.FromMilliseconds(4));
        Assert.False(read.IsCompleted);
        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal([(RowState.Found, values[0]), (RowState.Deferred, null), (RowState.Absent, null)], (await read.WaitAsync(Eventually.Deadline, Stop)).Rows.Select(row => (row.State, row.Value)));

        _held.SetResult();
        var stub = Stub.Of(Encoding.ASCII.GetBytes(values[1]));
        await Eventually.TrueAsync(() => edge.Store.Cache.Find(HubStore.Flags, "miss"u8, stub) is not null, "the late value in the cache", Stop);
    }

    [Fact]
    public async Task A_value_that_nobody_has_does_not_fail_a_merged_read()
    {
        var edge = _region.Add("e");
        _region.Fill(Layout("e", isCacheOnly: true), "miss");
        _region.IsCutOff = true;
        Assert.Equal([RowState.Deferred, RowState.Absent], (await edge.Reads.GetAsync(["miss", "absent"], Reads.Eventual, mayDefer: true)).Rows.Select(row => row.State));
    }

    [Fact]
    public async Task A_key_that_changes_during_every_call_cannot_starve_a_read()
    {
        var (edge, owner) = (_region.Add("e"), _region.Add("a"));
        var last = _region.Fill(Layout("a"), "k")[0];
        edge.OnRequest = OfOlderBuild;
        edge.BeforeCall = _ =>
        {
            last = Hub.Put("k");
            _region.Level();
            owner.TruncateLog();
            return Task.CompletedTask;
        };
        Assert.Equal((await edge.Reads.GetAsync("k")).Values, [last]);
        edge.TruncateLog();
        Assert.Equal((await edge.Reads.ScanAsync(10, Reads.Eventual)).Values, [last]);
        Assert.Equal(["a", SimulatedNode.Hub, "a", SimulatedNode.Hub], edge.Asked);
    }

    [Fact]
    public async Task An_owner_that_is_ahead_supplies_the_older_value_from_its_log_and_one_that_is_behind_hears_of_it()
    {
        var (edge, owner) = (_region.Add("e"), _region.Add("a"));
        _region.Fill(Layout("a"));
        var older = Hub.Put("k");
        edge.Pull(Hub.Store);
        await edge.Reads.GetAsync("k");
        Assert.Equal(1, owner.TimesBehind);

        edge.TruncateLog();
        Hub.Put("k");
        owner.Pull(Hub.Store);
        _region.IsCutOff = true;
        Assert.Equal([older], (await edge.Reads.GetAsync("k")).Values);
    }

    [Fact]
    public async Task A_read_waits_two_seconds_for_the_source_that_is_furthest_ahead()
    {
        _region.CatchUpLimit = TimeSpan.FromSeconds(2);
        var (edge, owner) = (_region.Add("e"), _region.Add("a"));

        // The owner is a little ahead and still filling. Only the hub is at the revision that has replaced the value.
        _region.Fill(Layout("a", isCacheOnly: true), "k");
        Hub.Write(new(Layout("a")));
        owner.Pull(Hub.Store);
        var newer = Hub.Put("k");
        edge.OnRequest = OfOlderBuild;
        var read = edge.Reads.GetAsync("k");
        Assert.Equal((false, 1), (read.IsCompleted, edge.TimesBehind));
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(ReadStatus.ValueUnavailable, (await read.WaitAsync(Eventually.Deadline, Stop)).Status);

        var fetch = new ValueFetch(HubStore.Flags, [new("k", edge.Position.Revision, new(100, 0))], edge.Position);
        await edge.Resolver.FetchAsync(fetch);
        Assert.Equal(Hub.Position.Revision, fetch.Ahead);

        read = edge.Reads.GetAsync("k");
        edge.Pull(Hub.Store);
        Assert.Equal([newer], (await read.WaitAsync(Eventually.Deadline, Stop)).Values);
    }

    [Fact]
    public async Task In_a_cache_only_region_the_owner_asks_the_upstream_once_for_all()
    {
        var (edge, owner) = (_region.Add("e"), _region.Add("a", cacheBytes: 64 << 20));
        var values = _region.Fill(Layout("a", isCacheOnly: true), "k");
        Assert.Equal(["k"], owner.Keys(stubs: true));
        foreach (var node in new[] { edge, edge, owner })
        {
            Assert.Equal(values, (await node.Reads.GetAsync("k")).Values);
        }

        Assert.Equal(["a", "a"], edge.Asked);
        Assert.Equal([SimulatedNode.Hub], owner.Asked);
    }

    [Fact]
    public async Task A_small_scan_fills_the_cache_and_apply_refreshes_it()
    {
        var (edge, _) = (_region.Add("e", cacheBytes: 64 << 20), _region.Add("a"));
        var values = _region.Fill(Layout("a"), "k");
        Assert.Equal(values, (await edge.Reads.ScanAsync(10, Reads.Eventual)).Values);
        Assert.Equal(values, (await edge.Reads.GetAsync("k")).Values);

        var newer = Hub.Put("k");
        _region.Level();
        Assert.Equal([newer], (await edge.Reads.GetAsync("k")).Values);
        Assert.Equal((1, 2), (edge.Asked.Count, edge.Resolver.Counts.Sources.Cache));
    }

    [Fact]
    public async Task A_big_scan_or_watch_adds_an_eighth_of_the_cache_at_most_on_every_node_however_often_it_runs()
    {
        const int CacheBytes = 8 << 20, ValueBytes = CacheBytes / 8 / 4;
        var (edge, owner, relay) = (_region.Add("e", CacheBytes), _region.Add("a", CacheBytes), _region.Add("r", CacheBytes));
        (edge.Relay, owner.Relay) = (relay, relay);
        _region.Fill(Layout("a", isCacheOnly: true));
        var start = edge.Position;
        var values = Enumerable.Range(0, 6).SelectMany(i => new[] { $"s{i}", $"w{i}" })
            .ToDictionary(key => key, key => Hub.Put(key, ValueBytes));
        _region.Level();
        IEnumerable<string> CachedAt(SimulatedNode node) => values.Keys.Order().Where(
            key => node.Store.Cache.Find(
                HubStore.Flags, Key.From(key).Span, Stub.Of(Encoding.ASCII.GetBytes(values[key]))) is not null);

        for (var after = start; after != edge.Position;)
        {
            var request = new WatchRequest(Reads.Eventual, new("w"u8.ToArray()), after, ValueBytes, TimeSpan.Zero);
            after = (await edge.Reads.Calls.WatchAsync(HubStore.Flags, request, Stop)).To;
        }

        Assert.Equal(["w0", "w1", "w2", "w3"], CachedAt(edge));
        _region.Nodes.ForEach(node => node.TruncateLog());
        await edge.Reads.ScanAllAsync("s", pageRows: 2);
        await edge.Reads.ScanAllAsync("s", pageRows: 2);
        Assert.All(_region.Nodes, node => Assert.Equal(["s0", "s1", "s2", "s3"], CachedAt(node).Where(key => key[0] == 's')));
    }

    [Fact]
    public async Task Readers_of_one_value_share_one_call_to_its_owner_also_if_the_first_is_cancelled()
    {
        var (edge, _) = (_region.Add("e", cacheBytes: 64 << 20), _region.Add("a"));
        var values = _region.Fill(Layout("a"), "k");
        edge.BeforeCall = _ => _held.Task;
        using var cancel = new CancellationTokenSource();
        var first = edge.Reads.Calls.GetManyAsync(
            new(HubStore.Flags, 0), new(Reads.Eventual, ReadBlocks.PackKeys([Key.From("k")])), cancel.Token).AsTask();
        var others = Enumerable.Range(0, 200)
            .Select(i => i % 2 == 0 ? edge.Reads.GetAsync("k") : edge.Reads.ScanAsync(10, Reads.Eventual)).ToList();
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        _held.SetResult();
        Assert.All(await Task.WhenAll(others), answer => Assert.Equal(values, answer.Values));
        Assert.Equal(["a"], edge.Asked);
        Assert.Equal(new(Cache: 200, Owner: 1, 0, 0, 0), edge.Resolver.Counts.Sources);
    }

    [Fact]
    public async Task A_reader_that_shares_a_fetch_does_not_wait_for_its_other_values()
    {
        var (edge, _, _) = (_region.Add("e"), _region.Add("a"), _region.Add("b"));
        var layout = Layout("a b");
        string[] keys = [.. Enumerable.Range(0, 8).Select(i => $"k{i}")];
        _region.Fill(layout, keys);
        var slow = new TaskCompletionSource();
        edge.BeforeCall = owner => owner == "a" ? _held.Task : slow.Task;
        var (all, one) = (edge.Reads.GetAsync(keys), edge.Reads.GetAsync(_region["a"].Keys(stubs: false)[0]));
        _held.SetResult();
        Assert.Equal((ReadStatus.Ok, false), ((await one.WaitAsync(Eventually.Deadline, Stop)).Status, all.IsCompleted));
        slow.SetResult();
        Assert.Equal((ReadStatus.Ok, 2), ((await all).Status, edge.Asked.Count));
    }

    [Theory]
    [InlineData("a")]
    [InlineData("e")]
    [InlineData("r")]
    public async Task In_a_cache_only_region_no_fetch_waits_for_itself_at_the_relay(string reader)
    {
        var (edge, owner, relay) = (_region.Add("e"), _region.Add("a"), _region.Add("r"));
        (edge.Relay, owner.Relay) = (relay, relay);
        var values = _region.Fill(Layout("a", isCacheOnly: true), "k");

        // Time stands still, so no timeout can end a wait.
        Assert.Equal(values, (await _region[reader].Reads.GetAsync("k").WaitAsync(Eventually.Deadline, Stop)).Values);
        Assert.Equal(1, relay.Resolver.Counts.UpstreamCalls);
    }

    [Fact]
    public async Task A_node_that_does_not_apply_gets_replaced_and_deleted_values_from_the_log_of_the_hub_through_a_relay()
    {
        var (edge, relay) = (_region.Add("e"), _region.Add("r", cacheBytes: 64 << 20));
        edge.Relay = relay;
        var values = _region.Fill(Layout("e", isCacheOnly: true), "replaced", "deleted");
        var newer = Hub.Put("replaced");
        Hub.Delete("deleted");
        relay.Pull(Hub.Store);
        await relay.Reads.GetAsync("replaced");
        relay.TruncateLog();
        Assert.Equal(values, (await edge.Reads.GetAsync("replaced", "deleted")).Values);

        // The older value has not taken the place of the newer one in the cache of the relay.
        _region.IsCutOff = true;
        Assert.Equal([newer], (await relay.Reads.GetAsync("replaced")).Values);
    }

    [Fact]
    public async Task A_value_is_refused_for_good_once_its_sources_have_been_down_for_a_second_also_behind_a_relay()
    {
        var (edge, owner, relay) = (_region.Add("e"), _region.Add("a"), _region.Add("r"));
        edge.Relay = relay;
        _region.Fill(Layout("a"), "k");
        async Task<ReadStatus> ReadAsync(bool isUp)
        {
            (owner.IsUp, _region.IsCutOff) = (false, !isUp);
            return (await edge.Reads.GetAsync("k")).Status;
        }

        Assert.Equal(ReadStatus.ValueUnavailable, await ReadAsync(isUp: false));
        _time.Advance(Outage.DownAfter);
        Assert.Equal(ReadStatus.NoValueSource, await ReadAsync(isUp: false));
        Assert.Equal(ReadStatus.Ok, await ReadAsync(isUp: true));

        // The hub has answered since, so this may be a failover.
        Assert.Equal(ReadStatus.ValueUnavailable, await ReadAsync(isUp: false));
    }

    public void Dispose() => _region.Dispose();
}
