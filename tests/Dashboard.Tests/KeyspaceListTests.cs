using System.Text;
using System.Text.Json;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Goal: what the first pages show is complete, bounded and in words. Method: requests with a cluster in this process.</summary>
public sealed class KeyspaceListTests(SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Keyspaces_come_in_pages_with_the_number_of_their_keys()
    {
        await using var client = shared.Cluster.Connect("hub");
        await Task.WhenAll(Enumerable.Range(10, 51).Select(i => client.Catalog.CreateAsync($"sized-{i}", cancellation: Stop).AsTask()));
        var puts = Enumerable.Range(0, 1_001).Select(i => Mutation.Put($"{i}", new byte[1]));
        await client.Keyspace("sized-60").CommitAsync([], [.. puts], cancellation: Stop);
        await using var site = await EnterAsync();

        var first = await site.GetAsync("/api/keyspaces?prefix=sized-");
        var second = await site.GetAsync($"/api/keyspaces?prefix=sized-&after={first.GetProperty("next")}");
        Assert.Equal((50, JsonValueKind.Null), (first.GetProperty("keyspaces").GetArrayLength(), second.GetProperty("next").ValueKind));
        var large = Assert.Single(second.GetProperty("keyspaces").EnumerateArray()).GetProperty("contents");
        Assert.Equal((1_001, true), (large.GetProperty("keys").GetInt32(), large.GetProperty("isExact").GetBoolean()));
        Assert.NotEqual(0, large.GetProperty("changedAt").GetInt64());
    }

    [Theory]
    [InlineData("quicksilver.access", false)]
    [InlineData("quicksilver.guards", false)]
    [InlineData("deletable", true)]
    public async Task Delete_is_offered_and_done_only_for_a_keyspace_of_users(string name, bool mayDelete)
    {
        await using var client = shared.Cluster.Connect("hub");
        await client.EnsureKeyspaceAsync(name, Stop);
        await using var site = await Site.EnterAsync(
            [shared.Cluster.Gateway("hub")], mayWrite: true, change: options => options.MayWriteAccess = options.MayWriteGuards = true);

        var list = await site.GetAsync($"/api/keyspaces?prefix={name}", page => page.GetProperty("keyspaces").GetArrayLength() > 0, name);

        Assert.Equal(mayDelete, list.GetProperty("keyspaces")[0].GetProperty("mayDelete").GetBoolean());
        using var answer = await site.SendAsync(HttpMethod.Delete, $"/v1/{name}?confirm={name}", null, Site.Change);
        Assert.Equal(mayDelete, answer.IsSuccessStatusCode);
    }

    [Fact]
    public async Task A_search_in_several_prefixes_and_copies_finds_each_key_once()
    {
        await using var client = shared.Cluster.Connect("hub");
        foreach (var (name, keys) in new[] { ("merged-a", "a/1 a/3 b/1 c/2 c/3"), ("merged-b", "a/1 a/2 c/1 d/1") })
        {
            await client.Catalog.CreateAsync(name, cancellation: Stop);
            await client.Keyspace(name)
                .CommitAsync([], [.. keys.Split().Select(key => Mutation.Put(key, new byte[1]))], cancellation: Stop);
        }

        var found = new List<string>();
        for (byte[]? start = []; start is not null;)
        {
            var search = new KeySearch(Start: start, Limit: 2) { Within = ["a/"u8.ToArray(), "c/"u8.ToArray()] };
            var page = await search.RunAsync([client.Keyspace("merged-a"), client.Keyspace("merged-b")], Stop);
            found.Add(string.Join(' ', page.Rows.Select(row => row.Key)));
            start = page.Next?.Span.ToArray();
        }

        Assert.Equal(["a/1 a/2", "a/3 c/1", "c/2 c/3"], found);
    }

    [Fact]
    public async Task The_charts_of_a_new_dashboard_have_what_the_nodes_have_recorded()
    {
        await using var site = await EnterAsync();
        var recent = (await site.GetAsync(
            "/api/overview", seen => seen.GetProperty("recent").GetProperty("writes").GetArrayLength() > 100, "the past"))
                .GetProperty("recent");
        Assert.Equal((2, 0.4), (recent.GetProperty("writes")[9].GetDouble(), recent.GetProperty("worstLag")[9].GetDouble()));
    }

    [Theory]
    [InlineData("on", "off", "switched off | On for everybody. > Off for everybody.")]
    [InlineData("true", "false", "changed | true > false")]
    [InlineData("""{"enabled":true}""", """{"enabled":true,"owner":1}""", "changed |owner  > 1")]
    [InlineData("""{"a":{"b":[1,2]},"c":1}""", """{"a":{"b":[1,3]},"c":1}""", "changed |a.b[1] 2 > 3")]
    [InlineData("a\nb\nc", "a\nx\nc", "changed | b > x")]
    [InlineData("on", "{", "changed | on > {")]
    [InlineData("on", null, "deleted | On for everybody. > ")]
    public void A_change_is_said_in_words(string before, string? after, string expected)
    {
        static Entry? Of(string? text) => text is null ? null : new(Encoding.UTF8.GetBytes(text), default, Revision.None);
        var words = ChangeWords.Of(new("key", Of(before), Of(after)), DateTimeOffset.UnixEpoch, TimeZoneInfo.Utc);
        Assert.Equal(expected, words.Verb + string.Concat(words.Parts.Select(part => $" |{part.Name} {part.Before} > {part.After}")));
    }

    private Task<Site> EnterAsync() => Site.EnterAsync([shared.Cluster.Gateway("hub")], view: new StagedView(["eu"]));
}
