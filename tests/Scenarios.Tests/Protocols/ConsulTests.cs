using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: Consul's clients read and follow keys, and miss no change. Method: HTTP requests to regions of the aged cluster, each test below a prefix of its own. A
/// query without <c>wait</c> blocks for longer than a test may take. Rights are in access-cells.txt; a query that is open during a restore is in RestoreTests.
/// </summary>
[Collection(Aged.Name)]
public sealed class ConsulTests(AgedCluster aged) : IAsyncDisposable
{
    private const ulong RevisionMask = (1UL << 40) - 1;

    private readonly ConsulClient _eu = new(aged.Cluster.ConsulPort("eu"));
    private readonly QuicksilverClient _client = aged.Cluster.Connect("eu");

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync()
    {
        _eu.Dispose();
        return _client.DisposeAsync();
    }

    private async Task CommitAsync(params Mutation[] mutations)
    {
        await _client.Keyspace(AgedCluster.OfConsul).CommitAsync([], mutations, cancellation: Stop);
        await aged.Cluster.LevelAsync("eu", Stop);
    }

    private static Mutation Put(string key, string value = "v") => Mutation.Put(key, Encoding.UTF8.GetBytes(value));

    private static List<string> FieldOf(ConsulAnswer answer, string name) => [.. JsonNode.Parse(answer.Body)!.AsArray().Select(row => $"{row![name]}")];

    [Fact]
    public async Task Keys_lists_and_raw_values_have_the_form_of_Consul()
    {
        await CommitAsync(Put("form/a", "1"), Put("form/ab", ""), Put("form/d/x"), Put("form/d/y"));
        var one = await _eu.GetAsync("form/a?consistent&dc=dc1");
        var modified = FieldOf(one, "ModifyIndex")[0];
        Assert.Equal($$"""[{"LockIndex":0,"Key":"form/a","Flags":0,"Value":"MQ==","CreateIndex":{{modified}},"ModifyIndex":{{modified}}}]""", one.Body);
        Assert.Equal("1", (await _eu.GetAsync("form/a?raw")).Body);
        Assert.Equal(["MQ==", "", "dg==", "dg=="], FieldOf(await _eu.GetAsync("form/?recurse"), "Value"));
        Assert.Equal("""["form/a","form/ab","form/d/"]""", (await _eu.GetAsync("form/?keys&separator=/")).Body);
        Assert.Equal(Convert.ToBase64String(AgedCluster.Large), FieldOf(await _eu.GetAsync("shop/?recurse"), "Value")[1]);
        foreach (var target in new[] { "form/d", "form/z?recurse", "form/z?keys" })
        {
            Assert.True(await _eu.GetAsync(target) is { Status: HttpStatusCode.NotFound, Body: "", Index: > 0 }, target);
        }
    }

    [Fact]
    public async Task A_blocked_query_is_answered_after_a_put_a_delete_and_a_prefix_delete()
    {
        (string Target, Mutation Change, string Body)[] steps =
        [
            ("wake/d/a?raw", Put("wake/d/a"), "v"), ("wake/?keys", Put("wake/d/b"), """["wake/d/a","wake/d/b"]"""), ("wake/?keys", Mutation.Delete("wake/d/b"), """["wake/d/a"]"""),
            ("wake/d/a?raw", Mutation.DeletePrefix("wake/"), ""), ("wake/?keys", Put("wake/d/a"), """["wake/d/a"]"""), ("wake/?recurse", Mutation.DeletePrefix("wake/d/"), ""),
        ];
        using var us = new ConsulClient(aged.Cluster.ConsulPort("us"));
        foreach (var (target, change, body) in steps)
        {
            var seen = (await _eu.GetAsync(target)).Index;
            var blocked = Task.WhenAll(_eu.GetAsync($"{target}&index={seen}"), us.GetAsync($"{target}&index={seen}"));
            await CommitAsync(change);

            // The last one comes after the change.
            Assert.All([.. await blocked, await _eu.GetAsync($"{target}&index={seen}")], answer => Assert.Equal((body, true), (answer.Body, answer.Index > seen)));
        }
    }

    [Fact]
    public async Task A_blocked_query_gets_the_whole_list_after_a_revision_that_is_too_large_for_a_watch()
    {
        await CommitAsync(Put("bulk/0"));
        var blocked = _eu.GetAsync($"bulk/?keys&index={(await _eu.GetAsync("bulk/?keys")).Index}");
        await CommitAsync([.. Enumerable.Range(0, Limits.MaxMutations + 1).Select(i => Put($"bulk/{i}"))]);
        Assert.Equal(Limits.MaxMutations + 1, JsonNode.Parse((await blocked).Body)!.AsArray().Count);
        await CommitAsync(Mutation.DeletePrefix("bulk/"));
    }

    [Fact]
    public async Task A_query_keeps_its_index_if_only_other_keys_change()
    {
        await CommitAsync(Put("calm/a"));
        var before = await _eu.GetAsync("calm/a");
        await CommitAsync(Mutation.DeletePrefix("calm/a/"), Put("calm/ab"), Put("calmer"));
        Assert.Equal(before, await _eu.GetAsync($"calm/a?index={before.Index}&wait=0m0.1s"));
        Assert.Equal(new(HttpStatusCode.NotFound, "", before.Index), await _eu.GetAsync($"calm/b?index={before.Index}&wait=100ms"));
    }

    [Fact]
    public async Task An_index_from_the_future_waits_and_gets_the_current_one()
    {
        var now = (await _eu.GetAsync("shop/database")).Index;
        foreach (var index in new[] { now + 1_000_000, ulong.MaxValue })
        {
            var start = TimeProvider.System.GetTimestamp();
            var answer = await _eu.GetAsync($"shop/database?raw&index={index}&wait=200ms");
            Assert.True(TimeProvider.System.GetElapsedTime(start) > TimeSpan.FromMilliseconds(150));
            Assert.Equal("db1.example", answer.Body);
            Assert.InRange(answer.Index, now, now + 999_999);
        }
    }

    [Fact]
    public async Task An_index_from_before_the_restore_or_the_truncation_is_answered_at_once()
    {
        var now = (await _eu.GetAsync("none")).Index;
        var truncated = (now & ~RevisionMask) + (ulong)aged.Truncated.Value - 1;
        Assert.InRange(now, RevisionMask, 1UL << 53);
        foreach (var index in new[] { now & RevisionMask, (now & RevisionMask) + 1_000, truncated })
        {
            Assert.InRange((await _eu.GetAsync($"none?index={index}")).Index, now, 1UL << 53);
        }
    }

    [Fact]
    public async Task A_list_of_several_pages_has_whole_transactions()
    {
        var filler = new string('x', 600_000);
        await CommitAsync(Put("whole/a", "0"), Put("whole/m1", filler), Put("whole/m2", filler), Put("whole/z", "0"));
        using var us = new ConsulClient(aged.Cluster.ConsulPort("us"));
        var reading = Task.Run(
            async () =>
            {
                for (var i = 0; i < 3; i++)
                {
                    var values = FieldOf(await us.GetAsync("whole/?recurse"), "Value");
                    Assert.Equal((4, values[0]), (values.Count, values[^1]));
                }
            },
            Stop);
        for (var i = 1; !reading.IsCompleted; i++)
        {
            await _client.Keyspace(AgedCluster.OfConsul).CommitAsync([], [Put("whole/a", $"{i}"), Put("whole/z", $"{i}")], cancellation: Stop);
        }

        await reading;
        await CommitAsync(Mutation.DeletePrefix("whole/"));
    }

    [Fact]
    public async Task Writes_other_routes_and_bad_input_are_rejected_with_the_reason_and_never_with_404()
    {
        (string Method, string Target, int Status, string Reason)[] cases =
        [
            ("PUT", "/v1/kv/a", 405, "only reads"), ("DELETE", "/v1/kv/?recurse", 405, "only reads"), ("PUT", "/v1/session/create", 501, "no sessions"),
            ("GET", $"/v1/{AgedCluster.OfConsul}/shop/database", 501, "only Consul's"), ("GET", "/metrics", 501, "only Consul's"), ("GET", "/v1/kv/", 400, "Missing key name"),
            ("GET", "/v1/kv/a?index=-1", 400, "Invalid index"), ("GET", "/v1/kv/a?index=1&wait=10", 400, "Invalid wait"),
            ("GET", "/v1/kv/a?token=x", 403, "X-Consul-Token"),
            ("GET", "/v1/catalog/services?index=1", 501, "only Consul's"), ("GET", "/v1/catalog/service/web", 501, "only Consul's"),
            ("GET", $"/v1/kv/{new string('k', 1_025)}", 400, "limit is 1024"), ("GET", $"/v1/kv/{new string('k', 9_000)}", 414, "limit is 8192"),
        ];
        foreach (var (method, target, status, reason) in cases)
        {
            var answer = await _eu.SendAsync(new(method), target);
            Assert.Equal((target, status), (target, (int)answer.Status));
            Assert.Contains(reason, answer.Body, StringComparison.Ordinal);
        }

        Assert.Equal(HttpStatusCode.Forbidden, (await _eu.GetAsync("shop/database", ("Host", "pages.example"))).Status);
        Assert.Contains("TLS only", (await _eu.GetAsync("shop/database", ("X-Consul-Token", StaticSecret.Create()))).Body, StringComparison.Ordinal);
    }
}
