using Microsoft.Extensions.Time.Testing;
using Quicksilver.Contracts;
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
        Assert.Equal(ReadStatus.ValueUnavailable, (await edge.Reads.GetAsync(["k"], Reads.Eventual, hops: UpstreamValues.MaxHops)).Status);
        Assert.Empty(edge.Asked);

        edge.BeforeCall = _ => _held.Task;
        var (first, second, both) = (edge.Reads.GetAsync("k"), edge.Reads.GetAsync("k", "k"), edge.Reads.GetAsync("k", "l"));
        Assert.Equal(2, edge.Asked.Count);
        _held.SetResult();
        Assert.Equal([values[0], values[0], values[0], .. values], (await Task.WhenAll(first, second, both)).SelectMany(answer => answer.Values));
        Assert.Equal(2, edge.Resolver.Counts.UpstreamCalls);
    }

    [Theory]
    [InlineData(UpstreamValues.MaxValues, 65)]
    [InlineData(UpstreamValues.MaxBytes / Limits.MaxValueBytes, Limits.MaxValueBytes)]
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
        var stub = Stub.Of(System.Text.Encoding.ASCII.GetBytes(values[1]));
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
    public async Task A_scan_does_not_fill_the_cache_and_apply_refreshes_what_a_get_has_put_there()
    {
        var (edge, _) = (_region.Add("e", cacheBytes: 64 << 20), _region.Add("a"));
        var values = _region.Fill(Layout("a"), "k");
        Assert.Equal(values, (await edge.Reads.ScanAsync(10, Reads.Eventual)).Values);
        await edge.Reads.GetAsync("k");
        Assert.Equal(2, edge.Asked.Count);

        var newer = Hub.Put("k");
        _region.Level();
        Assert.Equal([newer], (await edge.Reads.GetAsync("k")).Values);
        Assert.Equal((2, 1), (edge.Asked.Count, edge.Resolver.Counts.Sources.Cache));
    }

    public void Dispose() => _region.Dispose();
}
